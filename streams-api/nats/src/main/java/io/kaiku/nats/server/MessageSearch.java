package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/** Searches the stored messages of a topic. Its methods block. */
final class MessageSearch {
  private MessageSearch() {}

  /** Reads an inclusive range of sequences, and returns how many have a message. */
  static long count(DurableTopic<Bytes> log, long first, long last) {
    return count(log, first, last, subject -> true, Long.MAX_VALUE);
  }

  /** Counts only some subjects. Beyond {@code maxBytes}, each further sequence counts unread. */
  static long count(
      DurableTopic<Bytes> log, long first, long last, Predicate<String> subjects, long maxBytes) {
    var seen = new AtomicLong();
    var bytes = new AtomicLong();
    Optional<Message<Bytes>> end =
        find(
            log,
            first,
            event -> {
              if (event.offset() <= last && subjects.test(ConvertedEvent.subjectOf(event))) {
                seen.incrementAndGet();
              }
              return event.offset() >= last || bytes.addAndGet(event.value().size()) > maxBytes;
            });
    return seen.get() + end.map(event -> Math.max(0, last - event.offset())).orElse(0L);
  }

  /** Reads from a sequence on, and returns the first message that meets a condition. */
  static Optional<Message<Bytes>> find(
      DurableTopic<Bytes> log, long sequence, Predicate<Message<Bytes>> condition) {
    var first = new CompletableFuture<Optional<Message<Bytes>>>();
    CompletableFuture<?> replay =
        log.replay(Start.atOffset(sequence))
            .onMissed(count -> {})
            .forEach(
                event -> {
                  if (!first.isDone() && condition.test(event)) {
                    first.complete(Optional.of(event));
                  }
                })
            .toCompletableFuture();
    var unused =
        replay.handle(
            (done, failure) ->
                failure == null
                    ? first.complete(Optional.empty())
                    : first.completeExceptionally(failure));
    try {
      return Context.await(first);
    } finally {
      replay.cancel(false);
    }
  }
}
