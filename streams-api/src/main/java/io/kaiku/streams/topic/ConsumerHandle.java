package io.kaiku.streams.topic;

import java.util.concurrent.CompletionStage;
import org.apache.pekko.Done;

/**
 * A running consumer, whatever its kind. Thread-safe. Later releases may add methods, so
 * applications should not implement this interface.
 */
public interface ConsumerHandle extends AutoCloseable {

  /**
   * Returns a stage that completes once the consumer has started. It fails if the consumer cannot
   * start.
   */
  CompletionStage<Done> ready();

  /**
   * Returns a stage that completes when the consumer has stopped. It fails with the cause if the
   * consumer could not go on.
   */
  CompletionStage<Done> ended();

  /**
   * Stops the consumer without blocking. Running calls of its handler may finish. Idempotent.
   *
   * @return a stage that completes when the consumer has stopped; it never fails
   */
  CompletionStage<Done> stop();

  /** Calls {@link #stop}. A durable consumer also waits until its position is stored. */
  @Override
  void close();
}
