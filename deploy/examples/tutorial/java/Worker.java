import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.Message;

public class Worker {
  static final SqsClient sqs = SqsClient.create(); // reads AWS_ENDPOINT_URL
  static final String queue = sqs.getQueueUrl(r -> r.queueName("thumbnails.fifo")).queueUrl();
  static volatile boolean stopping;

  static Void resize(String image, List<String> formats) throws InterruptedException {
    if (!formats.contains(image.substring(image.lastIndexOf('.') + 1))) {
      throw new IllegalArgumentException("unsupported format");
    }
    System.out.println("resizing " + image);
    Thread.sleep(3000);
    return null;
  }

  static void hideFor(Message message, int seconds) {
    sqs.changeMessageVisibility(
        r -> r.queueUrl(queue).receiptHandle(message.receiptHandle()).visibilityTimeout(seconds));
  }

  static void handle(Message message, List<String> formats) throws InterruptedException {
    var job = new FutureTask<>(() -> resize(message.body(), formats));
    new Thread(job).start();
    while (true) {
      try {
        job.get(2, TimeUnit.SECONDS);
        sqs.deleteMessage(
            r -> r.queueUrl(queue).receiptHandle(message.receiptHandle())); // acknowledge
        System.out.println("done " + message.body());
        return;
      } catch (TimeoutException e) {
        hideFor(message, 10); // extend
      } catch (ExecutionException e) {
        System.out.println("failed " + message.body() + ": " + e.getCause().getMessage());
        hideFor(message, 0); // fail
        return;
      }
    }
  }

  /** A signal ends the loop. The JVM waits for this hook, so the current message is finished. */
  static void stopAfter(Thread loop) {
    stopping = true;
    try {
      loop.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  public static void main(String[] formats) throws InterruptedException {
    Thread loop = Thread.currentThread();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> stopAfter(loop)));
    while (!stopping) {
      try {
        for (Message message :
            sqs.receiveMessage(r -> r.queueUrl(queue).waitTimeSeconds(5)).messages()) {
          handle(message, List.of(formats));
        }
      } catch (SdkException e) {
        System.err.println(e.getMessage()); // DMS redelivers an unacknowledged message
        Thread.sleep(1000);
      }
    }
    System.out.println("stopped");
    Runtime.getRuntime().halt(0); // otherwise the exit status reports the signal
  }
}
