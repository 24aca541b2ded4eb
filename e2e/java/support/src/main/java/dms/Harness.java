package dms;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import org.slf4j.LoggerFactory;

/** The side of an application that faces the Go test. See the type "application" in e2e/clients. */
public final class Harness {
  public static final String JOBS = "jobs";
  public static final String STEPS = "steps.fifo";
  public static final String EVENTS = "events";

  /** A message that the test wants the application to send. */
  public record Order(String destination, String body, String group) {}

  /** Sends one message. */
  public interface Sender {
    void send(Order order) throws Exception;
  }

  /** An action that may fail. */
  public interface Action {
    void run() throws Exception;
  }

  private Harness() {}

  public static String env(String name) {
    return Objects.requireNonNull(System.getenv(name), name + " is not set");
  }

  public static URI endpoint() {
    return URI.create(env("AWS_ENDPOINT_URL"));
  }

  /** Sends each message of the input. A failed send is repeated before the next one starts. */
  public static void sendInput(Sender sender) throws IOException, InterruptedException {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split(" ");
      var order = new Order(words[0], words[1], words[2]);
      while (!attempt(() -> sender.send(order))) {
        Thread.sleep(200);
      }
      System.out.println("sent " + order.destination() + " " + order.body());
    }
  }

  /** Runs an action, and logs its failure. */
  public static boolean attempt(Action action) {
    try {
      action.run();
      return true;
    } catch (Exception e) {
      LoggerFactory.getLogger(Harness.class).warn("An attempt failed", e);
      return false;
    }
  }

  /** Repeats an action in a thread of its own until the JVM stops. */
  public static void repeat(Action action) {
    new Thread(
            () -> {
              while (true) {
                attempt(action);
              }
            })
        .start();
  }

  /** The application's work on a message. */
  public static void handle(String body) {
    if (body.equals("poison")) {
      throw new IllegalArgumentException("cannot handle poison");
    }
    System.out.println("handled " + body);
  }
}
