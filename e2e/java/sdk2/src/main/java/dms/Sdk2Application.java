package dms;

import java.util.List;
import software.amazon.awssdk.services.sns.SnsClient;
import software.amazon.awssdk.services.sqs.SqsAsyncClient;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.Message;

/** Sends with the synchronous clients, and consumes with the asynchronous one. */
public final class Sdk2Application {
  private Sdk2Application() {}

  public static void main(String[] args) throws Exception {
    var sqs = SqsClient.builder().endpointOverride(Harness.endpoint()).build();
    var sns = SnsClient.builder().endpointOverride(Harness.endpoint()).build();
    var consumer = SqsAsyncClient.builder().endpointOverride(Harness.endpoint()).build();
    String jobs = sqs.getQueueUrl(r -> r.queueName(Harness.JOBS)).queueUrl();
    String steps = sqs.getQueueUrl(r -> r.queueName(Harness.STEPS)).queueUrl();
    for (String url : List.of(jobs, steps)) {
      Harness.repeat(() -> consume(consumer, url));
    }
    Harness.sendInput(
        order -> {
          switch (order.destination()) {
            case Harness.JOBS -> sqs.sendMessage(r -> r.queueUrl(jobs).messageBody(order.body()));
            case Harness.STEPS ->
                sqs.sendMessage(
                    r ->
                        r.queueUrl(steps)
                            .messageBody(order.body())
                            .messageGroupId(order.group())
                            .messageDeduplicationId(order.body()));
            default -> sns.publish(r -> r.topicArn(Harness.env("TOPIC_ARN")).message(order.body()));
          }
        });
  }

  private static void consume(SqsAsyncClient sqs, String url) {
    var received =
        sqs.receiveMessage(r -> r.queueUrl(url).waitTimeSeconds(20).maxNumberOfMessages(10));
    for (Message message : received.join().messages()) {
      if (Harness.attempt(() -> Harness.handle(message.body()))) {
        sqs.deleteMessage(r -> r.queueUrl(url).receiptHandle(message.receiptHandle())).join();
      }
    }
  }
}
