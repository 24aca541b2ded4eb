package dms;

import java.util.List;
import java.util.Map;
import org.apache.camel.CamelContext;
import org.apache.camel.builder.RouteBuilder;
import org.apache.camel.component.aws2.sqs.Sqs2Constants;
import org.apache.camel.impl.DefaultCamelContext;

/** A route from each queue, and producers for the queues and the topic. */
public final class CamelApplication {
  private CamelApplication() {}

  /** Returns the URI of an endpoint. Camel creates the SDK's client from its options. */
  static String uri(String destination, String... options) {
    String connection =
        "?region=%s&useDefaultCredentialsProvider=true&overrideEndpoint=true&uriEndpointOverride=%s"
            .formatted(Harness.env("AWS_REGION"), Harness.endpoint());
    return destination + connection + (options.length == 0 ? "" : "&" + String.join("&", options));
  }

  public static void main(String[] args) throws Exception {
    CamelContext camel = new DefaultCamelContext();
    RouteBuilder.addRoutes(
        camel,
        routes -> {
          for (String queue : List.of(Harness.JOBS, Harness.STEPS)) {
            routes
                .from(
                    uri(
                        "aws2-sqs:" + queue,
                        "maxMessagesPerPoll=10",
                        "waitTimeSeconds=5",
                        "greedy=true"))
                .process(exchange -> Harness.handle(exchange.getMessage().getBody(String.class)));
          }
        });
    camel.start();
    Runtime.getRuntime().addShutdownHook(new Thread(camel::stop));

    Map<String, String> destinations =
        Map.of(
            Harness.JOBS, uri("aws2-sqs:" + Harness.JOBS),
            Harness.STEPS,
                uri(
                    "aws2-sqs:" + Harness.STEPS,
                    "messageGroupIdStrategy=usePropertyValue",
                    "messageDeduplicationIdStrategy=useExchangeId"),
            Harness.EVENTS, uri("aws2-sns:" + Harness.EVENTS));
    var producer = camel.createProducerTemplate();
    Harness.sendInput(
        order ->
            producer.sendBodyAndProperty(
                destinations.get(order.destination()),
                order.body(),
                Sqs2Constants.MESSAGE_GROUP_ID_PROPERTY,
                order.group()));
  }
}
