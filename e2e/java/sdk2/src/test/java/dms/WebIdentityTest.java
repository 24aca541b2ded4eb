package dms;

import static org.junit.jupiter.api.Assertions.*;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.services.sns.SnsClient;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.SqsException;
import software.amazon.awssdk.services.sts.StsClient;
import software.amazon.awssdk.services.sts.model.InvalidIdentityTokenException;
import software.amazon.awssdk.services.sts.model.StsException;

/** The environment has the endpoints, a token file and a role, but no access key. */
class WebIdentityTest {
  @Test
  void clientsRenewTheirCredentials() throws Exception {
    var queues = new Queues(SqsClient.create());
    var sns = SnsClient.create();
    String url = queues.create("identity");
    String topic = sns.createTopic(r -> r.name("identity")).topicArn();
    sns.subscribe(
        r ->
            r.topicArn(topic)
                .protocol("sqs")
                .endpoint(queues.arn(url))
                .attributes(Map.of("RawMessageDelivery", "true")));

    var frozen =
        StaticCredentialsProvider.create(
            DefaultCredentialsProvider.builder().build().resolveCredentials());
    Wait.until(
        "the first credentials have expired",
        () -> {
          try {
            queues
                .sqs()
                .listQueues(r -> r.overrideConfiguration(c -> c.credentialsProvider(frozen)));
            return false;
          } catch (SqsException e) {
            assertEquals("ExpiredToken", e.awsErrorDetails().errorCode());
            return true;
          }
        });
    sns.publish(r -> r.topicArn(topic).message("renewed"));
    assertEquals("renewed", queues.receive(url, 1).get(0).body());
  }

  @Test
  void rejectedExchangesHaveTheirTypes() throws Exception {
    String role = Harness.env("AWS_ROLE_ARN");
    String token = Files.readString(Path.of(Harness.env("AWS_WEB_IDENTITY_TOKEN_FILE")));
    try (var sts = StsClient.create()) {
      assertThrows(
          InvalidIdentityTokenException.class,
          () ->
              sts.assumeRoleWithWebIdentity(
                  r -> r.roleArn(role).roleSessionName("test").webIdentityToken("invalid")));
      var denied =
          assertThrows(
              StsException.class,
              () ->
                  sts.assumeRoleWithWebIdentity(
                      r ->
                          r.roleArn("arn:aws:iam::000000000001:role/manager")
                              .roleSessionName("test")
                              .webIdentityToken(token)));
      assertEquals("AccessDenied", denied.awsErrorDetails().errorCode());
    }
  }
}
