package dms;

import static org.junit.jupiter.api.Assertions.*;

import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.core.client.config.ClientOverrideConfiguration;
import software.amazon.awssdk.core.interceptor.Context;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;
import software.amazon.awssdk.services.sns.SnsClient;
import software.amazon.awssdk.services.sqs.SqsAsyncClient;
import software.amazon.awssdk.services.sqs.SqsClient;

/** The project has a low request rate. The SDK retries, and a caller never notices. */
class RateLimitTest {
  private final AtomicInteger throttled = new AtomicInteger();
  private final ClientOverrideConfiguration counting =
      ClientOverrideConfiguration.builder()
          .addExecutionInterceptor(
              new ExecutionInterceptor() {
                @Override
                public void afterTransmission(
                    Context.AfterTransmission context, ExecutionAttributes attributes) {
                  if (context.httpResponse().statusCode() == 429) {
                    throttled.incrementAndGet();
                  }
                }
              })
          .build();

  /** Repeats a call until the SDK has retried it several times, and returns the number of calls. */
  private int callUntilThrottled(Runnable call) throws Exception {
    var calls = new AtomicInteger();
    Wait.until(
        "three requests are throttled",
        () -> {
          call.run();
          calls.incrementAndGet();
          return throttled.get() >= 3;
        });
    return calls.get();
  }

  @Test
  void synchronousSendsAreStoredOnce() throws Exception {
    var queues =
        new Queues(
            SqsClient.builder()
                .endpointOverride(Harness.endpoint())
                .overrideConfiguration(counting)
                .build());
    String url = queues.create("sync");
    assertEquals(
        callUntilThrottled(() -> queues.sqs().sendMessage(r -> r.queueUrl(url).messageBody("x"))),
        queues.count(url));
  }

  @Test
  void asynchronousSendsAreStoredOnce() throws Exception {
    var queues = Queues.connect();
    String url = queues.create("async");
    // The default retries have random delays, which may all be short.
    var patient = counting.toBuilder().retryStrategy(s -> s.maxAttempts(10)).build();
    try (var sqs =
        SqsAsyncClient.builder()
            .endpointOverride(Harness.endpoint())
            .overrideConfiguration(patient)
            .build()) {
      assertEquals(
          callUntilThrottled(() -> sqs.sendMessage(r -> r.queueUrl(url).messageBody("x")).join()),
          queues.count(url));
    }
  }

  @Test
  void publishingSucceeds() throws Exception {
    try (var sns =
        SnsClient.builder()
            .endpointOverride(Harness.endpoint())
            .overrideConfiguration(counting)
            .build()) {
      String topic = sns.createTopic(r -> r.name("limited")).topicArn();
      callUntilThrottled(
          () -> assertNotNull(sns.publish(r -> r.topicArn(topic).message("x")).messageId()));
    }
  }
}
