package io.kaiku.durable.core.log;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoreLimits;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/** The directory of one topic. It checks arguments, and stops the store if an operation fails. */
final class TopicLog implements TopicStore {
  private final Volume volume;
  private final String name;
  private final BatchLog batches;
  private final StateLog state;
  private boolean deleted;

  TopicLog(Volume volume, String name, String directory) throws IOException {
    this.volume = volume;
    this.name = name;
    // A killed process may have left names that are visible but not durable.
    volume.disk.syncDirectory(directory);
    List<String> listing = volume.disk.list(directory);
    this.state = new StateLog(volume, directory, listing);
    this.batches = new BatchLog(volume, name, directory, listing);
  }

  @Override
  public void append(StoredBatch batch) {
    var unused = appendSome(List.of(batch));
  }

  @Override
  public int appendSome(List<StoredBatch> run) {
    StreamId stream = run.getFirst().stream();
    Ranges held = held(stream);
    long last = 0;
    for (StoredBatch batch : run) {
      StoreLimits.checkBatch(batch, name, held);
      if (!batch.stream().equals(stream) || batch.first() <= last) {
        throw new IllegalArgumentException("the batches do not ascend within " + stream);
      }
      last = batch.last();
    }
    return volume().call(() -> batches.append(run));
  }

  @Override
  public void sync() {
    List<String> files = new ArrayList<>();
    takeUnsynced(files);
    volume().sync(files);
  }

  @Override
  public void syncState() {
    List<String> files = new ArrayList<>();
    state.takeUnsynced(files);
    volume().sync(files);
  }

  @Override
  public void startStateSync() {
    volume().run(state::startSync);
  }

  @Override
  public boolean isSyncingState() {
    return volume().call(state::isSyncing);
  }

  @Override
  public void flush() {
    volume().run(batches::flush);
  }

  @Override
  public List<StreamId> streams() {
    return volume().call(() -> batches.catalog().streams());
  }

  @Override
  public Ranges held(StreamId stream) {
    volume().check();
    return batches.catalog().held(stream);
  }

  @Override
  public @Nullable StoredBatch read(StreamId stream, long number) {
    return volume().call(() -> Optional.ofNullable(batches.read(stream, number))).orElse(null);
  }

  @Override
  public long timeOf(StreamId stream, long number) {
    return volume().call(() -> batches.timeOf(stream, number));
  }

  @Override
  public long newestTimeOf(StreamId stream) {
    volume().check();
    return batches.catalog().newestMs(stream);
  }

  @Override
  public boolean scrub(long bytes) {
    return volume().call(() -> batches.scrub(bytes));
  }

  @Override
  public List<StreamId> takeDamaged() {
    return volume().call(batches::takeDamaged);
  }

  @Override
  public SortedMap<StreamId, Long> expiring(long horizonMs) {
    return volume().call(() -> batches.expiring(horizonMs));
  }

  @Override
  public void dropBefore(long horizonMs) {
    volume().run(() -> batches.dropBefore(horizonMs));
  }

  @Override
  public void drop(Map<StreamId, Ranges> events) {
    volume().run(() -> batches.drop(events));
  }

  @Override
  public long horizonToFree(long bytes) {
    return volume().call(() -> batches.horizonToFree(bytes));
  }

  @Override
  public void limitDeletionUnit(long bytes) {
    batches.limitSegments(bytes);
  }

  @Override
  public long bytes() {
    return volume().call(batches::bytes);
  }

  @Override
  public Optional<String> damagedState() {
    volume().check();
    return state.damagedFile();
  }

  @Override
  public long stateBytes() {
    volume().check();
    return state.values().bytes();
  }

  @Override
  public SortedMap<Bytes, Bytes> state() {
    return volume().call(() -> state.values().snapshot());
  }

  @Override
  public void put(Bytes key, @Nullable Bytes value) {
    volume().check();
    state.values().check(key, value, name);
    volume().run(() -> state.put(key, value));
  }

  /** Seals the last segment, so that the next opening need not recover it. */
  void seal() {
    volume().run(batches::seal);
  }

  /** Adds the files with unsynced writes to a list. The caller syncs them or stops the store. */
  void takeUnsynced(List<String> files) {
    batches.takeUnsynced(files);
    state.takeUnsynced(files);
  }

  void markDeleted() {
    deleted = true;
    batches.release();
  }

  /** A deleted topic must not reach the disk, where a new topic may have its directory. */
  private Volume volume() {
    if (deleted) {
      throw new IllegalStateException("topic " + name + " has been deleted");
    }
    return volume;
  }
}
