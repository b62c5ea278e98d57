package io.kaiku.app.admin;

import io.kaiku.app.admin.PageCollector.Position;
import io.kaiku.app.admin.PageCollector.Size;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.LetterStates;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.app.peer.Replays;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Responds with one page of the stored events or the dead letters of a topic. Keepers have no index
 * of keys, so each request scans a bounded part of the log.
 */
final class PageEndpoint {
  private static final int DEFAULT_LIMIT = 50;
  private static final int MAX_LIMIT = 500;
  private static final int MAX_PAGE_BYTES = 4 << 20;
  private static final Size MAX_SCAN = new Size(100_000, 64 << 20);
  private static final long MAX_SCAN_NANOS = TimeUnit.SECONDS.toNanos(3);

  /** It exceeds the ten seconds after which a replay names the keepers that do not respond. */
  private static final Duration TIMEOUT = Duration.ofSeconds(15);

  /**
   * Takes the place of the publisher in the positions of an ordered topic, and sorts after any
   * PeerId.
   */
  private static final String BY_OFFSET = "offset";

  private final BlockingRequests scans = new BlockingRequests("searches");

  void serveEvents(HttpCall call, DurableTopic<Bytes> topic) {
    Predicate<String> key = filter(call, "key");
    Predicate<String> event = filter(call, "event");
    var scan =
        new Scan<Bytes, JsonFields>(
            call,
            Bytes::size,
            message -> key.test(message.key()) && event.test(LogFormat.eventIdOf(message)),
            DurableFormat::message);
    scans.serve(call, () -> scan.toJson(scan.run(topic)));
  }

  void serveDeadLetters(HttpCall call, DurableTopic<Bytes> topic) {
    Predicate<String> key = filter(call, "key");
    Predicate<String> subscription = filter(call, "subscription");
    var scan =
        new Scan<DeadLetter, Message<DeadLetter>>(
            call,
            letter -> letter.bytes().size(),
            message ->
                subscription.test(message.value().subscription())
                    && key.test(message.value().meta().key()),
            message -> message);
    scans.serve(
        call,
        () -> {
          List<JsonFields> items = new ArrayList<>();
          new LetterStates(topic)
              .forEach(
                  scan.run(topic.deadLetters()),
                  (letter, state) -> items.add(LogFormat.deadLetter(letter).put("state", state)));
          return scan.toJson(items);
        });
  }

  private static Predicate<String> filter(HttpCall call, String parameter) {
    String wanted = call.parameters().single(parameter);
    return value -> wanted.isEmpty() || wanted.equals(value);
  }

  /** One search. It converts each match at once, because a payload can retain its whole batch. */
  private static final class Scan<T, R> {
    private final ToIntFunction<T> sizeOf;
    private final Predicate<Message<T>> filter;
    private final Start start;
    private final Instant until;
    private final PageCollector<R> page;
    private final Function<Message<T>, R> toItem;
    private @Nullable String error;

    /** When the first event arrived. A slow start of the replay must not shorten the page. */
    private long startNanos;

    Scan(
        HttpCall call,
        ToIntFunction<T> sizeOf,
        Predicate<Message<T>> filter,
        Function<Message<T>, R> toItem) {
      HttpParameters given = call.parameters();
      Position after =
          given.parse("cursor", "the field next of a page", Position::parse).orElse(null);
      int limit = (int) given.number("limit", 1, MAX_LIMIT).orElse(DEFAULT_LIMIT);
      this.sizeOf = sizeOf;
      this.filter = filter;
      this.toItem = toItem;
      this.start =
          after == null
              ? DurableFormat.start(call)
              : Start.at(Instant.ofEpochMilli(after.timeMs()));
      this.until = given.parse("until", "a time", DurableFormat::parseTime).orElse(Instant.MAX);
      this.page = new PageCollector<>(after, new Size(limit, MAX_PAGE_BYTES), MAX_SCAN);
    }

    /**
     * Returns the page. If keepers or events are unavailable, the page contains what could be read.
     */
    List<R> run(EventLog<T> log) {
      try {
        var replay = log.replay(start).onUnreadable(skipped -> {});
        if (!Replays.forEachWithin(replay, TIMEOUT, this::offer)) {
          error =
              "the search was still waiting for events after "
                  + TIMEOUT.toSeconds()
                  + " s; check the status of the topic for unavailable events";
        }
      } catch (DurableException e) {
        if (page.scanned() == 0) {
          throw e;
        }
        error = e.getMessage();
      }
      return page.items();
    }

    private boolean offer(Message<T> message) {
      startNanos = page.scanned() == 0 ? System.nanoTime() : startNanos;
      Instant time = message.publishedAt().orElseThrow();
      return !time.isAfter(until)
          && page.offer(
              message.offset() > 0
                  ? new Position(time.toEpochMilli(), BY_OFFSET, message.offset())
                  : new Position(
                      time.toEpochMilli(), message.from() + message.epoch(), message.sequence()),
              sizeOf.applyAsInt(message.value()),
              filter.test(message) ? toItem.apply(message) : null,
              System.nanoTime() - startNanos > MAX_SCAN_NANOS);
    }

    JsonFields toJson(List<JsonFields> items) {
      return JsonFields.document()
          .put("items", items)
          .put("next", page.next().map(Position::toString).orElse(null))
          .put("scanned", page.scanned())
          .put("error", error);
    }
  }
}
