package io.kaiku.streams.cluster;

import io.kaiku.streams.topic.ConsumerHandle;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.Done;

/**
 * This process as a candidate for a leadership, or for a share of some keys, entities or timers.
 * Thread-safe. Applications must not implement this interface.
 */
public interface Owner extends ConsumerHandle {
  /**
   * Returns a stage that completes once the keepers know this candidate. It fails with the cause if
   * they refuse it or do not respond within ten seconds. Unless they refuse, it goes on trying.
   */
  @Override
  CompletionStage<Done> ready();

  /** Returns the valid term in which this process owns a key. A leader owns every key. */
  Optional<Term> termOf(String key);

  /** Returns the valid terms: at most one for a leader, and otherwise up to 64. */
  List<Term> terms();

  /**
   * Ends the terms, and hands them over once their work has returned. After {@code
   * kaiku.streams.shutdown-timeout}, it leaves them to lapse instead. Idempotent.
   *
   * @return a stage that completes when it has stopped; it never fails
   */
  @Override
  CompletionStage<Done> stop();

  /** Calls {@link #stop}, and blocks until it has stopped, unless its own work calls it. */
  @Override
  void close();
}
