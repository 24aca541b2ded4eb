package dms;

import com.amazonaws.client.builder.AwsClientBuilder.EndpointConfiguration;
import com.amazonaws.services.sns.AmazonSNS;
import com.amazonaws.services.sns.AmazonSNSClientBuilder;
import com.amazonaws.services.sqs.AmazonSQS;
import com.amazonaws.services.sqs.AmazonSQSAsync;
import com.amazonaws.services.sqs.AmazonSQSAsyncClientBuilder;
import com.amazonaws.services.sqs.buffered.AmazonSQSBufferedAsyncClient;
import com.amazonaws.services.sqs.buffered.QueueBufferConfig;
import com.amazonaws.services.sqs.model.*;

/** Uses the buffered client for the standard queue. It does not support FIFO queues. */
@SuppressWarnings("deprecation") // the whole SDK is deprecated
public final class Sdk1Application {
  private static final EndpointConfiguration ENDPOINT =
      new EndpointConfiguration(Harness.endpoint().toString(), Harness.env("AWS_REGION"));

  private Sdk1Application() {}

  static AmazonSQSAsync sqs() {
    return AmazonSQSAsyncClientBuilder.standard().withEndpointConfiguration(ENDPOINT).build();
  }

  static AmazonSNS sns() {
    return AmazonSNSClientBuilder.standard().withEndpointConfiguration(ENDPOINT).build();
  }

  public static void main(String[] args) throws Exception {
    AmazonSQS sqs = sqs();
    // The buffer counts the visibility timeout from the start of a poll, which must be shorter.
    AmazonSQS buffered =
        new AmazonSQSBufferedAsyncClient(
            sqs(), new QueueBufferConfig().withLongPollWaitTimeoutSeconds(1));
    AmazonSNS sns = sns();
    String jobs = sqs.getQueueUrl(Harness.JOBS).getQueueUrl();
    String steps = sqs.getQueueUrl(Harness.STEPS).getQueueUrl();
    for (int worker = 0; worker < 10; worker++) {
      Harness.repeat(() -> consume(buffered, new ReceiveMessageRequest(jobs)));
    }
    Harness.repeat(
        () ->
            consume(
                sqs,
                new ReceiveMessageRequest(steps)
                    .withWaitTimeSeconds(20)
                    .withMaxNumberOfMessages(10)));
    Harness.sendInput(
        order -> {
          switch (order.destination()) {
            case Harness.JOBS -> buffered.sendMessage(jobs, order.body());
            case Harness.STEPS ->
                sqs.sendMessage(
                    new SendMessageRequest(steps, order.body())
                        .withMessageGroupId(order.group())
                        .withMessageDeduplicationId(order.body()));
            default -> sns.publish(Harness.env("TOPIC_ARN"), order.body());
          }
        });
  }

  private static void consume(AmazonSQS sqs, ReceiveMessageRequest request) {
    for (Message message : sqs.receiveMessage(request).getMessages()) {
      if (Harness.attempt(() -> Harness.handle(message.getBody()))) {
        sqs.deleteMessage(request.getQueueUrl(), message.getReceiptHandle());
      }
    }
  }
}
