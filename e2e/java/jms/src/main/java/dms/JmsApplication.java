package dms;

import com.amazon.sqs.javamessaging.ProviderConfiguration;
import com.amazon.sqs.javamessaging.SQSConnection;
import com.amazon.sqs.javamessaging.SQSConnectionFactory;
import jakarta.jms.*;
import java.util.List;

/** A producer, and a listener for each queue that acknowledges automatically. */
public final class JmsApplication {
  private JmsApplication() {}

  static SQSConnection connect() throws JMSException {
    SQSConnection connection =
        new SQSConnectionFactory(new ProviderConfiguration(), Queues.connect().sqs())
            .createConnection();
    connection.start();
    return connection;
  }

  public static void main(String[] args) throws Exception {
    SQSConnection connection = connect();
    for (String queue : List.of(Harness.JOBS, Harness.STEPS)) {
      Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
      session.createConsumer(session.createQueue(queue)).setMessageListener(JmsApplication::handle);
    }
    Runtime.getRuntime().addShutdownHook(new Thread(() -> Harness.attempt(connection::close)));

    Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
    MessageProducer jobs = session.createProducer(session.createQueue(Harness.JOBS));
    MessageProducer steps = session.createProducer(session.createQueue(Harness.STEPS));
    Harness.sendInput(
        order -> {
          TextMessage message = session.createTextMessage(order.body());
          if (order.destination().equals(Harness.JOBS)) {
            jobs.send(message);
          } else {
            message.setStringProperty("JMSXGroupID", order.group());
            message.setStringProperty("JMS_SQS_DeduplicationId", order.body());
            steps.send(message);
          }
        });
  }

  private static void handle(Message message) {
    try {
      Harness.handle(((TextMessage) message).getText());
    } catch (JMSException e) {
      throw new JMSRuntimeException(e.getMessage(), e.getErrorCode(), e);
    }
  }
}
