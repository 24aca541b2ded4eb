package dms;

import static org.junit.jupiter.api.Assertions.*;

import com.amazon.sqs.javamessaging.SQSConnection;
import com.amazon.sqs.javamessaging.SQSSession;
import jakarta.jms.*;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.*;

class JmsTest {
  private static final long WAIT_MILLIS = 60_000;
  private static final Queues queues = Queues.connect();
  private static SQSConnection connection;

  @BeforeAll
  static void connect() throws JMSException {
    connection = JmsApplication.connect();
  }

  private static String text(MessageConsumer consumer) throws JMSException {
    return ((TextMessage) consumer.receive(WAIT_MILLIS)).getText();
  }

  @Test
  void messagesKeepTheirTypesAndProperties() throws Exception {
    var client = connection.getWrappedAmazonSQSClient();
    assertFalse(client.queueExists("typed"));
    String url = client.createQueue("typed").queueUrl();
    Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
    Queue queue = session.createQueue("typed");
    MessageProducer producer = session.createProducer(queue);
    MessageConsumer consumer = session.createConsumer(queue);

    TextMessage text = session.createTextMessage("Zażółć <&>");
    text.setBooleanProperty("urgent", true);
    text.setLongProperty("big", Long.MIN_VALUE);
    text.setDoubleProperty("small", 1.5e-20);
    text.setJMSCorrelationID("order-17");
    text.setJMSReplyTo(queue);
    producer.send(text);
    TextMessage received = (TextMessage) consumer.receive(WAIT_MILLIS);
    assertEquals(text.getText(), received.getText());
    assertEquals(text.getJMSMessageID(), received.getJMSMessageID());
    for (String name : List.of("urgent", "big", "small")) {
      assertEquals(text.getObjectProperty(name), received.getObjectProperty(name));
    }
    assertEquals("order-17", received.getJMSCorrelationID());
    assertEquals(queue, received.getJMSReplyTo());

    BytesMessage bytes = session.createBytesMessage();
    bytes.writeInt(-17);
    producer.send(bytes);
    assertEquals(-17, ((BytesMessage) consumer.receive(WAIT_MILLIS)).readInt());
    producer.send(session.createObjectMessage(17L));
    assertEquals(17L, ((ObjectMessage) consumer.receive(WAIT_MILLIS)).getObject());
    queues.awaitEmpty(url);
  }

  @Test
  void recoverRedeliversInOrder() throws Exception {
    String url = queues.create("recovered.fifo");
    Session session = connection.createSession(false, Session.CLIENT_ACKNOWLEDGE);
    Queue queue = session.createQueue("recovered.fifo");
    List<String> bodies = List.of("a", "b", "c");
    for (String body : bodies) {
      TextMessage message = session.createTextMessage(body);
      message.setStringProperty("JMSXGroupID", "g");
      message.setStringProperty("JMS_SQS_DeduplicationId", body);
      session.createProducer(queue).send(message);
    }
    MessageConsumer consumer = session.createConsumer(queue);
    assertEquals("a", text(consumer));
    session.recover();
    for (String body : bodies) {
      TextMessage message = (TextMessage) consumer.receive(WAIT_MILLIS);
      assertEquals(body, message.getText());
      assertEquals(body.equals("a"), message.getJMSRedelivered());
      message.acknowledge();
    }
    queues.awaitEmpty(url);
  }

  @Test
  void unorderedAcknowledgementCoversOneMessage() throws Exception {
    String url = queues.create("unordered");
    Session session = connection.createSession(false, SQSSession.UNORDERED_ACKNOWLEDGE);
    Queue queue = session.createQueue("unordered");
    MessageConsumer consumer = session.createConsumer(queue);
    List<Message> received = new ArrayList<>();
    for (String body : List.of("kept", "acknowledged")) {
      session.createProducer(queue).send(session.createTextMessage(body));
      received.add(consumer.receive(WAIT_MILLIS));
    }
    received.get(1).acknowledge();
    Wait.until("one message is left", () -> queues.count(url) == 1);
    session.recover();
    assertEquals("kept", text(consumer));
  }
}
