package dms;

import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import software.amazon.awssdk.services.sqs.SqsAsyncClient;
import software.amazon.awssdk.services.sqs.batchmanager.SqsAsyncBatchManager;
import software.amazon.awssdk.services.sqs.model.Message;

/**
 * Sends or consumes messages with the batch manager for each input line "send|consume URL COUNT".
 */
public final class Throughput {
  private static final int OUTSTANDING = 160;
  private static final String BODY = "x".repeat(1024);

  private final SqsAsyncBatchManager manager =
      SqsAsyncClient.builder().endpointOverride(Harness.endpoint()).build().batchManager();
  private final Semaphore slots = new Semaphore(OUTSTANDING);

  private Throughput() {}

  public static void main(String[] args) {
    var client = new Throughput();
    for (var input = new Scanner(System.in); input.hasNext(); System.out.println("done")) {
      client.run(input.next(), input.next(), input.nextInt());
    }
    System.exit(0);
  }

  private void run(String phase, String url, int count) {
    for (int done = 0; done < count; ) {
      if (phase.equals("send")) {
        start(() -> manager.sendMessage(r -> r.queueUrl(url).messageBody(BODY)));
        done++;
        continue;
      }
      for (Message message : manager.receiveMessage(r -> r.queueUrl(url)).join().messages()) {
        start(
            () ->
                manager.deleteMessage(r -> r.queueUrl(url).receiptHandle(message.receiptHandle())));
        done++;
      }
    }
    slots.acquireUninterruptibly(OUTSTANDING);
    slots.release(OUTSTANDING);
  }

  private void start(Supplier<CompletableFuture<?>> call) {
    slots.acquireUninterruptibly();
    call.get()
        .whenComplete(
            (result, failure) -> {
              if (failure != null) {
                failure.printStackTrace();
                System.exit(1);
              }
              slots.release();
            });
  }
}
