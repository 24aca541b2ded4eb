package dms;

import static org.junit.jupiter.api.Assertions.*;

import com.amazon.sqs.javamessaging.AmazonSQSExtendedClient;
import com.amazon.sqs.javamessaging.ExtendedClientConfiguration;
import java.net.URI;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.sqs.model.Message;

/** The client keeps a large body in S3, and sends a pointer with a reserved attribute. */
class ExtendedClientTest {
  private static final String BUCKET = "bodies";
  private static final String BODY = "Zażółć ".repeat(300_000);

  @Test
  void largeBodySurvivesADeadLetterAndARedrive() throws Exception {
    var s3 =
        S3Client.builder()
            .endpointOverride(URI.create(Harness.env("AWS_ENDPOINT_URL_S3")))
            .region(Region.US_EAST_1)
            .forcePathStyle(true)
            .build();
    s3.createBucket(r -> r.bucket(BUCKET));
    var plain = Queues.connect();
    var extended =
        new Queues(
            new AmazonSQSExtendedClient(
                plain.sqs(),
                new ExtendedClientConfiguration().withPayloadSupportEnabled(s3, BUCKET)));
    String url = plain.create("large");
    String dead = plain.addDeadLetterQueue(url, "large-dlq", 1);

    extended.sqs().sendMessage(r -> r.queueUrl(url).messageBody(BODY));
    assertEquals(1, s3.listObjectsV2(r -> r.bucket(BUCKET)).keyCount());
    release(extended, url);
    Wait.until(
        "the message is dead",
        () ->
            plain.sqs().receiveMessage(r -> r.queueUrl(url)).messages().isEmpty()
                && plain.count(dead) == 1);
    release(extended, dead);

    plain.sqs().startMessageMoveTask(r -> r.sourceArn(plain.arn(dead)));
    String handle = receive(extended, url);
    extended.sqs().deleteMessage(r -> r.queueUrl(url).receiptHandle(handle));
    plain.awaitEmpty(url);
    plain.awaitEmpty(dead);
    assertEquals(0, s3.listObjectsV2(r -> r.bucket(BUCKET)).keyCount());
  }

  /** Checks the next message's body, and returns its receipt handle. */
  private static String receive(Queues queues, String url) throws Exception {
    Message message = queues.receive(url, 1).get(0);
    assertTrue(BODY.equals(message.body()), "the body has changed");
    return message.receiptHandle();
  }

  private static void release(Queues queues, String url) throws Exception {
    String handle = receive(queues, url);
    queues
        .sqs()
        .changeMessageVisibility(r -> r.queueUrl(url).receiptHandle(handle).visibilityTimeout(0));
  }
}
