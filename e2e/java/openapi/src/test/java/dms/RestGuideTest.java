package dms;

import static org.junit.jupiter.api.Assertions.*;

import dms.rest.ApiClient;
import dms.rest.ApiException;
import dms.rest.api.*;
import dms.rest.model.*;
import java.math.BigDecimal;
import java.util.*;
import java.util.stream.IntStream;
import org.junit.jupiter.api.*;

/** Follows the REST guide with a client that is generated from openapi.yaml. */
class RestGuideTest {
  private static final String PROJECT = Harness.env("DMS_PROJECT_ID");
  private static final ApiClient client = connect();
  private static final QueuesApi queues = new QueuesApi(client);
  private static final GroupsApi groups = new GroupsApi(client);
  private static final MessagesApi messages = new MessagesApi(client);

  private String queue;
  private String group;

  private static ApiClient connect() {
    var client = new ApiClient();
    client.updateBaseUri(Harness.env("DMS_ENDPOINT"));
    return client.setRequestInterceptor(
        request -> request.header("X-Auth-Token", Harness.env("DMS_TOKEN")));
  }

  @BeforeEach
  void createQueueAndGroup(TestInfo test) throws ApiException {
    String name = test.getTestMethod().orElseThrow().getName();
    queue = queues.createQueue(PROJECT, new NewQueue().name(name)).getId();
    groups.createGroups(
        PROJECT, queue, new NewGroups().addGroupsItem(new NewGroupsGroupsInner().name("billing")));
    group =
        groups.listGroups(PROJECT, queue, null, null, null, null, null).getGroups().get(0).getId();
  }

  private static MessageToSend order(int number) {
    return new MessageToSend().body(Map.of("order", number));
  }

  private SendOutcome send(MessageToSend message, String idempotencyKey) throws ApiException {
    return messages
        .sendMessages(
            PROJECT, queue, new Send().returnId(true).addMessagesItem(message), idempotencyKey)
        .getMessages()
        .get(0);
  }

  private List<Delivery> consume(int count, List<String> tags) throws Exception {
    return Wait.collect(
        count,
        () ->
            messages.consumeMessages(
                PROJECT, queue, group, null, 1, null, null, tags, null, "meta"));
  }

  @Test
  void sendConsumeAndAcknowledge() throws Exception {
    SendOutcome sent =
        send(order(17).attributes(Map.of("priority", "high")).delayTime(BigDecimal.TEN), null);
    assertEquals(0, sent.getState().getValue());
    Delivery delivery = consume(1, null).get(0);
    assertEquals(Map.of("order", 17), delivery.getMessage().getBody());
    assertEquals(Map.of("priority", "high"), delivery.getMessage().getAttributes());
    assertEquals(sent.getId(), delivery.getMeta().getId());
    var ack = new Ack().addMessageItem(new AckMessageInner().handler(delivery.getHandler()));
    assertEquals(1, messages.ackMessages(PROJECT, queue, group, ack).getSuccess().intValue());
  }

  @Test
  void retryIsStoredOnce() throws Exception {
    assertEquals(send(order(18), "order-18").getId(), send(order(18), "order-18").getId());
    assertEquals(
        409, assertThrows(ApiException.class, () -> send(order(19), "order-18")).getCode());
  }

  @Test
  void selectByTag() throws Exception {
    send(order(1).tags(List.of("c")), null);
    send(order(2).tags(List.of("b")), null);
    assertEquals(Map.of("order", 2), consume(1, List.of("a", "b")).get(0).getMessage().getBody());
  }

  @Test
  void extendAndFail() throws Exception {
    send(order(20), null);
    var extend =
        new Extend()
            .addMessageItem(
                new ExtendMessageInner()
                    .handler(consume(1, null).get(0).getHandler())
                    .ackWait(600));
    String handle =
        messages.extendMessages(PROJECT, queue, group, extend).getMessage().get(0).getHandler();
    var ack =
        new Ack()
            .independent(true)
            .addMessageItem(
                new AckMessageInner().handler(handle).status(AckMessageInner.StatusEnum.FAIL))
            .addMessageItem(new AckMessageInner().handler("mistyped"));
    assertEquals(
        "DMS.10542209",
        messages.ackMessages(PROJECT, queue, group, ack).getResults().get(1).getErrorCode());
    assertEquals(2, consume(1, null).get(0).getMeta().getDeliveryCount().intValue());
  }

  @Test
  void bulkCalls() throws Exception {
    var bulk =
        new BulkSend().messages(IntStream.range(0, 50).mapToObj(RestGuideTest::order).toList());
    assertEquals(50, messages.bulkSendMessages(PROJECT, queue, bulk, null).getMessages().size());
    assertEquals(50, messages.importMessages(PROJECT, queue, bulk, null).getMessages().size());
    messages.sendLines(PROJECT, queue, null, null, null, "first\nsecond\n");
    List<Delivery> all =
        Wait.collect(
            102,
            () ->
                messages.bulkConsumeMessages(
                    PROJECT, queue, group, 100, 1, null, null, null, null, null));
    assertEquals("second", all.get(101).getMessage().getBody());
  }

  @Test
  void largeNumbersAndListings() throws Exception {
    long limit = 5L << 30;
    queues.updateQueue(PROJECT, queue, new QueueChange().maxBytes(limit));
    var shown = queues.showQueue(PROJECT, queue, null, null, null);
    assertEquals(limit, shown.getMaxBytes());
    assertTrue(shown.getCreated() > Integer.MAX_VALUE);
    assertTrue(
        queues.listQueues(PROJECT, null, null, null, null).getQueues().stream()
            .anyMatch(q -> q.getId().equals(queue)));
  }
}
