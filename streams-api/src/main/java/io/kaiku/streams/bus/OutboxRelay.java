package io.kaiku.streams.bus;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.internal.jdbc.OutboxTable;
import io.kaiku.streams.internal.jdbc.RelaySession;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;
import org.apache.pekko.Done;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A running relay, which publishes the events of a {@link JdbcOutbox} and deletes each after its
 * acknowledgement. It waits out failures of the database and of the keepers, and stops with its
 * peer. Thread-safe.
 */
public final class OutboxRelay implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(OutboxRelay.class);

  /** It exceeds the 30 s that a publish can take. */
  private static final int SESSION_TIMEOUT_MS = 60_000;

  /** It is long enough for another relay to take over. */
  private static final long RETRY_MS = 2_000;

  private final DataSource source;
  private final OutboxTable table;
  private final DurableTopic<Bytes> topic;
  private final Counters counters;
  private final Thread thread = Thread.ofVirtual().name("kaiku-outbox").unstarted(this::run);
  private final CountDownLatch stopping = new CountDownLatch(1);
  private final CompletableFuture<Done> ended = new CompletableFuture<>();
  private final LogThrottle failureLog = new LogThrottle();
  private final LogThrottle refusalLog = new LogThrottle();

  OutboxRelay(DataSource source, OutboxTable table, DurableTopic<Bytes> topic) {
    this.source = source;
    this.table = table;
    this.topic = topic;
    this.counters = topic.runtime.tools().counters();
    var unused = topic.peer.stopped().whenComplete((done, failure) -> stopping.countDown());
    thread.start();
  }

  /**
   * Waits for the events that are being published, for up to {@code
   * kaiku.streams.shutdown-timeout}, and lets another relay take over. Idempotent.
   *
   * @return a stage that completes when the relay has stopped; it never fails
   */
  public CompletionStage<Done> stop() {
    stopping.countDown();
    return topic.translated(
        "stopping the outbox relay",
        ended
            .copy()
            .completeOnTimeout(
                Done.getInstance(), topic.runtime.config().closeTimeoutMs(), TimeUnit.MILLISECONDS)
            .whenComplete((done, failure) -> thread.interrupt()));
  }

  /** Calls {@link #stop}, and blocks until the relay has stopped. */
  @Override
  public void close() {
    var unused = Blocking.join(stop());
  }

  private void run() {
    try {
      do {
        relay();
      } while (!stopping.await(RETRY_MS, TimeUnit.MILLISECONDS));
    } catch (InterruptedException e) {
      // The stop has timed out. The next relay publishes the unacknowledged events again.
    } finally {
      ended.complete(Done.getInstance());
    }
  }

  /** Works until it is stopped or fails. The next relay may be able to reach the keepers. */
  private void relay() throws InterruptedException {
    try (var session = new RelaySession(source, table, stopping)) {
      session.activate(SESSION_TIMEOUT_MS);
      List<OutboxTable.Row> rows = List.of();
      while (stopping.getCount() > 0) {
        rows = rows.isEmpty() ? session.awaitEvents() : publishFirstOfEachKey(rows, session);
      }
    } catch (SQLException | ExecutionException | RuntimeException | Error e) {
      counters.count("outbox.failed");
      long count = failureLog.record(1, topic.runtime.tools().clock().nowMs());
      if (count > 0) {
        LOG.warn(
            "the outbox relay of topic {} has failed {} times since the last warning, and retries",
            topic.name(),
            count,
            e);
      }
    }
  }

  /**
   * Returns the events that are left. A key has only one event in flight, because a publish can
   * fail while a later one succeeds.
   */
  private List<OutboxTable.Row> publishFirstOfEachKey(
      List<OutboxTable.Row> rows, RelaySession session)
      throws SQLException, ExecutionException, InterruptedException {
    record InFlight(OutboxTable.Row row, CompletableFuture<Stored> result) {}
    List<InFlight> sent = new ArrayList<>();
    List<OutboxTable.Row> left = new ArrayList<>();
    Set<String> keys = new HashSet<>();
    for (OutboxTable.Row row : rows) {
      if (row.key().isEmpty() || keys.add(row.key())) {
        sent.add(new InFlight(row, publish(row)));
      } else {
        left.add(row);
      }
    }
    List<Long> stored = new ArrayList<>();
    ExecutionException failure = null;
    for (InFlight event : sent) {
      try {
        event.result.get();
        stored.add(event.row.id());
      } catch (ExecutionException e) {
        Throwable cause = Objects.requireNonNull(e.getCause());
        if (cause instanceof KaikuException.PublishRefused
            || cause instanceof KaikuException.Misconfigured) {
          refuse(event.row, String.valueOf(cause.getMessage()), session);
          left.removeIf(row -> row.key().equals(event.row.key()));
        } else {
          failure = e;
        }
      }
    }
    session.delete(stored);
    counters.count("outbox.published", stored.size());
    if (failure != null) {
      throw failure;
    }
    return left;
  }

  private CompletableFuture<Stored> publish(OutboxTable.Row row) {
    try {
      Meta meta = Meta.key(row.key()).headers(row.headers());
      return topic
          .publishInTurn(
              row.payload(), row.subject().isEmpty() ? meta : meta.subject(row.subject()))
          .toCompletableFuture();
    } catch (KaikuException.Misconfigured e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private void refuse(OutboxTable.Row row, String reason, RelaySession session)
      throws SQLException {
    session.refuse(row.id(), reason);
    counters.count("outbox.refused");
    if (refusalLog.record(1, topic.runtime.tools().clock().nowMs()) > 0) {
      LOG.error(
          "the outbox relay of topic {} cannot publish the row {} of kaiku_outbox, and later events"
              + " of its key wait; see the column refusal of all rows",
          topic.name(),
          row.id());
    }
  }
}
