package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.DueTime;
import io.kaiku.durable.core.rpc.DurableMessage.FoundRow;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.spi.TableScan;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.Done;
import org.jspecify.annotations.Nullable;

/**
 * Work that is due later, stored in a {@link Table}. It is obtained from {@link EventBus#timers}.
 *
 * <pre>{@code
 * bus.catalogue().declare(TopicDefinition.table("unpaid")).toCompletableFuture().join();
 * Timers<Order> unpaid = bus.timers("unpaid", Codec.json(Order.class));
 * unpaid.onDue(timer -> cancelOrder(timer.value()));
 * unpaid.schedule(order.id(), Duration.ofMinutes(15), order);
 * }</pre>
 *
 * <p>A timer fires at least once, in one of the processes that have a handler, and never early by
 * the clocks of a majority of the keepers. A cancellation or a replacement that was acknowledged
 * before the due time holds. IDs and values have the limits of a table's keys and values.
 *
 * <p>This class is thread-safe. Its writes block and fail like those of a table.
 *
 * @param <T> the value type
 */
public final class Timers<T> {
  private static final Duration MAX_DELAY = Duration.ofDays(36_500);
  private static final Duration MIN_PERIOD = Duration.ofMillis(100);
  private static final Instant LATEST = Instant.parse("9999-12-31T23:59:59Z");

  final Table<T> table;

  /** The same table. A periodic timer keeps the bytes of its value, which a codec could change. */
  final Table<Bytes> raw;

  final Peer peer;
  private final Codec<T> codec;

  /** Handles the timers that are due. */
  @FunctionalInterface
  public interface Handler<T> {
    /**
     * Runs on a virtual thread, for up to 128 timers at a time, and for one of each ID. The timer
     * is then deleted, or moved if it is periodic, unless it has been scheduled again. If this
     * throws, it runs again after a pause that grows from a second to five minutes.
     */
    void handle(Scheduled<T> timer) throws Exception;
  }

  Timers(Table<T> table, Table<Bytes> raw, Codec<T> codec, Peer peer) {
    this.codec = codec;
    this.table = table;
    this.raw = raw;
    this.peer = peer;
  }

  /** Returns the name of the table. */
  public String name() {
    return table.name();
  }

  /** Sets or replaces a timer. The delay begins when the keepers store it, and may be negative. */
  public CompletionStage<Done> schedule(String id, Duration delay, T value) {
    require(delay.compareTo(MAX_DELAY) <= 0, "delay", delay, "at most 100 years");
    return put(id, after(delay.isNegative() ? Duration.ZERO : delay, 0), value);
  }

  /** Sets or replaces a timer that is due at a time. If that has passed, it fires at once. */
  public CompletionStage<Done> schedule(String id, Instant dueAt, T value) {
    require(!dueAt.isAfter(LATEST), "time", dueAt, "one before the year 10000");
    long atMs = dueAt.isBefore(Instant.EPOCH) ? 0 : dueAt.plusNanos(999_999).toEpochMilli();
    return put(id, new DueTime(atMs, 0).toString(), value);
  }

  /**
   * Makes a timer fire once in each period, first after one period. A timer that already has this
   * period keeps its next time, so every replica can call this at each start. After an outage it
   * fires once, and not for each period that has passed.
   *
   * @param period at least 100 ms
   */
  public CompletionStage<Done> repeat(String id, Duration period, T value) {
    return repeat(id, null, period, value);
  }

  /**
   * Like {@link #repeat(String, Duration, Object)}, but it fires at a time and at each whole number
   * of periods after it, such as daily at 02:00 UTC. Times that have passed are left out.
   */
  public CompletionStage<Done> repeat(
      String id, @Nullable Instant first, Duration period, T value) {
    require(
        period.compareTo(MIN_PERIOD) >= 0 && period.compareTo(MAX_DELAY) <= 0,
        "period",
        period,
        "100 ms to 100 years");
    require(
        first == null || (!first.isAfter(LATEST) && !first.isBefore(Instant.EPOCH)),
        "time",
        first,
        "one of the years 1970 to 9999");
    Objects.requireNonNull(value, "value");
    return read(id)
        .thenCompose(
            found -> {
              TableRow row = found.row();
              String due =
                  nextOf(
                      row == null ? null : DueTime.of(row, row.attributes()),
                      first,
                      period,
                      found.table().clockMs());
              Table<T> writer = table.withHeaders(Map.of(DueTime.HEADER, due));
              if (row != null
                  && due.equals(String.valueOf(DueTime.of(row, row.attributes())))
                  && codec.encode(value).equals(row.value())) {
                return CompletableFuture.completedFuture(Done.getInstance());
              }
              // Without a condition, a timer that has just fired would get its old time back.
              return (row == null
                      ? writer.putIfAbsent(id, value)
                      : writer.replace(id, new Version(row.version()), value))
                  .thenCompose(
                      written ->
                          written.isPresent()
                              ? CompletableFuture.completedFuture(Done.getInstance())
                              : repeat(id, first, period, value));
            });
  }

  private String nextOf(
      @Nullable DueTime known, @Nullable Instant first, Duration period, long clockMs) {
    long periodMs = period.toMillis();
    if (known != null
        && known.periodMs() == periodMs
        && (first == null
            || (known.atMs() >= first.toEpochMilli()
                && (known.atMs() - first.toEpochMilli()) % periodMs == 0))) {
      return known.toString();
    }
    if (first == null) {
      return after(period, periodMs);
    }
    var start = new DueTime(first.toEpochMilli(), periodMs);
    long nowMs = clockMs + peer.runtime().durable().timerAdvanceMs();
    return String.valueOf(start.atMs() >= nowMs ? start : start.nextAfter(nowMs));
  }

  private String after(Duration delay, long periodMs) {
    return DueTime.after(
        delay.plusNanos(999_999).toMillis() + peer.runtime().durable().timerAdvanceMs(), periodMs);
  }

  private CompletionStage<Done> put(String id, String due, T value) {
    return table
        .withHeaders(Map.of(DueTime.HEADER, due))
        .set(id, Objects.requireNonNull(value, "value"));
  }

  /** Deletes a timer, if there is one. A handler that has already started goes on. */
  public CompletionStage<Done> cancel(String id) {
    return table.set(id, null);
  }

  /** Reads a timer that has not fired yet, or whose handler has not succeeded. */
  public CompletionStage<Optional<Scheduled<T>>> get(String id) {
    return read(id)
        .thenApply(found -> Optional.ofNullable(found.row()).map(row -> timerOf(row, 0)));
  }

  private CompletionStage<FoundRow> read(String id) {
    return ApiFutures.translated(
        peer.runtime().durableModule().tables().get(name(), table.metaOf(id).key(), true),
        cause -> table.failureOf("reading a timer", cause));
  }

  @Nullable Scheduled<T> timerOf(TableRow row, int attempt) {
    DueTime due = DueTime.of(row, row.attributes());
    return due == null ? null : new Scheduled<>(table.rowOf(row), due, attempt);
  }

  /** Returns the timers that are due first, in that order. Each call receives the whole table. */
  public CompletionStage<List<Scheduled<T>>> next(int limit) {
    return table.scan(
        new TableScan.Selection<Scheduled<T>>() {
          @Override
          public @Nullable Scheduled<T> select(TableRow write, String key) {
            return timerOf(write, 0);
          }

          @Override
          public long sizeOf(Scheduled<T> kept) {
            return kept.row().heapBytes();
          }

          @Override
          public String positionOf(String key, Scheduled<T> kept) {
            return HexFormat.of().toHexDigits(kept.dueAt().toEpochMilli()) + key;
          }
        },
        "",
        limit);
  }

  /**
   * Handles a share of the timers in this process. All processes with a handler divide the IDs
   * among them, wherever they are. The keepers that take the table's writes decide that.
   */
  public Owner onDue(Handler<T> handler) {
    return new TimerRunner<>(this, Objects.requireNonNull(handler, "handler")).start();
  }

  private static void require(
      boolean condition, String what, @Nullable Object value, String expected) {
    if (!condition) {
      throw new KaikuException.Misconfigured(
          what, "the " + what + " of a timer cannot be " + value, "use " + expected);
    }
  }
}
