package dms;

import static org.junit.jupiter.api.Assertions.*;

import com.amazonaws.services.sns.AmazonSNS;
import com.amazonaws.services.sns.model.NotFoundException;
import com.amazonaws.services.sns.util.Topics;
import com.amazonaws.services.sqs.AmazonSQS;
import com.amazonaws.services.sqs.AmazonSQSAsync;
import com.amazonaws.services.sqs.buffered.AmazonSQSBufferedAsyncClient;
import com.amazonaws.services.sqs.model.*;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The SDK compares the checksums of every body and every set of attributes by itself. */
@SuppressWarnings("deprecation") // the whole SDK is deprecated
class Sdk1Test {
  private static final String BODY = "Zażółć 😀\r\n\t<&> \"x\" \\ +%20 ";
  private static final AmazonSQSAsync sqs = Sdk1Application.sqs();
  private static final AmazonSNS sns = Sdk1Application.sns();

  private static List<Message> receive(AmazonSQS client, ReceiveMessageRequest request, int count)
      throws Exception {
    return Wait.collect(count, () -> client.receiveMessage(request).getMessages());
  }

  private static void awaitEmpty(String url) throws Exception {
    var counts = List.of("ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible");
    Wait.until(
        url + " is empty",
        () ->
            sqs.getQueueAttributes(url, counts).getAttributes().values().stream()
                .allMatch("0"::equals));
  }

  @Test
  void messagesKeepBodyAndAttributes() throws Exception {
    String url = sqs.createQueue("plain").getQueueUrl();
    var attributes =
        Map.of(
            "text", new MessageAttributeValue().withDataType("String").withStringValue(BODY),
            "price",
                new MessageAttributeValue().withDataType("Number.EUR").withStringValue("012.50"),
            "raw",
                new MessageAttributeValue()
                    .withDataType("Binary")
                    .withBinaryValue(ByteBuffer.wrap(new byte[] {0, 1, -1})));
    sqs.sendMessage(new SendMessageRequest(url, BODY).withMessageAttributes(attributes));
    sqs.sendMessageBatchAsync(
            url,
            List.of(new SendMessageBatchRequestEntry("a", BODY).withMessageAttributes(attributes)))
        .get();
    for (Message message :
        receive(
            sqs,
            new ReceiveMessageRequest(url)
                .withWaitTimeSeconds(1)
                .withMessageAttributeNames("All")
                .withAttributeNames("All"),
            2)) {
      assertEquals(BODY, message.getBody());
      assertEquals(attributes, message.getMessageAttributes());
      assertEquals("1", message.getAttributes().get("ApproximateReceiveCount"));
      sqs.deleteMessage(url, message.getReceiptHandle());
    }
    awaitEmpty(url);
  }

  @Test
  void bufferedClientSendsReceivesAndDeletes() throws Exception {
    var buffered = new AmazonSQSBufferedAsyncClient(Sdk1Application.sqs());
    String url = buffered.createQueue("buffered").getQueueUrl();
    List<String> bodies = IntStream.range(0, 95).mapToObj("%02d"::formatted).toList();
    for (Future<?> sent :
        bodies.stream().map(body -> buffered.sendMessageAsync(url, body)).toList()) {
      sent.get();
    }
    List<Message> received =
        receive(
            buffered, new ReceiveMessageRequest(url).withMaxNumberOfMessages(10), bodies.size());
    assertEquals(bodies, received.stream().map(Message::getBody).sorted().toList());
    buffered.changeMessageVisibility(url, received.get(0).getReceiptHandle(), 60);
    for (Future<?> deleted :
        received.stream()
            .map(m -> buffered.deleteMessageAsync(url, m.getReceiptHandle()))
            .toList()) {
      deleted.get();
    }
    awaitEmpty(url);
  }

  @Test
  void listingHasPages() {
    List<String> urls =
        IntStream.range(0, 3).mapToObj(n -> sqs.createQueue("page-" + n).getQueueUrl()).toList();
    var request = new ListQueuesRequest("page-").withMaxResults(2);
    var first = sqs.listQueues(request);
    var second = sqs.listQueues(request.withNextToken(first.getNextToken()));
    assertEquals(urls.subList(0, 2), first.getQueueUrls());
    assertEquals(urls.subList(2, 3), second.getQueueUrls());
    assertNull(second.getNextToken());
  }

  @Test
  void helperSubscribesAQueueWithAPolicy() throws Exception {
    String url = sqs.createQueue("subscribed").getQueueUrl();
    String topic = sns.createTopic("news").getTopicArn();
    sns.setSubscriptionAttributes(
        Topics.subscribeQueue(sns, sqs, topic, url, true), "RawMessageDelivery", "true");
    sns.publish(topic, BODY);
    assertEquals(
        BODY,
        receive(sqs, new ReceiveMessageRequest(url).withWaitTimeSeconds(1), 1).get(0).getBody());
    assertThrows(NotFoundException.class, () -> sns.publish(topic + "-missing", "x"));
  }

  @Test
  void errorsHaveTheirTypes() {
    String url = sqs.createQueue("errors").getQueueUrl();
    var entry = new SendMessageBatchRequestEntry("a", "x");
    assertAll(
        () -> assertThrows(QueueDoesNotExistException.class, () -> sqs.getQueueUrl("missing")),
        () ->
            assertThrows(
                QueueNameExistsException.class,
                () ->
                    sqs.createQueue(
                        new CreateQueueRequest("errors").addAttributesEntry("DelaySeconds", "1"))),
        () ->
            assertThrows(
                InvalidAttributeNameException.class,
                () -> sqs.getQueueAttributes(url, List.of("Colour"))),
        () ->
            assertThrows(
                InvalidMessageContentsException.class, () -> sqs.sendMessage(url, "\u0001")),
        () ->
            assertThrows(ReceiptHandleIsInvalidException.class, () -> sqs.deleteMessage(url, "x")),
        () ->
            assertThrows(
                EmptyBatchRequestException.class, () -> sqs.sendMessageBatch(url, List.of())),
        () ->
            assertThrows(
                BatchEntryIdsNotDistinctException.class,
                () -> sqs.sendMessageBatch(url, List.of(entry, entry))));
  }
}
