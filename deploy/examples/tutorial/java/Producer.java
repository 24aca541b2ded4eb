import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.services.sqs.SqsClient;

public class Producer {
  public static void main(String[] images) {
    var retries = AwsRetryStrategy.standardRetryStrategy().toBuilder().maxAttempts(8).build();
    // The client reads AWS_ENDPOINT_URL.
    try (var sqs =
        SqsClient.builder().overrideConfiguration(c -> c.retryStrategy(retries)).build()) {
      String queue = sqs.getQueueUrl(r -> r.queueName("thumbnails.fifo")).queueUrl();
      for (String image : images) {
        // Every retry has the same deduplication ID, so DMS stores the message once.
        sqs.sendMessage(
            r ->
                r.queueUrl(queue)
                    .messageBody(image)
                    .messageGroupId(image)
                    .messageDeduplicationId(image));
        System.out.println("sent " + image);
      }
    }
  }
}
