package io.kaiku.durable.postgres;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoreLimits;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * One topic in PostgreSQL. Writes are buffered until a sync, or until the buffer is full, and then
 * committed together. No transaction stays open between calls.
 */
final class PostgresTopic implements TopicStore {
  private final StoreSession session;
  private final WriteBuffer buffer;
  private final Upkeep upkeep;
  private final String name;
  private final StreamSummaries streams;
  private final BatchTable batches;
  private final StateTable state;
  private final TreeSet<StreamId> damaged = new TreeSet<>();
  private boolean deleted;

  // The scrubber goes from the last event of a stream to its first, so appends cannot prolong it.
  private @Nullable StreamId scrubbing;
  private long scrubUpTo;

  /** Loads the topic in the current transaction. */
  PostgresTopic(StoreSession session, WriteBuffer buffer, Upkeep upkeep, String name, int topic)
      throws SQLException {
    this.session = session;
    this.buffer = buffer;
    this.upkeep = upkeep;
    this.name = name;
    this.streams = new StreamSummaries(session, name, topic);
    this.batches = new BatchTable(session, name, topic, streams);
    this.state = new StateTable(session, topic);
  }

  @Override
  public void append(StoredBatch batch) {
    StoreLimits.checkBatch(batch, name, held(batch.stream()));
    batches.append(batch.joined());
    buffer.add(this, batch.size());
  }

  @Override
  public void put(Bytes key, @Nullable Bytes value) {
    check();
    state.values().check(key, value, name);
    state.put(key, value);
    buffer.add(this, key.size() + (value == null ? 0 : value.size()));
  }

  @Override
  public void sync() {
    check();
    buffer.commit(List.of(this));
  }

  @Override
  public void syncState() {
    check();
    if (state.hasWrites()) {
      session.transaction(state::write);
    }
  }

  boolean hasWrites() {
    return batches.hasWrites() || state.hasWrites();
  }

  /** Adds the buffered writes to the current transaction. */
  void write() {
    batches.write();
    state.write();
    streams.write();
  }

  /** Commits the buffered writes, and then a change that sees them. */
  private void commit(StoreSession.Action change) {
    sync();
    session.transaction(
        () -> {
          change.run();
          streams.write();
        });
  }

  @Override
  public List<StreamId> streams() {
    check();
    return List.copyOf(streams.ids());
  }

  @Override
  public Ranges held(StreamId stream) {
    check();
    return streams.get(stream).held();
  }

  @Override
  public @Nullable StoredBatch read(StreamId stream, long number) {
    if (!held(stream).contains(number)) {
      return null;
    }
    StoredBatch batch = readOnce(stream, number);
    if (batch == null) {
      // One bad read may be transient, and must not cost a batch that is intact.
      batch = readOnce(stream, number);
    }
    if (batch == null) {
      commit(() -> batches.forget(stream, number));
      damaged.add(stream);
    }
    return batch;
  }

  private @Nullable StoredBatch readOnce(StreamId stream, long number) {
    return session.call(() -> Optional.ofNullable(batches.read(stream, number))).orElse(null);
  }

  @Override
  public long timeOf(StreamId stream, long number) {
    if (!held(stream).contains(number)) {
      return -1;
    }
    long timeMs = session.call(() -> batches.timeOf(stream, number));
    if (timeMs >= 0) {
      return timeMs;
    }
    StoredBatch batch = read(stream, number);
    return batch == null ? -1 : batch.timeMs();
  }

  @Override
  public long newestTimeOf(StreamId stream) {
    check();
    return streams.get(stream).newestMs();
  }

  @Override
  public boolean scrub(long bytes) {
    check();
    long verified = 0;
    while (true) {
      StreamId stream = scrubbing;
      long number = stream == null ? 0 : held(stream).intersect(Ranges.of(1, scrubUpTo)).highest();
      if (stream == null || number == 0) {
        var ahead = stream == null ? streams.ids() : streams.ids().tailSet(stream, false);
        scrubbing = ahead.isEmpty() ? null : ahead.first();
        if (scrubbing == null) {
          return true;
        }
        scrubUpTo = held(scrubbing).highest();
      } else if (verified > 0 && verified >= bytes) {
        return false;
      } else {
        StoredBatch batch = read(stream, number);
        scrubUpTo = (batch == null ? number : batch.first()) - 1;
        verified += StreamSummaries.ROW_BYTES + (batch == null ? 0 : batch.size());
      }
    }
  }

  @Override
  public List<StreamId> takeDamaged() {
    check();
    List<StreamId> taken = List.copyOf(damaged);
    damaged.clear();
    return taken;
  }

  @Override
  public SortedMap<StreamId, Long> expiring(long horizonMs) {
    if (!mayExpire(horizonMs)) {
      return Collections.emptySortedMap();
    }
    sync();
    return session.call(() -> batches.expiring(horizonMs));
  }

  @Override
  public void dropBefore(long horizonMs) {
    if (mayExpire(horizonMs)) {
      commit(() -> batches.dropBefore(horizonMs));
    }
    batches.resetStep();
    upkeep.runIfDue();
  }

  @Override
  public void drop(Map<StreamId, Ranges> events) {
    sync();
    commit(() -> batches.drop(events));
  }

  private boolean mayExpire(long horizonMs) {
    check();
    return session.call(batches::oldestMs) < horizonMs;
  }

  @Override
  public long horizonToFree(long bytes) {
    sync();
    return session.call(() -> batches.horizonToFree(bytes));
  }

  @Override
  public long bytes() {
    check();
    return streams.bytes();
  }

  @Override
  public Optional<String> damagedState() {
    check();
    return state.wasDamaged() ? Optional.of("kaiku_state") : Optional.empty();
  }

  @Override
  public long stateBytes() {
    check();
    return state.values().bytes();
  }

  @Override
  public SortedMap<Bytes, Bytes> state() {
    check();
    return state.values().snapshot();
  }

  void markDeleted() {
    deleted = true;
    buffer.release(this);
  }

  private void check() {
    if (deleted) {
      throw new IllegalStateException("topic " + name + " has been deleted");
    }
    session.check();
  }
}
