package dms;

import io.awspring.cloud.sns.core.SnsTemplate;
import io.awspring.cloud.sqs.annotation.SqsListener;
import io.awspring.cloud.sqs.operations.SqsTemplate;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

/** Listeners and templates with their default settings. */
@EnableAutoConfiguration
public class SpringApp {
  @SqsListener(Harness.JOBS)
  void job(String body) {
    Harness.handle(body);
  }

  @SqsListener(Harness.STEPS)
  void step(String body) {
    Harness.handle(body);
  }

  public static void main(String[] args) throws Exception {
    var context = SpringApplication.run(SpringApp.class, args);
    SqsTemplate sqs = context.getBean(SqsTemplate.class);
    SnsTemplate sns = context.getBean(SnsTemplate.class);
    Harness.sendInput(
        order -> {
          switch (order.destination()) {
            case Harness.JOBS -> sqs.send(Harness.JOBS, order.body());
            case Harness.STEPS ->
                sqs.send(
                    to ->
                        to.queue(Harness.STEPS)
                            .payload(order.body())
                            .messageGroupId(order.group())
                            .messageDeduplicationId(order.body()));
            default -> sns.sendNotification(Harness.EVENTS, order.body(), "An event");
          }
        });
  }
}
