package io.kaiku.simkit;

import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * A model of message loss. Real substreams are reliable while they are open, so this represents
 * messages that are dropped by a full queue or lost with a broken connection.
 */
@FunctionalInterface
public interface Loss<M> {
  /** Returns whether to drop this message. */
  boolean loses(M message, RandomGenerator random);

  /** Returns a model that drops no messages. */
  static <M> Loss<M> none() {
    return (message, random) -> false;
  }

  /** Returns a model that drops each message independently with the given probability. */
  static <M> Loss<M> rate(double probability) {
    return (message, random) -> random.nextDouble() < probability;
  }

  /** Returns a model that applies this one only to the messages that match the predicate. */
  default Loss<M> only(Predicate<? super M> messages) {
    return (message, random) -> messages.test(message) && loses(message, random);
  }
}
