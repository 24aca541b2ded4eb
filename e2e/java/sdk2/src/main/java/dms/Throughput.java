package dms;

import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;
import software.amazon.awssdk.services.sqs.SqsAsyncClient;
import software.amazon.awssdk.services.sqs.batchmanager.SqsAsyncBatchManager;
import software.amazon.awssdk.services.sqs.model.Message;

/**
 * Sends or consumes messages with the batch manager for each input line "send|consume URL COUNT".
 */
public final class Throughput {
  private static final int OUTSTANDING = 160;
  private static final int RECEIVERS = 16;
  private static final String BODY = "x".repeat(1024);

  private final SqsAsyncBatchManager manager =
      SqsAsyncClient.builder().endpointOverride(Harness.endpoint()).build().batchManager();
  private final Semaphore slots = new Semaphore(OUTSTANDING);

  private Throughput() {}

  public static void main(String[] args) throws InterruptedException {
    var client = new Throughput();
    for (var input = new Scanner(System.in); input.hasNext(); System.out.println("done")) {
      client.run(input.next(), input.next(), input.nextInt());
    }
    System.exit(0);
  }

  private void run(String phase, String url, int count) throws InterruptedException {
    if (phase.equals("send")) {
      for (int i = 0; i < count; i++) {
        start(() -> manager.sendMessage(r -> r.queueUrl(url).messageBody(BODY)));
      }
    } else {
      consume(url, count);
    }
    slots.acquireUninterruptibly(OUTSTANDING);
    slots.release(OUTSTANDING);
  }

  /** The batch manager has only as many receives in flight as there are callers who wait. */
  private void consume(String url, int count) throws InterruptedException {
    var left = new AtomicInteger(count);
    var receivers =
        Stream.generate(() -> new Thread(() -> receive(url, left))).limit(RECEIVERS).toList();
    receivers.forEach(Thread::start);
    for (Thread receiver : receivers) {
      receiver.join();
    }
  }

  private void receive(String url, AtomicInteger left) {
    while (left.get() > 0) {
      for (Message message : manager.receiveMessage(r -> r.queueUrl(url)).join().messages()) {
        start(
            () ->
                manager.deleteMessage(r -> r.queueUrl(url).receiptHandle(message.receiptHandle())));
        left.decrementAndGet();
      }
    }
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
