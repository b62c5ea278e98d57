package io.kaiku.streams.bus;

import io.kaiku.kernel.limit.Saturating;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongFunction;

/**
 * Turns a task of a live or a durable consumer into a call of its handler. It carries the number of
 * missed events until a message has reported it. Thread-safe.
 */
final class DecodingStep<T> {
  private final ConsumerOptions options;
  private final boolean reportsAgain;
  private final AtomicLong missed = new AtomicLong();

  /**
   * Creates the step of one consumer.
   *
   * @param reportsAgain whether a gap is reported again after a call with one message has failed.
   *     That of a batch always is, because the queue repeats its parts.
   */
  DecodingStep(ConsumerOptions options, boolean reportsAgain) {
    this.options = options;
    this.reportsAgain = reportsAgain;
  }

  /** Adds to {@link Message#missed} of the next message. */
  void onMissed(long count) {
    missed.accumulateAndGet(count, Saturating::add);
  }

  /**
   * Decodes a task, and calls the handler unless that yields no message.
   *
   * @param decoder receives the gap that its first message must report
   */
  void run(LongFunction<List<Message<T>>> decoder, BatchHandler<T> handler) throws Exception {
    long gap = missed.get() == 0 ? 0 : missed.getAndSet(0);
    try {
      List<Message<T>> messages = decoder.apply(gap);
      if (!messages.isEmpty()) {
        gap = reportsAgain || messages.size() > 1 ? gap : 0;
        handler.on(messages);
        gap = 0;
      }
    } catch (Exception e) {
      throw options.classify(e);
    } finally {
      if (gap > 0) {
        onMissed(gap);
      }
    }
  }
}
