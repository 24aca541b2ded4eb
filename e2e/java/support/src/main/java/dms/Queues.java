package dms;

import static software.amazon.awssdk.services.sqs.model.QueueAttributeName.APPROXIMATE_NUMBER_OF_MESSAGES;
import static software.amazon.awssdk.services.sqs.model.QueueAttributeName.APPROXIMATE_NUMBER_OF_MESSAGES_NOT_VISIBLE;
import static software.amazon.awssdk.services.sqs.model.QueueAttributeName.QUEUE_ARN;

import java.util.List;
import java.util.Map;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.MessageSystemAttributeName;
import software.amazon.awssdk.services.sqs.model.QueueAttributeName;

/** Prepares and inspects queues in tests, with a client of the SDK for Java 2. */
public record Queues(SqsClient sqs) {
  public static Queues connect() {
    return new Queues(SqsClient.builder().endpointOverride(Harness.endpoint()).build());
  }

  /** Creates a queue, which is FIFO if its name says so, and returns its URL. */
  public String create(String name) {
    Map<String, String> attributes =
        name.endsWith(".fifo") ? Map.of("FifoQueue", "true") : Map.of();
    return sqs.createQueue(r -> r.queueName(name).attributesWithStrings(attributes)).queueUrl();
  }

  /** Creates a dead-letter queue for a queue, and returns its URL. */
  public String addDeadLetterQueue(String url, String name, int maxReceiveCount) {
    String dead = create(name);
    String policy =
        "{\"deadLetterTargetArn\":\"%s\",\"maxReceiveCount\":%d}"
            .formatted(arn(dead), maxReceiveCount);
    sqs.setQueueAttributes(
        r -> r.queueUrl(url).attributes(Map.of(QueueAttributeName.REDRIVE_POLICY, policy)));
    return dead;
  }

  public String arn(String url) {
    return attributes(url).get(QUEUE_ARN);
  }

  public Map<QueueAttributeName, String> attributes(String url) {
    return sqs.getQueueAttributes(r -> r.queueUrl(url).attributeNames(QueueAttributeName.ALL))
        .attributes();
  }

  /** Waits for count messages, and returns them with all attributes. */
  public List<Message> receive(String url, int count) throws Exception {
    return Wait.collect(
        count,
        () ->
            sqs.receiveMessage(
                    r ->
                        r.queueUrl(url)
                            .waitTimeSeconds(1)
                            .maxNumberOfMessages(Math.min(count, 10))
                            .messageAttributeNames("All")
                            .messageSystemAttributeNames(MessageSystemAttributeName.ALL))
                .messages());
  }

  /** Returns the number of messages in a queue, including those in flight. */
  public int count(String url) {
    var attributes = attributes(url);
    return Integer.parseInt(attributes.get(APPROXIMATE_NUMBER_OF_MESSAGES))
        + Integer.parseInt(attributes.get(APPROXIMATE_NUMBER_OF_MESSAGES_NOT_VISIBLE));
  }

  public void awaitEmpty(String url) throws Exception {
    Wait.until(url + " is empty", () -> count(url) == 0);
  }
}
