package io.kaiku.streams.internal.jdbc;

import io.kaiku.kernel.error.Causes;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.KaikuException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes the rows of one topic in rounds. The public methods are thread-safe, and the others
 * belong to the thread of the {@link OutboxLoop}.
 *
 * <p>A round has one event of a key, or a run of them that the keepers store in one step. A run
 * needs an event of its key that has just been stored as new. Otherwise it could join a repeated
 * event to a new one, and a later retry could store the older one again but skip the newer.
 */
public final class OutboxTopic {
  /** Operators configure the logger by the name of the public class. */
  static final Logger LOG = LoggerFactory.getLogger("io.kaiku.streams.bus.OutboxRelay");

  final OutboxTable table;
  final Counters counters;

  private final RowPublisher publisher;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final LogThrottle refusalLog = new LogThrottle();
  private final List<InFlight> round = new ArrayList<>();

  /** The keys that may have runs, until the table is read again. */
  private final Set<String> freshKeys = new HashSet<>();

  private List<OutboxTable.Row> waiting = new ArrayList<>();
  private boolean active;
  private boolean unread;
  private long standbyUntilMs = Long.MIN_VALUE;
  private @Nullable Throwable failure;
  private volatile boolean stopping;

  /** A row that is being published. */
  private record InFlight(OutboxTable.Row row, CompletableFuture<Boolean> isDuplicate) {}

  /** Publishes the rows of one key without blocking. */
  @FunctionalInterface
  public interface RowPublisher {
    /**
     * Publishes one or more of the first rows, which are stored in one step.
     *
     * @return for each published row, whether it was a duplicate
     */
    List<CompletionStage<Boolean>> publish(List<OutboxTable.Row> rows);
  }

  /** Creates an outbox publisher that stands by. */
  public OutboxTopic(OutboxTable table, RowPublisher publisher, Counters counters) {
    this.table = table;
    this.publisher = publisher;
    this.counters = counters;
  }

  /** Ends the outbox publisher after its current round. */
  public void stop() {
    stopping = true;
  }

  /**
   * Returns a future that completes when the outbox publisher has ended. Completing it after {@link
   * #stop} abandons the round, whose events the next outbox publisher publishes again.
   */
  public CompletableFuture<Void> ended() {
    return ended;
  }

  boolean isFinished() {
    return stopping && (round.isEmpty() || ended.isDone());
  }

  boolean isActive() {
    return active;
  }

  boolean isPublishing() {
    return !round.isEmpty();
  }

  boolean wantsLock(long nowMs) {
    return !active && !stopping && nowMs >= standbyUntilMs;
  }

  /** Returns why the last round has failed, if it has. */
  @Nullable Throwable failure() {
    return failure;
  }

  /**
   * Takes the topic over. Refused events get another chance, as this peer may have other limits.
   */
  void activate(Connection connection) throws SQLException {
    table.clearRefusals(connection);
    active = true;
    unread = true;
  }

  /** Forgets all rows, because another outbox publisher may publish them. */
  void standBy(long untilMs) {
    active = false;
    standbyUntilMs = untilMs;
    failure = null;
    round.clear();
    waiting.clear();
  }

  /** Notes that the table may have new rows. */
  void markUnread() {
    unread = true;
  }

  /** Starts a round if one is due, and calls back when all its events have a result. */
  void startRound(Connection connection, Runnable onResults) throws SQLException {
    if (!active || stopping || isPublishing() || !unread) {
      return;
    }
    List<OutboxTable.Row> rows = waiting;
    if (rows.isEmpty()) {
      freshKeys.clear();
      rows = table.next(connection);
    }
    unread = !rows.isEmpty();
    waiting = new ArrayList<>();
    Map<Object, List<OutboxTable.Row>> runs = new LinkedHashMap<>();
    for (OutboxTable.Row row : rows) {
      runs.computeIfAbsent(row.key().isEmpty() ? row.id() : row.key(), key -> new ArrayList<>())
          .add(row);
    }
    runs.values().forEach(this::publish);
    if (isPublishing()) {
      var unused =
          CompletableFuture.allOf(
                  round.stream().map(InFlight::isDuplicate).toArray(CompletableFuture<?>[]::new))
              .whenComplete((done, cause) -> onResults.run());
    }
  }

  private void publish(List<OutboxTable.Row> run) {
    List<CompletionStage<Boolean>> results =
        publisher.publish(freshKeys.contains(run.getFirst().key()) ? run : run.subList(0, 1));
    for (int i = 0; i < results.size(); i++) {
      round.add(new InFlight(run.get(i), results.get(i).toCompletableFuture()));
    }
    waiting.addAll(run.subList(results.size(), run.size()));
  }

  /** Ends the round if all its events have a result, and returns the rows that are stored. */
  List<Long> finishRound(Connection connection, long nowMs) throws SQLException {
    if (round.isEmpty() || !round.stream().allMatch(event -> event.isDuplicate.isDone())) {
      return List.of();
    }
    List<Long> stored = new ArrayList<>();
    for (InFlight event : round) {
      Throwable cause =
          event.isDuplicate.isCompletedExceptionally() ? event.isDuplicate.exceptionNow() : null;
      if (cause == null) {
        stored.add(event.row.id());
        if (!event.isDuplicate.join()) {
          freshKeys.add(event.row.key());
        }
      } else if (cause instanceof KaikuException.PublishRefused
          || cause instanceof KaikuException.Misconfigured) {
        refuse(connection, event.row, Causes.describe(cause), nowMs);
      } else {
        failure = failure == null ? cause : failure;
      }
    }
    round.clear();
    counters.count("outbox.published", stored.size());
    return stored;
  }

  /** Sets aside an event that cannot be published, and with it the later ones of its key. */
  private void refuse(Connection connection, OutboxTable.Row row, String reason, long nowMs)
      throws SQLException {
    table.refuse(connection, row.id(), reason);
    waiting.removeIf(later -> later.key().equals(row.key()));
    counters.count("outbox.refused");
    if (refusalLog.record(1, nowMs) > 0) {
      LOG.error(
          "the outbox publisher of topic {} cannot publish the row {} of kaiku_outbox, and later"
              + " events of its key wait; see the column refusal of all rows",
          table.topic,
          row.id());
    }
  }
}
