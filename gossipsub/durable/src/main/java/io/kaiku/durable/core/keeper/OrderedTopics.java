package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Duplicates;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.Enforcement;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Opens the ordered topics of a {@link KeeperHost}, and passes the log's records to them. Each
 * shared tick runs all topics that are in use, and a few idle ones in turn. Any method may throw a
 * {@link StoreException}.
 */
public final class OrderedTopics {

  private static final long IDLE_TICK_MS = 20_000;
  private static final int TOPICS_PER_SYNC = 256;

  /** How much each tick reads for {@link StreamIndex#countStored}. */
  private static final long COUNT_BYTES = 2 << 20;

  final KeeperHost host;
  private final GroupView group;
  private final BiFunction<String, Manifest, KeeperConfig> configs;
  private final long startedMs;

  /** The topics with records that have been neither synced nor flushed. */
  private final Set<String> written = new LinkedHashSet<>();

  /** The topics with records for which there is no space. */
  private final Set<String> full = new LinkedHashSet<>();

  /** The topics whose stores may have records with duplicates that are not counted yet. */
  private final Set<String> uncounted = new LinkedHashSet<>();

  private long countBytes = COUNT_BYTES;
  private @Nullable Refusal halt;
  private String lastIdle = "";

  public OrderedTopics(
      KeeperHost host, GroupView group, BiFunction<String, Manifest, KeeperConfig> configs) {
    this.host = host;
    this.group = group;
    this.configs = configs;

    this.startedMs = host.nowMs;
  }

  /** Returns its topics, including those of their dead letters. */
  public NavigableSet<String> names() {
    return Collections.unmodifiableNavigableSet(host.byTopic.navigableKeySet());
  }

  public boolean has(String topic) {
    return host.byTopic.containsKey(topic);
  }

  /** Opens a topic, or gives it another manifest. */
  void open(String topic, Manifest manifest) {
    group.onProgress();
    Keeper known = has(topic) ? host.keeperOf(topic) : null;
    if (known == null) {
      KeeperConfig config = configs.apply(topic, manifest);
      Keeper keeper =
          host.load(
              config.withLeaseDelayMs(Math.max(0, startedMs + config.leaseDelayMs() - host.nowMs)),
              group,
              TopicOrder.State.ORDERED);
      keeper.halt(halt);
      host.byTopic.put(topic, keeper);
      uncounted.add(topic);
      countStored();
    } else if (known.context.manifest.version() != manifest.version()) {
      if (!known.context.manifest.keepers().keySet().equals(manifest.keepers().keySet())) {
        host.begin(topic)
            .subscriptions
            .delayNewLeases(configs.apply(topic, manifest).leaseDelayMs());
      }
      known.context.manifest = manifest;
      known.replicator.restart();
    } else {
      return;
    }
    wake(topic);
    host.out.emit(new TaggedEvent(topic, new KeeperEvent.Changed()));
  }

  /** Opens a topic that has publisher order, or its dead letters; see {@link TopicOrder}. */
  public void openSealed(String topic, Manifest manifest) {
    host.addSealed(
        topic, host.load(configs.apply(topic, manifest), group, TopicOrder.State.SEALED));
  }

  void remove(String topic) {
    group.onProgress();
    written.remove(topic);
    full.remove(topic);
    uncounted.remove(topic);
    host.remove(topic);
  }

  /** Sets the ends of a topic's streams. The ends of the closed streams are made durable first. */
  void setEnds(String topic, Collection<StreamEnd> ends) {
    group.onProgress();
    host.run(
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
      host.byTopic.values().forEach(keeper -> keeper.halt(reason));
    }
  }

  public void tick() {
    countBytes = COUNT_BYTES;
    countStored();
    for (long turns = Math.ceilDiv(host.byTopic.size() * KeeperHost.TICK_MS, IDLE_TICK_MS);
        turns > 0;
        turns--) {
      lastIdle =
          Objects.requireNonNullElse(host.byTopic.higherKey(lastIdle), host.byTopic.firstKey());
      wake(lastIdle);
    }
    host.activeUntilMs.keySet().forEach(host::tick);
    host.activeUntilMs
        .entrySet()
        .removeIf(
            active ->
                active.getValue() <= host.nowMs
                    && !full.contains(active.getKey())
                    && (halt != null || !host.keeperOf(active.getKey()).replicator.isBusy()));
    written.addAll(full);
    host.unsynced.addAll(full);
    full.removeIf(topic -> recordsOf(topic).unwrittenBytes() == 0);
  }

  private void countStored() {
    for (Iterator<String> topics = uncounted.iterator(); countBytes > 0 && topics.hasNext(); ) {
      String topic = topics.next();
      long before = countBytes;
      countBytes = host.keeperOf(topic).streams.countStored(before);
      if (countBytes < before) {
        host.unsynced.add(topic);
      }
      if (countBytes > 0) {
        topics.remove();
      }
    }
  }

  private void wake(String topic) {
    host.activeUntilMs.putIfAbsent(topic, host.nowMs);
  }

  /** Returns why a stream's batches are neither admitted nor answered, or null. */
  public @Nullable Refusal refusalOfAll(StreamId stream) {
    return halt == null ? host.begin(stream.topic()).appender.denialOf(stream) : halt;
  }

  /** Returns the batches of a request, or null unless all are valid batches of a stream. */
  public @Nullable List<Batch> verify(StreamId stream, Append request) {
    return host.keeperOf(stream.topic()).appender.verify(stream, request);
  }

  /**
   * Returns why a new batch of a stream is not admitted, or null.
   *
   * @param admitted the number of its events that are on their way through the log
   */
  public @Nullable Refusal refusalOfNew(StreamId stream, long admitted, TopicTables tables) {
    Keeper keeper = host.begin(stream.topic());
    if (keeper.context.isPostbox
        && keeper.streams.all().size() >= StreamIndex.MAX_STREAMS
        && tables.lastOffset(LogStream.laneOf(stream)) == 0) {
      return Refusal.RECIPIENT_LIMIT;
    }
    return full.isEmpty() ? keeper.appender.refusalAfter(admitted, stream) : Refusal.DISK_FULL;
  }

  /**
   * Returns whether a batch would add an event to a topic that has its maximum number.
   *
   * @param admitted returns the number of the topic's events that are on their way through the log
   */
  public boolean exceedsMaxEvents(Batch batch, TopicTables tables, LongSupplier admitted) {
    String topic = batch.stream().topic();
    if (group.optionsOf(topic).trimming().maxEvents() == 0) {
      return false;
    }
    Keeper keeper = host.begin(topic);
    return keeper.limits.isFull(admitted.getAsLong() + recordsOf(topic).undurableEvents())
        && IntStream.range(0, batch.count())
            .anyMatch(
                index ->
                    !tables.knowsId(batch, index)
                        && keeper.trimmer.wouldRetain(
                            EventAttributes.decode(batch.entry(index).attributes()).subject()));
  }

  /**
   * Returns the duplicates that local publishers have added to an origin, by their numbers in it.
   */
  public Duplicates duplicatesOf(String topic, long origin) {
    return host.keeperOf(topic).streams.all().stream()
        .filter(
            stream -> LogStream.termOf(stream.id) > 0 && OriginPlace.originOf(stream.id) == origin)
        .map(stream -> stream.duplicates.own())
        .findAny()
        .orElse(Duplicates.NONE);
  }

  /** Returns the cleaner of a table, for use in this step. */
  public RowCleaner cleanerOf(String topic) {
    return host.begin(topic).cleaner;
  }

  /** Returns the log of a replicated topic, for use in this step. */
  public OriginIndex indexOf(String topic, TopicTables tables) {
    Keeper keeper = host.begin(topic);
    return new OriginIndex(keeper.context, keeper.streams, tables);
  }

  /**
   * Returns why a peer may not act for another site, or null. It must be in all access lists,
   * because its word confirms events and gives them up.
   */
  public @Nullable Refusal refusalOfSiteKeeper(String topic, PeerId peer) {
    KeeperRights rights = host.begin(topic).context.rights;
    if (halt != null) {
      return halt;
    }
    return rights.isOnAllLists(peer) ? rights.check(peer, rights.keep) : Refusal.DENIED;
  }

  /** See {@link Enforcement#formerPublishers}. */
  public List<PeerId> formerPublishersOf(String topic) {
    return host.begin(topic).lists.former();
  }

  /** Adopts the former publishers of another site, whose events this site imports. */
  public void addFormerPublishers(String topic, List<PeerId> authors) {
    if (!authors.isEmpty()) {
      host.begin(topic).lists.addFormer(authors);
    }
  }

  /** Returns why the imports of a topic must wait, or null. */
  public @Nullable Refusal refusalOfImports(String topic) {
    return full.isEmpty() ? host.begin(topic).appender.refusalForAll() : Refusal.DISK_FULL;
  }

  /** Returns whether a batch of a topic has the signature of its author. */
  public boolean isSigned(Batch batch) {
    return host.keeperOf(batch.stream().topic()).context.isSigned.test(batch.message());
  }

  /**
   * Writes consecutive records of one stream, unless their topic has since been deleted.
   *
   * @param isDurable whether a replicated log has them. Otherwise they become readable with {@link
   *     #syncWritten}.
   */
  public void write(List<KeptBatch> records, boolean isDurable) {
    StreamId stream = records.getFirst().stream();
    String topic = stream.topic();
    if (has(topic)
        && host.manifest(topic).topicId()
            == Objects.requireNonNull(LogStream.of(stream)).topicId()) {
      host.activeUntilMs.put(topic, host.nowMs + KeeperHost.ACTIVE_MS);
      written.add(topic);
      host.unsynced.add(topic);
      host.run(
          topic,
          keeper -> {
            recordsOf(topic).add(records, isDurable);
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
    return full.isEmpty()
        ? 0
        : full.stream().mapToLong(topic -> recordsOf(topic).unwrittenBytes()).sum();
  }

  /** Makes the new records durable and readable. */
  public void syncWritten() {
    sync(written);
    written.forEach(
        topic ->
            host.run(
                topic,
                keeper -> {
                  recordsOf(topic).onDurable();
                  keeper.scheduleSync();
                }));
    written.clear();
  }

  /** Starts to write the new records to the disk, without waiting for that. */
  public void flushWritten() {
    written.forEach(topic -> host.keeperOf(topic).context.store.flush());
    written.clear();
  }

  /** Makes all records and the ends of all streams durable. */
  public void syncAll() {
    syncWritten();
    host.unsynced.forEach(topic -> host.keeperOf(topic).streams.save());
    sync(host.unsynced);
    host.unsynced.clear();
  }

  private void sync(Set<String> topics) {
    List<String> all = List.copyOf(topics);
    for (int from = 0; from < all.size(); from += TOPICS_PER_SYNC) {
      host.store.sync(all.subList(from, Math.min(all.size(), from + TOPICS_PER_SYNC)));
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
            host.activeUntilMs.keySet().stream()
                .filter(topic -> host.keeperOf(topic).replicator.isLagging())
                .map(DeadLetterRecord::originOf)
                .distinct()
                .count();
  }

  /**
   * Adds to {@code names} the topics that have changed since change number {@code after}, as many
   * as fit into a pulse. Returns the number of the last change that is covered.
   */
  public long collectChanged(long after, List<String> names) {
    return host.changes.visit(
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
        host.keeperOf(topic).replicator.onNews(keeper::equals);
        wake(topic);
      }
    }
  }

  private TopicWriter recordsOf(String topic) {
    return host.keeperOf(topic).records;
  }
}
