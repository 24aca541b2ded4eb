package dms;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.Callable;

/** Waits for conditions in tests. */
public final class Wait {
  private static final Duration LIMIT = Duration.ofMinutes(1);

  private Wait() {}

  public static void until(String what, Callable<Boolean> done) throws Exception {
    Instant deadline = Instant.now().plus(LIMIT);
    while (!done.call()) {
      if (Instant.now().isAfter(deadline)) {
        throw new AssertionError("timed out waiting until " + what);
      }
      Thread.sleep(20);
    }
  }

  /** Polls until at least count items have arrived. */
  public static <T> List<T> collect(int count, Callable<? extends Collection<T>> poll)
      throws Exception {
    List<T> all = new ArrayList<>();
    until(
        count + " items have arrived",
        () -> {
          all.addAll(poll.call());
          return all.size() >= count;
        });
    return all;
  }
}
