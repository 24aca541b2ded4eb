package dms;

import static dms.CamelApplication.uri;
import static org.junit.jupiter.api.Assertions.*;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.camel.CamelContext;
import org.apache.camel.Message;
import org.apache.camel.Processor;
import org.apache.camel.builder.RouteBuilder;
import org.apache.camel.impl.DefaultCamelContext;
import org.junit.jupiter.api.*;

class CamelTest {
  private static final Queues queues = Queues.connect();
  private final CamelContext camel = new DefaultCamelContext();
  private final List<Message> heard = new CopyOnWriteArrayList<>();

  @BeforeEach
  void start() {
    camel.start();
  }

  @AfterEach
  void stop() {
    camel.stop();
  }

  /** Starts a route that creates its queue, and returns the queue's URL. */
  private String listen(String queue, String options, Processor work) throws Exception {
    RouteBuilder.addRoutes(
        camel,
        routes ->
            routes
                .from(uri("aws2-sqs:" + queue, "autoCreateQueue=true", options))
                .process(exchange -> heard.add(exchange.getMessage().copy()))
                .process(work));
    return queues.sqs().getQueueUrl(r -> r.queueName(queue)).queueUrl();
  }

  @Test
  void headersTravelAsAttributes() throws Exception {
    String url = listen("headers", "messageAttributeNames=All", exchange -> {});
    camel
        .createProducerTemplate()
        .sendBodyAndHeaders(
            uri("aws2-sqs:headers"),
            "Zażółć",
            Map.of("city", "Łódź", "weight", 17, "urgent", true));
    queues.awaitEmpty(url);
    Message message = heard.get(0);
    assertEquals("Zażółć", message.getBody());
    assertEquals("Łódź", message.getHeader("city"));
    assertEquals(17, message.getHeader("weight", Integer.class));
    assertTrue(message.getHeader("urgent", Boolean.class));
  }

  @Test
  void producerSendsABatch() throws Exception {
    String url = listen("batch", "maxMessagesPerPoll=10", exchange -> {});
    camel
        .createProducerTemplate()
        .sendBody(uri("aws2-sqs:batch", "operation=sendBatchMessage"), List.of("a", "b", "c"));
    queues.awaitEmpty(url);
    assertEquals(List.of("a", "b", "c"), heard.stream().map(Message::getBody).sorted().toList());
  }

  @Test
  void consumerExtendsTheVisibilityOfSlowWork() throws Exception {
    String url = queues.create("slow");
    listen(
        "slow",
        "visibilityTimeout=4&extendMessageVisibility=true",
        exchange -> {
          // A second consumer would get the message after four seconds.
          var competing = queues.sqs().receiveMessage(r -> r.queueUrl(url).waitTimeSeconds(8));
          heard.get(0).setHeader("stolen", competing.messages().size());
        });
    camel.createProducerTemplate().sendBody(uri("aws2-sqs:slow"), "x");
    queues.awaitEmpty(url);
    assertEquals(0, heard.get(0).getHeader("stolen"));
  }

  @Test
  void topicIsCreatedAndSubscribed() throws Exception {
    String url = listen("subscribed", "waitTimeSeconds=1", exchange -> {});
    camel
        .createProducerTemplate()
        .sendBody(
            uri(
                "aws2-sns:news",
                "autoCreateTopic=true",
                "subscribeSNStoSQS=true",
                "queueArn=" + queues.arn(url),
                "subject=Shipped"),
            "parcel 17");
    Wait.until("the notification arrives", () -> !heard.isEmpty());
    String envelope = heard.get(0).getBody(String.class);
    assertTrue(envelope.contains("\"parcel 17\"") && envelope.contains("\"Shipped\""), envelope);
  }
}
