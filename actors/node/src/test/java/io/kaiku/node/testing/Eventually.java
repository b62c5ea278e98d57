package io.kaiku.node.testing;

import java.time.Duration;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorSystem;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;

/**
 * Polls an assertion that another thread will make true.
 *
 * @param system provides the test probe
 */
public record Eventually(ActorSystem<?> system) {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Duration INTERVAL = Duration.ofMillis(10);

  /** Returns as soon as the assertion holds; rethrows its failure after the timeout. */
  public void holds(ThrowingCallable assertion) {
    TestProbe.create(system)
        .awaitAssert(
            TIMEOUT,
            INTERVAL,
            () -> {
              try {
                assertion.call();
                return "held";
              } catch (Exception | Error failed) {
                throw failed;
              } catch (Throwable impossible) {
                throw new AssertionError(impossible);
              }
            });
  }
}
