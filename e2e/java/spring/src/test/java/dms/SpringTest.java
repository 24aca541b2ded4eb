package dms;

import static org.junit.jupiter.api.Assertions.*;

import io.awspring.cloud.sns.core.SnsNotification;
import io.awspring.cloud.sns.core.SnsTemplate;
import io.awspring.cloud.sqs.annotation.SnsNotificationMessage;
import io.awspring.cloud.sqs.annotation.SnsNotificationSubject;
import io.awspring.cloud.sqs.annotation.SqsListener;
import io.awspring.cloud.sqs.listener.MessageListenerContainerRegistry;
import io.awspring.cloud.sqs.listener.SqsHeaders;
import io.awspring.cloud.sqs.listener.Visibility;
import io.awspring.cloud.sqs.listener.acknowledgement.Acknowledgement;
import io.awspring.cloud.sqs.listener.acknowledgement.BatchAcknowledgement;
import io.awspring.cloud.sqs.operations.SqsTemplate;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.IntStream;
import org.junit.jupiter.api.*;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.messaging.Message;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.messaging.support.MessageBuilder;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.services.sns.SnsClient;
import software.amazon.awssdk.services.sqs.SqsClient;

/** Spring creates each queue of the listeners when it starts, except the partner's. */
class SpringTest {
  private static final String RECEIVE_COUNT =
      SqsHeaders.MessageSystemAttributes.SQS_APPROXIMATE_RECEIVE_COUNT;
  private static final Queues queues = Queues.connect();
  private static final Queues partner =
      new Queues(
          SqsClient.builder()
              .endpointOverride(Harness.endpoint())
              .credentialsProvider(
                  StaticCredentialsProvider.create(
                      AwsBasicCredentials.create(
                          Harness.env("PARTNER_ACCESS_KEY"), Harness.env("PARTNER_SECRET_KEY"))))
              .build());
  private static final Map<String, List<Object>> heard = new ConcurrentHashMap<>();
  private static final CountDownLatch stopping = new CountDownLatch(1);

  private static ConfigurableApplicationContext context;
  private static SqsTemplate template;
  private static String shared;

  record Parcel(int id, String city) {}

  @EnableAutoConfiguration
  static class Listeners {
    @SqsListener("single")
    void single(Parcel parcel, @Header("priority") Integer priority) {
      heard("single").add(List.of(parcel, priority));
    }

    @SqsListener(value = "batch", maxMessagesPerPoll = "30", maxConcurrentMessages = "30")
    void batch(List<String> bodies) {
      heard("batch").addAll(bodies);
    }

    @SqsListener(value = "ordered.fifo", messageVisibilitySeconds = "2")
    void ordered(String body, @Header(RECEIVE_COUNT) int count) {
      if (body.equals("13") && count == 1) {
        throw new IllegalStateException("the first attempt fails");
      }
      heard("ordered.fifo").add(body);
    }

    @SqsListener(value = "on-success", messageVisibilitySeconds = "2")
    void onSuccess(String body, @Header(RECEIVE_COUNT) int count) {
      heard("on-success").add(count);
      if (count == 1) {
        throw new IllegalStateException("the first attempt fails");
      }
    }

    @SqsListener(value = "always", acknowledgementMode = "ALWAYS")
    void always(String body) {
      heard("always").add(body);
      throw new IllegalStateException("every attempt fails");
    }

    @SqsListener(value = "manual", acknowledgementMode = "MANUAL", messageVisibilitySeconds = "600")
    void manual(
        String body,
        @Header(RECEIVE_COUNT) int count,
        Visibility visibility,
        Acknowledgement acknowledgement) {
      heard("manual").add(count);
      if (count == 1) {
        visibility.changeTo(1);
      } else {
        acknowledgement.acknowledge();
      }
    }

    @SqsListener(value = "manual-batch", acknowledgementMode = "MANUAL")
    void manualBatch(List<String> bodies, BatchAcknowledgement<String> acknowledgement) {
      heard("manual-batch").addAll(bodies);
      acknowledgement.acknowledge();
    }

    @SqsListener("notified")
    void notified(@SnsNotificationMessage Parcel parcel, @SnsNotificationSubject String subject) {
      heard("notified").add(List.of(parcel, subject));
    }

    @SqsListener("${shared.url}")
    void shared(String body) {
      heard("shared").add(body);
    }

    @SqsListener(value = "slow", id = "slow", pollTimeoutSeconds = "1")
    void slow(String body) throws InterruptedException {
      heard("slow").add(body);
      stopping.await();
    }
  }

  private static List<Object> heard(String queue) {
    return heard.computeIfAbsent(queue, name -> new CopyOnWriteArrayList<>());
  }

  private static String url(String queue) {
    return queues.sqs().getQueueUrl(r -> r.queueName(queue)).queueUrl();
  }

  /** Waits until a listener has acknowledged everything, and returns what it has heard. */
  private static List<Object> settled(String queue) throws Exception {
    Wait.until(queue + " has delivered", () -> !heard(queue).isEmpty());
    queues.awaitEmpty(url(queue));
    return heard(queue);
  }

  private static List<String> numbers(int count) {
    return IntStream.range(0, count).mapToObj("%02d"::formatted).toList();
  }

  private static List<Message<String>> messages(List<String> bodies) {
    return bodies.stream().map(body -> MessageBuilder.withPayload(body).build()).toList();
  }

  @BeforeAll
  static void start() {
    shared = partner.create("shared");
    String account = queues.arn(queues.create("own")).split(":")[4];
    partner
        .sqs()
        .addPermission(
            r ->
                r.queueUrl(shared)
                    .label("spring")
                    .awsAccountIds(account)
                    .actions(
                        "SendMessage",
                        "ReceiveMessage",
                        "DeleteMessage",
                        "GetQueueAttributes",
                        "GetQueueUrl"));
    context =
        new SpringApplicationBuilder(Listeners.class)
            .properties("shared.url=" + shared, "spring.cloud.aws.sqs.listener.poll-timeout=2s")
            .run();
    template = context.getBean(SqsTemplate.class);
  }

  @AfterAll
  static void stop() {
    context.close();
  }

  @Test
  void listenerConvertsPayloadAndHeaders() throws Exception {
    var parcel = new Parcel(17, "Łódź");
    template.send(to -> to.queue("single").payload(parcel).header("priority", 3).delaySeconds(1));
    assertEquals(List.of(List.of(parcel, 3)), settled("single"));
  }

  @Test
  void batchListenersGetEveryMessage() throws Exception {
    for (String queue : List.of("batch", "manual-batch")) {
      assertEquals(10, template.sendMany(queue, messages(numbers(10))).successful().size());
      assertEquals(numbers(10), settled(queue).stream().sorted().toList());
    }
  }

  @Test
  void fifoListenerKeepsOrderAfterAFailure() throws Exception {
    numbers(25)
        .forEach(
            body ->
                template.send(to -> to.queue("ordered.fifo").payload(body).messageGroupId("g")));
    assertEquals(numbers(25), settled("ordered.fifo").stream().distinct().toList());
  }

  @Test
  void failedMessageIsRedelivered() throws Exception {
    template.send("on-success", "x");
    assertEquals(List.of(1, 2), settled("on-success").subList(0, 2));
  }

  @Test
  void modeAlwaysAcknowledgesAFailedMessage() throws Exception {
    template.send("always", "x");
    assertEquals(List.of("x"), settled("always"));
  }

  @Test
  void listenerChangesVisibilityAndAcknowledges() throws Exception {
    template.send("manual", "x");
    assertEquals(List.of(1, 2), settled("manual"));
  }

  @Test
  void templateCreatesAQueueAndReceivesFromIt() throws Exception {
    var parcel = new Parcel(18, "Oslo");
    for (String queue : List.of("pulled", "pulled.fifo")) {
      var sent = template.send(queue, parcel);
      var received =
          template
              .receive(from -> from.queue(queue).pollTimeout(Duration.ofSeconds(20)), Parcel.class)
              .orElseThrow();
      assertEquals(parcel, received.getPayload());
      assertEquals(sent.messageId(), received.getHeaders().getId());
      queues.awaitEmpty(url(queue));
    }
  }

  @Test
  void notificationReachesAListener() throws Exception {
    SnsClient sns = context.getBean(SnsClient.class);
    String topic = sns.createTopic(r -> r.name("parcels")).topicArn();
    sns.subscribe(r -> r.topicArn(topic).protocol("sqs").endpoint(queues.arn(url("notified"))));
    var parcel = new Parcel(19, "Lyon");
    context.getBean(SnsTemplate.class).sendNotification("parcels", parcel, "Shipped");
    assertEquals(List.of(List.of(parcel, "Shipped")), settled("notified"));
  }

  @Test
  void templatePublishesToAFifoTopic() throws Exception {
    SnsClient sns = context.getBean(SnsClient.class);
    String url = queues.create("audit.fifo");
    String topic =
        sns.createTopic(
                r ->
                    r.name("audit-events.fifo")
                        .attributes(
                            Map.of("FifoTopic", "true", "ContentBasedDeduplication", "true")))
            .topicArn();
    sns.subscribe(
        r ->
            r.topicArn(topic)
                .protocol("sqs")
                .endpoint(queues.arn(url))
                .attributes(Map.of("RawMessageDelivery", "true")));
    context
        .getBean(SnsTemplate.class)
        .sendNotification(
            "audit-events.fifo",
            SnsNotification.builder("x").groupId("g").header("priority", 3).build());
    var received = template.receive("audit.fifo", String.class).orElseThrow();
    assertEquals("x", received.getPayload());
    assertEquals(3, received.getHeaders().get("priority"));
  }

  @Test
  void sharedQueueWorksByUrlAndByArn() throws Exception {
    template.send(shared, "by URL");
    template.send(partner.arn(shared), "by ARN");
    partner.awaitEmpty(shared);
    assertEquals(Set.of("by URL", "by ARN"), Set.copyOf(heard("shared")));
  }

  @Test
  void shutdownFinishesAndAcknowledgesTheCurrentMessage() throws Exception {
    template.send("slow", "x");
    Wait.until("the listener works", () -> !heard("slow").isEmpty());
    var container =
        context.getBean(MessageListenerContainerRegistry.class).getContainerById("slow");
    var stopped = CompletableFuture.runAsync(container::stop);
    Wait.until("the container is stopping", () -> !container.isRunning());
    stopping.countDown();
    stopped.join();
    queues.awaitEmpty(url("slow"));
    assertEquals(List.of("x"), heard("slow"));
  }
}
