package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Runs the {@link Keeper}s of the ordered topics in a store. The keepers have no timers of their
 * own: each shared tick runs all topics that are in use, and a few idle ones in turn. Any method
 * may throw a {@link StoreException}.
 */
public final class OrderedTopics {
  /** The interval in which {@link #tick} must be called. */
  public static final long TICK_MS = 250;

  /** How long a topic is in use after a request. It exceeds the longest wait of a read. */
  private static final long ACTIVE_MS = 12_000;

  private static final long IDLE_TICK_MS = 20_000;
  private static final int TOPICS_PER_SYNC = 256;

  final KeeperHost unordered;
  private final GroupView group;
  private final BiFunction<String, Manifest, Keeper.Config> configs;
  private final RandomGenerator random;
  private final long startedMs;
  private final NavigableMap<String, TopicOrder> keepers = new TreeMap<>();
  private final Map<String, Long> activeUntilMs = new LinkedHashMap<>();

  /** The topics with records that have been neither synced nor flushed. */
  private final Set<String> written = new LinkedHashSet<>();

  /** The topics that have changed since {@link #syncAll}. The retention clock does not count. */
  private final Set<String> unsynced = new LinkedHashSet<>();

  /** The topics with records for which there is no space. */
  private final Set<String> full = new LinkedHashSet<>();

  private final ChangeLog<String> changes = new ChangeLog<>();
  private final Outbox<DurableMessage, Keeper.Timer, KeeperEvent> effects = new Outbox<>();
  private final Outbox<Envelope, KeeperHost.Timer, KeeperHost.Event> out;
  private @Nullable Refusal halt;
  private String lastIdle = "";
  private long nowMs;

  /** Creates a host without topics, which writes its effects to {@code out}. */
  public OrderedTopics(
      KeeperHost unordered,
      GroupView group,
      BiFunction<String, Manifest, Keeper.Config> configs,
      RandomGenerator random,
      long nowMs,
      Outbox<Envelope, KeeperHost.Timer, KeeperHost.Event> out) {
    this.unordered = unordered;
    this.group = group;
    this.configs = configs;
    this.random = random;
    this.startedMs = nowMs;
    this.nowMs = nowMs;
    this.out = out;
  }

  public void beginStep(long stepMs) {
    nowMs = stepMs;
  }

  /** Returns its topics, including those of their dead letters. */
  public NavigableSet<String> names() {
    return Collections.unmodifiableNavigableSet(keepers.navigableKeySet());
  }

  public boolean has(String topic) {
    return keepers.containsKey(topic);
  }

  public Manifest manifest(String topic) {
    return keeperOf(topic).manifest();
  }

  public KeeperStatus status(String topic) {
    return keeperOf(topic).status();
  }

  /** Opens a topic, or gives it another manifest. */
  void open(String topic, Manifest manifest) {
    group.onProgress();
    Keeper known = has(topic) ? keeperOf(topic) : null;
    if (known == null) {
      Keeper.Config config = configs.apply(topic, manifest);
      var order =
          new TopicOrder(
              config.withLeaseDelayMs(Math.max(0, startedMs + config.leaseDelayMs() - nowMs)),
              unordered.store,
              unordered.pages,
              group,
              random,
              nowMs);
      order.keeper.halt(halt);
      keepers.put(topic, order);
    } else if (known.manifest().version() != manifest.version()) {
      if (!known.manifest().keepers().keySet().equals(manifest.keepers().keySet())) {
        begin(topic).subscriptions.delayNewLeases(configs.apply(topic, manifest).leaseDelayMs());
      }
      known.context.manifest = manifest;
      known.replicator.restart();
    } else {
      return;
    }
    wake(topic);
    out.emit(new KeeperHost.Event(topic, new KeeperEvent.Changed()));
  }

  void remove(String topic) {
    group.onProgress();
    keepers.remove(topic);
    activeUntilMs.remove(topic);
    written.remove(topic);
    unsynced.remove(topic);
    full.remove(topic);
    changes.remove(topic);
    out.emit(new KeeperHost.Event(topic, new KeeperEvent.Changed()));
  }

  /** Sets the ends of a topic's streams. The ends of the closed streams are made durable first. */
  void setEnds(String topic, Collection<StreamEnd> ends) {
    group.onProgress();
    run(
        topic,
        keeper -> {
          if (setEnds(keeper, ends, false)) {
            keeper.streams.save();
            keeper.context.store.sync();
          }
          var unused = setEnds(keeper, ends, true);
        });
  }

  private boolean setEnds(Keeper keeper, Collection<StreamEnd> ends, boolean isOpen) {
    boolean hasChanged = false;
    for (StreamEnd end : ends) {
      if (end.isOpen() == isOpen && keeper.streams.setEnd(end)) {
        hasChanged = true;
        keeper.replicator.restart();
        wake(keeper.context.topic);
      }
    }
    return hasChanged;
  }

  /** Refuses all requests with the given reason, or serves them again if the reason is null. */
  public void halt(@Nullable Refusal reason) {
    if (halt != reason) {
      halt = reason;
      keepers.values().forEach(order -> order.keeper.halt(reason));
    }
  }

  public void onMessage(String topic, PeerId from, DurableMessage message) {
    activeUntilMs.put(topic, nowMs + ACTIVE_MS);
    step(topic, new In.Received<>(from, message));
  }

  public void onSync(String topic) {
    step(topic, new In.Fired<>(Keeper.Timer.SYNC));
  }

  /** Passes the news of a connection to the topics that are in use. */
  public void onConnection(In<Keeper.Start, DurableMessage, Keeper.Timer> in) {
    activeUntilMs.keySet().forEach(topic -> step(topic, in));
  }

  public void tick() {
    for (long turns = Math.ceilDiv(keepers.size() * TICK_MS, IDLE_TICK_MS); turns > 0; turns--) {
      lastIdle = Objects.requireNonNullElse(keepers.higherKey(lastIdle), keepers.firstKey());
      wake(lastIdle);
    }
    activeUntilMs.keySet().forEach(topic -> step(topic, new In.Fired<>(Keeper.Timer.TICK)));
    activeUntilMs
        .entrySet()
        .removeIf(
            active ->
                active.getValue() <= nowMs
                    && !full.contains(active.getKey())
                    && (halt != null || !keeperOf(active.getKey()).replicator.isBusy()));
    written.addAll(full);
    unsynced.addAll(full);
    full.removeIf(topic -> recordsOf(topic).unwrittenBytes() == 0);
  }

  private void wake(String topic) {
    activeUntilMs.putIfAbsent(topic, nowMs);
  }

  /** Returns why a stream's batches are neither admitted nor answered, or null. */
  public @Nullable Refusal refusalOfAll(StreamId stream) {
    return halt == null ? begin(stream.topic()).appender.denialOf(stream) : halt;
  }

  /** Returns the batches of a request, or null unless all are valid batches of a stream. */
  public @Nullable List<Batch> verify(StreamId stream, Append request) {
    // The log may refuse the successor that vouches for a batch, and all readers would then stop
    // at that batch.
    return keeperOf(stream.topic()).appender.verify(stream, request, true);
  }

  /**
   * Returns why a new batch of a stream is not admitted, or null.
   *
   * @param admitted the number of its events that are on their way through the log
   */
  public @Nullable Refusal refusalOfNew(StreamId stream, long admitted, TopicTables tables) {
    Keeper keeper = begin(stream.topic());
    if (keeper.context.isPostbox
        && keeper.streams.all().size() >= StreamIndex.MAX_STREAMS
        && tables.lastOffset(LogStream.laneOf(stream)) == 0) {
      return Refusal.RECIPIENT_LIMIT;
    }
    return full.isEmpty() ? keeper.appender.refusalAfter(admitted, stream) : Refusal.DISK_FULL;
  }

  /**
   * Writes a record, unless its topic has since been deleted.
   *
   * @param isDurable whether a replicated log has it. Otherwise it becomes readable with {@link
   *     #syncWritten}.
   */
  public void write(KeptBatch record, boolean isDurable) {
    String topic = record.stream().topic();
    if (has(topic)
        && manifest(topic).topicId()
            == Objects.requireNonNull(LogStream.of(record.stream())).topicId()) {
      activeUntilMs.put(topic, nowMs + ACTIVE_MS);
      written.add(topic);
      unsynced.add(topic);
      run(
          topic,
          keeper -> {
            recordsOf(topic).add(record, isDurable);
            keeper.scheduleSync();
            if (recordsOf(topic).unwrittenBytes() > 0) {
              full.add(topic);
            }
          });
    }
  }

  /** Returns whether some records of a topic wait for space. */
  public boolean isFull(String topic) {
    return full.contains(topic);
  }

  /** Returns the size of all records that wait for space. */
  public long unwrittenBytes() {
    return full.stream().mapToLong(topic -> recordsOf(topic).unwrittenBytes()).sum();
  }

  /** Makes the new records durable and readable. */
  public void syncWritten() {
    sync(written);
    written.forEach(
        topic ->
            run(
                topic,
                keeper -> {
                  recordsOf(topic).onDurable();
                  keeper.scheduleSync();
                }));
    written.clear();
  }

  /** Starts to write the new records to the disk, without waiting for that. */
  public void flushWritten() {
    written.forEach(topic -> keeperOf(topic).context.store.flush());
    written.clear();
  }

  /** Makes all records and the ends of all streams durable. */
  public void syncAll() {
    syncWritten();
    unsynced.forEach(topic -> keeperOf(topic).streams.save());
    sync(unsynced);
    unsynced.clear();
  }

  private void sync(Set<String> topics) {
    List<String> all = List.copyOf(topics);
    for (int from = 0; from < all.size(); from += TOPICS_PER_SYNC) {
      unordered.store.sync(all.subList(from, Math.min(all.size(), from + TOPICS_PER_SYNC)));
      group.onProgress();
    }
  }

  /**
   * Returns the number of topics for which this keeper has yet to copy data from another keeper.
   */
  public int lagging() {
    return halt != null
        ? 0
        : (int)
            activeUntilMs.keySet().stream()
                .filter(topic -> keeperOf(topic).replicator.isLagging())
                .map(DeadLetterRecord::originOf)
                .distinct()
                .count();
  }

  /**
   * Adds to {@code names} the topics that have changed since change number {@code after}, as many
   * as fit into a pulse. Returns the number of the last change that is covered.
   */
  public long collectChanged(long after, List<String> names) {
    return changes.visit(
        after,
        Pulse.MAX_TOPICS,
        topic -> {
          names.add(topic);
          return 1;
        });
  }

  /** Makes the given topics poll another keeper, which has reported changes in them. */
  public void onNews(PeerId keeper, Collection<String> topics) {
    for (String topic : topics) {
      if (has(topic)) {
        keeperOf(topic).replicator.onNews(keeper::equals);
        wake(topic);
      }
    }
  }

  private void step(String topic, In<Keeper.Start, DurableMessage, Keeper.Timer> in) {
    run(topic, keeper -> keeper.handle(in, nowMs, effects));
  }

  private void run(String topic, Consumer<Keeper> action) {
    Keeper keeper = begin(topic);
    long before = keeper.context.changes.latest();
    try {
      action.accept(keeper);
    } finally {
      KeeperHost.tag(topic, effects, out, false);
      if (keeper.context.changes.latest() != before) {
        changes.touch(topic);
        unsynced.add(topic);
      }
    }
  }

  private Keeper begin(String topic) {
    Keeper keeper = keeperOf(topic);
    keeper.beginStep(nowMs, effects);
    return keeper;
  }

  private Keeper keeperOf(String topic) {
    return Objects.requireNonNull(keepers.get(topic)).keeper;
  }

  private RecordWriter recordsOf(String topic) {
    return Objects.requireNonNull(keepers.get(topic)).records;
  }
}
