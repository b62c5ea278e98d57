package io.kaiku.streams.bus;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.internal.jdbc.OutboxLoop;
import io.kaiku.streams.internal.jdbc.OutboxTable;
import io.kaiku.streams.internal.jdbc.OutboxTopic;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.Done;

/**
 * A running outbox publisher, which publishes the events of a {@link JdbcOutbox} and deletes each
 * after its acknowledgement. It waits out failures of the database and of the keepers, and stops
 * with its peer. Thread-safe.
 */
public final class OutboxRelay implements AutoCloseable {
  private final DurableTopic<Bytes> topic;
  private final OutboxTopic relay;

  OutboxRelay(OutboxTable table, DurableTopic<Bytes> topic) {
    this.topic = topic;
    this.relay = new OutboxTopic(table, this::publish, topic.runtime.tools().counters());
    var unused = topic.peer.stopped().whenComplete((done, failure) -> relay.stop());
    OutboxLoop.start(topic.peer, relay);
  }

  /**
   * Waits for the events that are being published, for up to {@code
   * kaiku.streams.shutdown-timeout}, and lets another outbox publisher take over. Idempotent.
   *
   * @return a stage that completes when the outbox publisher has stopped; it never fails
   */
  public CompletionStage<Done> stop() {
    relay.stop();
    return topic.translated(
        "stopping the outbox publisher",
        relay
            .ended()
            .completeOnTimeout(null, topic.runtime.config().closeTimeoutMs(), TimeUnit.MILLISECONDS)
            .thenApply(ended -> Done.getInstance()));
  }

  /** Calls {@link #stop}, and blocks until the outbox publisher has stopped. */
  @Override
  public void close() {
    var unused = Blocking.join(stop());
  }

  /** Publishes the rows before the first that is refused, which waits until it is the first. */
  private List<CompletionStage<Boolean>> publish(List<OutboxTable.Row> rows) {
    List<Batch.Entry> entries = new ArrayList<>();
    try {
      rows.subList(0, topic.relaysRuns() ? rows.size() : 1)
          .forEach(row -> entries.add(entryOf(row)));
    } catch (KaikuException e) {
      if (entries.isEmpty()) {
        return List.of(CompletableFuture.failedFuture(e));
      }
    }
    return topic.relay(entries).stream()
        .map(result -> result.thenApply(Stored::duplicate))
        .toList();
  }

  private Batch.Entry entryOf(OutboxTable.Row row) {
    String id = row.headers().getOrDefault(JdbcPositions.ID_HEADER, "");
    Meta meta = Meta.key(row.key()).headers(row.headers()).eventId(id);
    return topic.entryOf(
        row.payload(), row.subject().isEmpty() ? meta : meta.subject(row.subject()), Map.of());
  }
}
