package dms;

import static org.junit.jupiter.api.Assertions.*;

import java.util.*;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.services.sns.SnsAsyncClient;
import software.amazon.awssdk.services.sns.SnsClient;
import software.amazon.awssdk.services.sns.model.InvalidParameterException;
import software.amazon.awssdk.services.sns.model.NotFoundException;
import software.amazon.awssdk.services.sns.model.PublishBatchRequestEntry;
import software.amazon.awssdk.services.sqs.SqsAsyncClient;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.*;
import software.amazon.awssdk.services.sts.StsClient;

/** The SDK compares the checksums of every body and every set of attributes by itself. */
class Sdk2Test {
  private static final String BODY = "Zażółć 😀\r\n\t<&> \"x\" \\ \u2028 +%20 ";
  private static final Map<String, MessageAttributeValue> ATTRIBUTES =
      Map.of(
          "text", text("String", BODY),
          "Upper.case-_", text("String.żółć", " padded "),
          "price", text("Number.EUR", "012.50"),
          "exponent", text("Number", "1E+3"),
          "raw",
              MessageAttributeValue.builder()
                  .dataType("Binary.gif")
                  .binaryValue(SdkBytes.fromByteArray(new byte[] {0, 1, -1}))
                  .build());

  private static final Queues queues = Queues.connect();
  private static final SqsClient sqs = queues.sqs();
  private static final SqsAsyncClient async =
      SqsAsyncClient.builder().endpointOverride(Harness.endpoint()).build();
  private static final SnsClient sns =
      SnsClient.builder().endpointOverride(Harness.endpoint()).build();

  private static MessageAttributeValue text(String type, String value) {
    return MessageAttributeValue.builder().dataType(type).stringValue(value).build();
  }

  private static SendMessageBatchRequestEntry entry(String id, String body) {
    return SendMessageBatchRequestEntry.builder().id(id).messageBody(body).build();
  }

  private static List<String> numbers(int count) {
    return IntStream.range(0, count).mapToObj("%03d"::formatted).toList();
  }

  @Test
  void synchronousClientKeepsBodyAndAttributes() throws Exception {
    String url = queues.create("sync");
    var trace =
        MessageSystemAttributeValue.builder()
            .dataType("String")
            .stringValue("Root=1-5759e988-bd862e3fe1be46a994272793")
            .build();
    var sent =
        sqs.sendMessage(
            r ->
                r.queueUrl(url)
                    .messageBody(BODY)
                    .messageAttributes(ATTRIBUTES)
                    .messageSystemAttributes(
                        Map.of(MessageSystemAttributeNameForSends.AWS_TRACE_HEADER, trace)));
    Message message = queues.receive(url, 1).get(0);
    assertEquals(sent.messageId(), message.messageId());
    assertEquals(BODY, message.body());
    assertEquals(ATTRIBUTES, message.messageAttributes());
    assertEquals(
        trace.stringValue(), message.attributes().get(MessageSystemAttributeName.AWS_TRACE_HEADER));
    assertFalse(
        message.attributes().containsKey(MessageSystemAttributeName.UNKNOWN_TO_SDK_VERSION));

    sqs.changeMessageVisibility(
        r -> r.queueUrl(url).receiptHandle(message.receiptHandle()).visibilityTimeout(0));
    Message again =
        sqs.receiveMessage(
                r -> r.queueUrl(url).waitTimeSeconds(20).messageAttributeNames("raw", "Upper.*"))
            .messages()
            .get(0);
    assertEquals(Set.of("raw", "Upper.case-_"), again.messageAttributes().keySet());
    sqs.deleteMessage(r -> r.queueUrl(url).receiptHandle(again.receiptHandle()));
    queues.awaitEmpty(url);
  }

  @Test
  void asynchronousClientSendsAndDeletesBatches() throws Exception {
    String url = queues.create("async");
    var sent =
        async
            .sendMessageBatch(
                r ->
                    r.queueUrl(url)
                        .entries(
                            entry("a", BODY).toBuilder().messageAttributes(ATTRIBUTES).build(),
                            entry("b", "\u0001"),
                            entry("c", "plain")))
            .join();
    assertEquals(List.of("a", "c"), sent.successful().stream().map(e -> e.id()).toList());
    assertEquals("InvalidMessageContents", sent.failed().get(0).code());
    assertTrue(sent.failed().get(0).senderFault());

    List<Message> received =
        Wait.collect(
            2,
            () ->
                async
                    .receiveMessage(
                        r ->
                            r.queueUrl(url)
                                .waitTimeSeconds(1)
                                .maxNumberOfMessages(10)
                                .messageAttributeNames(".*"))
                    .join()
                    .messages());
    assertEquals(ATTRIBUTES, received.get(0).messageAttributes());
    var entries =
        received.stream()
            .map(
                m ->
                    DeleteMessageBatchRequestEntry.builder()
                        .id(m.messageId())
                        .receiptHandle(m.receiptHandle())
                        .build())
            .toList();
    assertEquals(
        2,
        async.deleteMessageBatch(r -> r.queueUrl(url).entries(entries)).join().successful().size());
    queues.awaitEmpty(url);
  }

  @Test
  void bothClientsSendTheLargestMessage() throws Exception {
    String url = queues.create("largest");
    for (String body : List.of("x".repeat(1 << 20), "😀".repeat(1 << 18), "\"".repeat(1 << 20))) {
      sqs.sendMessage(r -> r.queueUrl(url).messageBody(body));
      async.sendMessage(r -> r.queueUrl(url).messageBody(body)).join();
      for (Message message : queues.receive(url, 2)) {
        assertTrue(body.equals(message.body()), "the body has changed");
      }
    }
    for (int size : List.of((1 << 20) + 1, 8 << 20)) {
      String body = "x".repeat(size);
      rejects(
          SqsException.class,
          "InvalidParameterValue",
          () -> sqs.sendMessage(r -> r.queueUrl(url).messageBody(body)));
    }
  }

  @Test
  void fifoQueueDeduplicatesAndKeepsOrder() throws Exception {
    String url = queues.create("ordered.fifo");
    List<String> sequences = new ArrayList<>();
    for (String body : List.of("a", "b", "a", "c")) {
      sequences.add(
          sqs.sendMessage(
                  r ->
                      r.queueUrl(url)
                          .messageBody(body)
                          .messageGroupId("g")
                          .messageDeduplicationId(body))
              .sequenceNumber());
    }
    assertEquals(sequences.get(0), sequences.get(2));
    assertEquals(
        List.of("a", "b", "c"), queues.receive(url, 3).stream().map(Message::body).toList());
  }

  @Test
  void paginatorsListEverything() {
    List<String> urls = numbers(5).stream().map(n -> queues.create("page-" + n)).toList();
    String dead = null;
    for (String url : urls) {
      dead = queues.addDeadLetterQueue(url, "dead-of-pages", 3);
    }
    var pages = sqs.listQueuesPaginator(r -> r.queueNamePrefix("page-").maxResults(2));
    assertEquals(3, pages.stream().count());
    assertEquals(urls, pages.queueUrls().stream().toList());
    var sources = ListDeadLetterSourceQueuesRequest.builder().queueUrl(dead).maxResults(2).build();
    List<String> listed = new ArrayList<>();
    async.listDeadLetterSourceQueuesPaginator(sources).queueUrls().subscribe(listed::add).join();
    assertEquals(urls, listed);

    String topic = sns.createTopic(r -> r.name("paged")).topicArn();
    urls.forEach(
        url -> sns.subscribe(r -> r.topicArn(topic).protocol("sqs").endpoint(queues.arn(url))));
    assertEquals(
        5,
        sns.listSubscriptionsByTopicPaginator(r -> r.topicArn(topic)).subscriptions().stream()
            .count());
    assertTrue(
        sns.listTopicsPaginator().topics().stream().anyMatch(t -> t.topicArn().equals(topic)));
  }

  @Test
  void batchManagerSendsReceivesAndDeletes() throws Exception {
    String url = queues.create("managed");
    List<String> bodies = numbers(95);
    try (var manager = async.batchManager()) {
      bodies.stream()
          .map(
              body ->
                  manager.sendMessage(
                      r -> r.queueUrl(url).messageBody(body).messageAttributes(ATTRIBUTES)))
          .toList()
          .forEach(CompletableFuture::join);
      List<Message> received =
          Wait.collect(
              bodies.size(), () -> manager.receiveMessage(r -> r.queueUrl(url)).join().messages());
      assertEquals(bodies, received.stream().map(Message::body).sorted().toList());
      received.stream()
          .map(
              m ->
                  manager.changeMessageVisibility(
                      r -> r.queueUrl(url).receiptHandle(m.receiptHandle()).visibilityTimeout(60)))
          .toList()
          .forEach(CompletableFuture::join);
      received.stream()
          .map(m -> manager.deleteMessage(r -> r.queueUrl(url).receiptHandle(m.receiptHandle())))
          .toList()
          .forEach(CompletableFuture::join);
      var failure =
          assertThrows(
              CompletionException.class,
              () -> manager.deleteMessage(r -> r.queueUrl(url).receiptHandle("x")).join());
      assertEquals(
          "ReceiptHandleIsInvalid",
          assertInstanceOf(SqsException.class, failure.getCause()).awsErrorDetails().errorCode());
    }
    queues.awaitEmpty(url);
  }

  @Test
  void topicDeliversWithAttributes() throws Exception {
    String url = queues.create("subscribed");
    String topic = sns.createTopic(r -> r.name("news")).topicArn();
    sns.subscribe(
        r ->
            r.topicArn(topic)
                .protocol("sqs")
                .endpoint(queues.arn(url))
                .attributes(Map.of("RawMessageDelivery", "true")));
    var raw =
        software.amazon.awssdk.services.sns.model.MessageAttributeValue.builder()
            .dataType("Binary")
            .binaryValue(ATTRIBUTES.get("raw").binaryValue())
            .build();
    sns.publish(r -> r.topicArn(topic).message(BODY).messageAttributes(Map.of("raw", raw)));
    try (var client = SnsAsyncClient.builder().endpointOverride(Harness.endpoint()).build()) {
      var entry =
          PublishBatchRequestEntry.builder()
              .id("a")
              .message(BODY)
              .messageAttributes(Map.of("raw", raw))
              .build();
      assertEquals(
          1,
          client
              .publishBatch(r -> r.topicArn(topic).publishBatchRequestEntries(entry))
              .join()
              .successful()
              .size());
    }
    for (Message message : queues.receive(url, 2)) {
      assertEquals(BODY, message.body());
      assertEquals(raw.binaryValue(), message.messageAttributes().get("raw").binaryValue());
    }
  }

  @Test
  void emptyCollectionsAreAccepted() throws Exception {
    String url =
        sqs.createQueue(r -> r.queueName("empty").attributes(Map.of()).tags(Map.of())).queueUrl();
    String topic =
        sns.createTopic(r -> r.name("empty").attributes(Map.of()).tags(List.of())).topicArn();
    sns.subscribe(
        r -> r.topicArn(topic).protocol("sqs").endpoint(queues.arn(url)).attributes(Map.of()));
    sns.publish(r -> r.topicArn(topic).message("published").messageAttributes(Map.of()));
    sqs.sendMessage(
        r ->
            r.queueUrl(url)
                .messageBody("sent")
                .messageAttributes(Map.of())
                .messageSystemAttributes(Map.of()));
    Wait.collect(
        2,
        () ->
            sqs.receiveMessage(
                    r ->
                        r.queueUrl(url)
                            .waitTimeSeconds(1)
                            .messageAttributeNames(List.of())
                            .messageSystemAttributeNames(List.of()))
                .messages());
    assertEquals(List.of(), sns.listTagsForResource(r -> r.resourceArn(topic)).tags());
    rejects(
        software.amazon.awssdk.services.sns.model.EmptyBatchRequestException.class,
        "EmptyBatchRequest",
        () -> sns.publishBatch(r -> r.topicArn(topic).publishBatchRequestEntries(List.of())));
  }

  @Test
  void moveTaskRedrivesDeadLetters() throws Exception {
    String url = queues.create("failing");
    String dead = queues.addDeadLetterQueue(url, "failed", 1);
    sqs.sendMessage(r -> r.queueUrl(url).messageBody(BODY).messageAttributes(ATTRIBUTES));
    sqs.receiveMessage(r -> r.queueUrl(url).waitTimeSeconds(20).visibilityTimeout(0));
    Wait.until(
        "the message is dead",
        () ->
            sqs.receiveMessage(r -> r.queueUrl(url)).messages().isEmpty()
                && queues.count(dead) == 1);
    sqs.startMessageMoveTask(r -> r.sourceArn(queues.arn(dead)));
    assertEquals(ATTRIBUTES, queues.receive(url, 1).get(0).messageAttributes());
    Wait.until(
        "the task has ended",
        () ->
            sqs.listMessageMoveTasks(r -> r.sourceArn(queues.arn(dead)))
                .results()
                .get(0)
                .status()
                .equals("COMPLETED"));
  }

  @Test
  void callerIdentityHasTheAccountOfQueueUrls() {
    try (var sts = StsClient.builder().endpointOverride(Harness.endpoint()).build()) {
      assertEquals(
          Harness.endpoint() + "/" + sts.getCallerIdentity().account() + "/own",
          queues.create("own"));
    }
  }

  @Test
  void errorsHaveTheirTypes() {
    String url = queues.create("errors");
    String topic = sns.createTopic(r -> r.name("errors")).topicArn();
    String prefix = "AWS.SimpleQueueService.";
    var wrongKey =
        StaticCredentialsProvider.create(
            AwsBasicCredentials.create(Harness.env("AWS_ACCESS_KEY_ID"), "wrong"));
    String half = "x".repeat(600_000);
    assertAll(
        () ->
            rejects(
                QueueDoesNotExistException.class,
                prefix + "NonExistentQueue",
                () -> sqs.getQueueUrl(r -> r.queueName("missing"))),
        () ->
            rejects(
                QueueNameExistsException.class,
                "QueueAlreadyExists",
                () ->
                    sqs.createQueue(
                        r ->
                            r.queueName("errors")
                                .attributesWithStrings(Map.of("DelaySeconds", "1")))),
        () ->
            rejects(
                InvalidAttributeNameException.class,
                "InvalidAttributeName",
                () ->
                    sqs.getQueueAttributes(
                        r -> r.queueUrl(url).attributeNamesWithStrings("Colour"))),
        () ->
            rejects(
                InvalidAttributeValueException.class,
                "InvalidAttributeValue",
                () ->
                    sqs.setQueueAttributes(
                        r -> r.queueUrl(url).attributesWithStrings(Map.of("DelaySeconds", "901")))),
        () ->
            rejects(
                InvalidMessageContentsException.class,
                "InvalidMessageContents",
                () -> sqs.sendMessage(r -> r.queueUrl(url).messageBody("\u0001"))),
        () ->
            rejects(
                ReceiptHandleIsInvalidException.class,
                "ReceiptHandleIsInvalid",
                () -> sqs.deleteMessage(r -> r.queueUrl(url).receiptHandle("x"))),
        () ->
            rejects(
                EmptyBatchRequestException.class,
                prefix + "EmptyBatchRequest",
                () -> sqs.sendMessageBatch(r -> r.queueUrl(url).entries(List.of()))),
        () ->
            rejects(
                TooManyEntriesInBatchRequestException.class,
                prefix + "TooManyEntriesInBatchRequest",
                () ->
                    sqs.sendMessageBatch(
                        r ->
                            r.queueUrl(url)
                                .entries(numbers(11).stream().map(n -> entry(n, n)).toList()))),
        () ->
            rejects(
                BatchEntryIdsNotDistinctException.class,
                prefix + "BatchEntryIdsNotDistinct",
                () ->
                    sqs.sendMessageBatch(
                        r -> r.queueUrl(url).entries(entry("a", "1"), entry("a", "2")))),
        () ->
            rejects(
                InvalidBatchEntryIdException.class,
                prefix + "InvalidBatchEntryId",
                () -> sqs.sendMessageBatch(r -> r.queueUrl(url).entries(entry("a b", "1")))),
        () ->
            rejects(
                BatchRequestTooLongException.class,
                prefix + "BatchRequestTooLong",
                () ->
                    sqs.sendMessageBatch(
                        r -> r.queueUrl(url).entries(entry("a", half), entry("b", half)))),
        () ->
            rejects(
                ResourceNotFoundException.class,
                "ResourceNotFoundException",
                () -> sqs.startMessageMoveTask(r -> r.sourceArn(queues.arn(url) + "-missing"))),
        () ->
            rejects(
                SqsException.class,
                "SignatureDoesNotMatch",
                () ->
                    sqs.listQueues(
                        r -> r.overrideConfiguration(c -> c.credentialsProvider(wrongKey)))),
        () ->
            rejects(
                NotFoundException.class,
                "NotFound",
                () -> sns.publish(r -> r.topicArn(topic + "-missing").message("x"))),
        () ->
            rejects(
                InvalidParameterException.class,
                "InvalidParameter",
                () -> sns.createTopic(r -> r.name("a b"))),
        () ->
            rejects(
                software.amazon.awssdk.services.sns.model.ResourceNotFoundException.class,
                "ResourceNotFound",
                () -> sns.listTagsForResource(r -> r.resourceArn(topic + "-missing"))));
    var failure =
        assertThrows(
            CompletionException.class,
            () -> async.receiveMessage(r -> r.queueUrl(url + "-missing")).join());
    assertInstanceOf(QueueDoesNotExistException.class, failure.getCause());
  }

  /** Checks that a call fails at its first attempt, with the type, the code and a request ID. */
  private static void rejects(
      Class<? extends AwsServiceException> type, String code, Executable call) {
    var e = assertThrowsExactly(type, call);
    assertEquals(code, e.awsErrorDetails().errorCode());
    assertFalse(e.awsErrorDetails().errorMessage().isEmpty());
    assertNotEquals("UNKNOWN", Objects.requireNonNull(e.requestId()));
    assertEquals(1, e.numAttempts());
  }
}
