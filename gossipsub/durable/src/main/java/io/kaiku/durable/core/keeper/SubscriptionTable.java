package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Claim;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The named subscriptions of a topic, with their progress and leases.
 *
 * <p>The greater generation wins, and within one generation the higher offset. Keepers therefore
 * converge in any order, and a stale one causes repeats but no loss.
 */
final class SubscriptionTable {

  /** The number of subscriptions at which managers cannot create more. */
  private static final int MAX_SUBSCRIPTIONS = 1_024;

  /**
   * The same for all names. A deleted one is remembered for good, or a stale keeper could bring it
   * back. Replication can double this.
   */
  private static final int MAX_NAMES = 16_384;

  /**
   * The most by which a manager can raise the number of changes, so that it cannot use up their
   * range.
   */
  private static final long MAX_CHANGES_STEP = 1 << 20;

  /** The most bytes of offsets in a {@link Grant}. Those that are left out cause repeats. */
  private static final int MAX_GRANT_BYTES = 2 << 20;

  /**
   * The size of the state, with a position of each subscription in each stream, at which managers
   * cannot create more subscriptions.
   */
  private static final long MAX_RESERVED_BYTES = 56 << 20;

  /** The size of the state at which members cannot add streams to their position. */
  private static final long MAX_STATE_BYTES = 64 << 20;

  /**
   * The size at which no position or reset is stored. The store has room beyond it for leases,
   * expiry and deletions.
   */
  private static final long MAX_OVERFLOW_BYTES = 72 << 20;

  /** The typical size of one stream of a position in the state, without two copies of the name. */
  private static final int OFFSET_BYTES = 280;

  private final KeeperContext context;
  private final StreamIndex streams;
  private final Map<String, Entry> entries = new TreeMap<>();
  private final long votesFromMs;

  private static final class Entry {
    final LeaseTable leases = new LeaseTable();
    final RoleComparison roles = new RoleComparison();
    final NavigableMap<StreamId, BucketOffsets> offsets = new TreeMap<>();

    /**
     * The streams with offsets that the index did not know at the last {@link
     * SubscriptionTable#forgetOld}.
     */
    Set<StreamId> unknown = new HashSet<>();

    Definition definition;
    long usedMs;

    Entry(Definition definition) {
      this.definition = definition;
      this.usedMs = definition.generation().createdMs();
    }

    /** Returns the number up to which all buckets have handled a stream. */
    long done(StreamId stream) {
      return Math.max(
          offsets.getOrDefault(stream, BucketOffsets.NONE).lowest(-1),
          definition.start().getOrDefault(stream, 0L));
    }

    Progress progressWith(Map<StreamId, BucketOffsets> some) {
      return new Progress(definition.name(), definition.generation(), usedMs, some);
    }
  }

  SubscriptionTable(
      KeeperContext context, StreamIndex streams, SavedState saved, long leaseDelayMs) {
    this.context = context;
    this.streams = streams;
    this.votesFromMs = context.nowMs + leaseDelayMs;
    for (Definition definition : saved.definitions) {
      entries.put(definition.name(), new Entry(definition));
      context.changes.touch(new KeeperContext.DefinitionChange(definition.name()));
    }
    for (Progress progress : saved.progress) {
      Entry entry = currentEntryFor(progress);
      if (entry == null) {
        // A crash has kept only a part of a reset.
        SavedState.removeProgress(
            context.store,
            progress.name(),
            progress.offsets().keySet().stream().findFirst().orElse(null));
      } else {
        entry.usedMs = Math.max(entry.usedMs, progress.usedMs());
        entry.offsets.putAll(progress.offsets());
        touchProgress(progress.name(), null);
        progress.offsets().keySet().forEach(stream -> touchProgress(progress.name(), stream));
      }
    }
    entries.forEach(
        (name, entry) -> {
          Bytes leases = saved.leases.get(name);
          if (leases != null) {
            entry.leases.restore(leases, context.nowMs);
          }
        });
  }

  @Nullable Definition definitionOf(String name) {
    Entry entry = entries.get(name);
    return entry == null ? null : entry.definition;
  }

  /** Returns why a manager cannot store a generation, or null. */
  @Nullable Refusal refusalOf(Definition definition) {
    Definition known = definitionOf(definition.name());
    if (definition.generation().changes()
        > (known == null ? 0 : known.generation().changes()) + MAX_CHANGES_STEP) {
      return Refusal.TOO_MANY;
    }
    if (known == null && entries.size() >= MAX_NAMES) {
      return Refusal.NAME_LIMIT;
    }
    if (definition.deleted()) {
      return null;
    }
    if (known != null && !known.deleted()) {
      return context.store.stateBytes() >= MAX_OVERFLOW_BYTES ? Refusal.STATE_LIMIT : null;
    }
    if (live().count() >= MAX_SUBSCRIPTIONS) {
      return Refusal.SUBSCRIPTION_LIMIT;
    }
    return reservedBytes() >= MAX_RESERVED_BYTES ? Refusal.RESERVED_STATE_LIMIT : null;
  }

  private Stream<Entry> live() {
    return entries.values().stream().filter(entry -> !entry.definition.deleted());
  }

  /**
   * Estimates the size of the state once all subscriptions have caught up. A postbox needs no
   * reservation, because each of its streams has one reader.
   */
  private long reservedBytes() {
    return context.store.stateBytes()
        + (context.isPostbox ? 0 : live().mapToLong(this::uncommittedBytes).sum());
  }

  private long uncommittedBytes(Entry entry) {
    int passed = entry.offsets.size() + entry.definition.start().size();
    return Math.max(0, streams.all().size() - passed)
        * (OFFSET_BYTES + 2L * entry.definition.name().length());
  }

  List<Limit.Usage> usage() {
    return List.of(
        new Limit.Usage(Limit.STATE, context.store.stateBytes(), MAX_STATE_BYTES),
        new Limit.Usage(Limit.RESERVED_STATE, reservedBytes(), MAX_RESERVED_BYTES),
        new Limit.Usage(Limit.SUBSCRIPTIONS, live().count(), MAX_SUBSCRIPTIONS),
        new Limit.Usage(Limit.SUBSCRIPTION_NAMES, entries.size(), MAX_NAMES),
        live()
            .map(this::consumersOf)
            .max(Comparator.comparingLong(Limit.Usage::used))
            .orElse(new Limit.Usage(Limit.CONSUMERS, 0, Leases.MAX_MEMBERS)));
  }

  private Limit.Usage consumersOf(Entry entry) {
    return new Limit.Usage(
        Limit.CONSUMERS,
        entry.leases.countMembers(context.nowMs),
        Leases.MAX_MEMBERS,
        entry.definition.name());
  }

  /**
   * Returns a test for the streams in a position. Anybody may have a mailbox, so those must exist.
   */
  Predicate<StreamId> mayHaveOffset(String name) {
    return context.readBy(name).and(stream -> !context.isPostbox || streams.get(stream) != null);
  }

  /** Stores a generation, unless a greater one is known. */
  void define(Definition definition) {
    String name = definition.name();
    Entry entry = entries.get(name);
    if (entry == null
        ? entries.size() >= 2 * MAX_NAMES
        : !definition.generation().replaces(entry.definition.generation())) {
      return;
    }
    SavedState.putDefinition(context.store, definition);
    if (entry == null) {
      entries.put(name, new Entry(definition));
    } else {
      clearProgress(entry);
      entry.definition = definition;
      entry.usedMs = definition.generation().createdMs();
    }
    context.changes.touch(new KeeperContext.DefinitionChange(name));
  }

  private void clearProgress(Entry entry) {
    List.copyOf(entry.offsets.keySet()).forEach(stream -> removeProgress(entry, stream));
    removeProgress(entry, null);
  }

  private void removeProgress(Entry entry, @Nullable StreamId stream) {
    SavedState.removeProgress(context.store, entry.definition.name(), stream);
    context.changes.remove(new KeeperContext.ProgressChange(entry.definition.name(), stream));
    if (stream != null) {
      entry.offsets.remove(stream);
    }
  }

  /** Merges the progress of another keeper. What does not fit can only cause repeats. */
  void merge(Progress progress) {
    var unused = merge(progress, MAX_OVERFLOW_BYTES);
  }

  /**
   * Merges progress, unless it belongs to another generation. Returns false if some did not fit.
   *
   * @param maxBytes the size of the state at which no stream is added to the position
   */
  private boolean merge(Progress progress, long maxBytes) {
    Entry entry = currentEntryFor(progress);
    if (entry == null) {
      return true;
    }
    if (progress.usedMs() > entry.usedMs && isPlausible(progress.usedMs())) {
      setUsed(entry, progress.usedMs());
    }
    boolean isComplete = true;
    for (var offsets : progress.offsets().entrySet()) {
      StreamId stream = offsets.getKey();
      BucketOffsets before = entry.offsets.getOrDefault(stream, BucketOffsets.NONE);
      BucketOffsets merged = before.max(offsets.getValue());
      if (merged.equals(before)) {
        continue;
      }
      long bytes = context.store.stateBytes();
      boolean fits =
          entry.offsets.containsKey(stream)
              ? bytes < MAX_OVERFLOW_BYTES
              : bytes < maxBytes && entry.offsets.size() < DurableMessage.MAX_STREAMS;
      if (fits) {
        SavedState.putProgress(
            context.store, entry.progressWith(Collections.singletonMap(stream, merged)));
        entry.offsets.put(stream, merged);
        touchProgress(progress.name(), stream);
      }
      isComplete &= fits;
    }
    return isComplete;
  }

  /** The time of use is one retention after a horizon, which cannot lie in the future. */
  private boolean isPlausible(long usedMs) {
    return !context.isFuture(usedMs - context.manifest.retention().maxAgeMs());
  }

  private void setUsed(Entry entry, long usedMs) {
    entry.usedMs = usedMs;
    SavedState.putProgress(context.store, entry.progressWith(Collections.emptyMap()));
    touchProgress(entry.definition.name(), null);
  }

  /**
   * Moves the times of use with the clock, so that a subscription that has read within the
   * retention still counts as one.
   */
  void onClockStepped() {
    long earliestMs = Math.max(0, context.clockMs - context.manifest.retention().maxAgeMs());
    for (Entry entry : entries.values()) {
      boolean isOvertaken = entry.usedMs >= context.horizonMs && entry.usedMs < earliestMs;
      if (!entry.definition.deleted()
          && (isOvertaken
              || (!isPlausible(entry.usedMs) && !context.isFuture(context.horizonMs)))) {
        setUsed(entry, earliestMs);
      }
    }
  }

  private @Nullable Entry currentEntryFor(Progress progress) {
    Entry entry = entries.get(progress.name());
    return entry != null
            && entry.definition.generation().equals(progress.generation())
            && !entry.definition.deleted()
        ? entry
        : null;
  }

  private void touchProgress(String name, @Nullable StreamId stream) {
    context.changes.touch(new KeeperContext.ProgressChange(name, stream));
  }

  /**
   * Adds the current value of a change to the progress that a page collects, and returns its size.
   */
  int addProgress(String name, @Nullable StreamId stream, Map<String, Progress> page) {
    Entry entry = Objects.requireNonNull(entries.get(name));
    int bytes = page.containsKey(name) ? 0 : 2 * DurableMessage.MAX_TEXT_BYTES;
    Progress progress =
        page.computeIfAbsent(name, same -> entry.progressWith(new LinkedHashMap<>()));
    if (stream == null) {
      return bytes;
    }
    BucketOffsets offsets = Objects.requireNonNull(entry.offsets.get(stream));
    progress.offsets().put(stream, offsets);
    return bytes + offsets.maxEncodedSize();
  }

  /** Returns the response to a heartbeat, to be sent after the sync, or null if it is ignored. */
  @Nullable DurableMessage onHeartbeat(PeerId from, Heartbeat heartbeat) {
    Entry entry = entries.get(heartbeat.name());
    if (entry == null) {
      return grant(
          heartbeat,
          null,
          new Progress(heartbeat.name(), Generation.NONE, 0, Collections.emptyMap()),
          new Leases(0, 0, 0, List.of()),
          null,
          null);
    }
    if (!entry.leases.hasRoomFor(heartbeat, context.nowMs)) {
      return new Refused(heartbeat.client(), heartbeat.request(), Refusal.CONSUMER_LIMIT);
    }
    if (entry.leases.isObsolete(from, heartbeat)) {
      return null;
    }
    Generation generation = entry.definition.generation();
    boolean isCurrent = generation.equals(heartbeat.generation()) && !entry.definition.deleted();
    // The time of last use is derived from the retention horizon, so one wrong clock has no effect.
    // It advances in coarse steps to save writes. In a postbox, every heartbeat counts as use, so a
    // recipient resumes however long it was offline.
    long ageMs = context.manifest.retention().maxAgeMs();
    long usedMs =
        (heartbeat.reading() || context.isPostbox)
                && context.horizonMs + ageMs - entry.usedMs > ageMs / 64
            ? context.horizonMs + ageMs
            : 0;
    Map<StreamId, BucketOffsets> offsets = new LinkedHashMap<>(heartbeat.offsets());
    offsets.keySet().removeIf(Predicate.not(mayHaveOffset(heartbeat.name())));
    Refusal commitRefusal =
        commit(new Progress(heartbeat.name(), heartbeat.generation(), usedMs, offsets));
    // With several keepers, a store that was wiped or restored must not vote before the leases that
    // it has forgotten have ended.
    boolean mayVote = context.manifest.keepers().size() == 1 || context.nowMs >= votesFromMs;
    Leases leases =
        save(
            entry.leases,
            heartbeat,
            entry.leases.vote(from, heartbeat, mayVote, isCurrent, context.nowMs, context.clockMs));
    boolean isNewOwner =
        heartbeat.claims().stream()
            .anyMatch(claim -> !claim.renewal() && (claim.buckets() & leases.granted()) != 0);
    return grant(
        heartbeat,
        generation.replaces(heartbeat.generation()) ? entry.definition : null,
        entry.progressWith(isNewOwner ? offsetsForGrant(entry) : Collections.emptyMap()),
        leases,
        commitRefusal,
        entry.roles.onHeartbeat(heartbeat, context.nowMs));
  }

  /** Stores the progress of a member. Returns why some of it is not stored, or null. */
  private @Nullable Refusal commit(Progress progress) {
    try {
      return merge(progress, MAX_STATE_BYTES) ? null : Refusal.STATE_LIMIT;
    } catch (StoreException.Full e) {
      context.out.emit(new KeeperEvent.Full(String.valueOf(e.getMessage())));
      return Refusal.DISK_FULL;
    }
  }

  /**
   * Stores a vote, and returns the part that may be sent. Without space, that is the renewals,
   * whose leases a majority has already stored.
   */
  private Leases save(LeaseTable table, Heartbeat heartbeat, Leases vote) {
    try {
      table.save(state -> SavedState.putLeases(context.store, heartbeat.name(), state));
      return vote;
    } catch (StoreException.Full e) {
      context.out.emit(new KeeperEvent.Full(String.valueOf(e.getMessage())));
      long renewed =
          heartbeat.claims().stream()
              .filter(Claim::renewal)
              .mapToLong(Claim::buckets)
              .reduce(0, (some, more) -> some | more);
      // The other members are omitted, because they could not take over the buckets of this one.
      return new Leases(vote.granted() & renewed, vote.outbid(), vote.highestToken(), List.of());
    }
  }

  private Grant grant(
      Heartbeat heartbeat,
      @Nullable Definition definition,
      Progress progress,
      Leases leases,
      @Nullable Refusal commitRefusal,
      @Nullable String otherRole) {
    return new Grant(
        heartbeat.client(),
        heartbeat.request(),
        context.manifest.version(),
        context.horizonMs,
        definition,
        progress,
        leases,
        commitRefusal,
        otherRole);
  }

  private static Map<StreamId, BucketOffsets> offsetsForGrant(Entry entry) {
    Map<StreamId, BucketOffsets> offsets = new LinkedHashMap<>();
    long bytes = 0;
    for (var known : entry.offsets.entrySet()) {
      bytes += known.getValue().maxEncodedSize();
      offsets.put(
          known.getKey(),
          bytes <= MAX_GRANT_BYTES
              ? known.getValue()
              : BucketOffsets.of(known.getValue().lowest(-1)));
    }
    return offsets;
  }

  /** Forgets the offsets of the streams that the index has not known at two calls. */
  void forgetOld() {
    for (Entry entry : entries.values()) {
      Set<StreamId> unknown = new HashSet<>();
      for (StreamId stream : List.copyOf(entry.offsets.keySet())) {
        if (streams.get(stream) == null && entry.unknown.contains(stream)) {
          removeProgress(entry, stream);
        } else if (streams.get(stream) == null) {
          unknown.add(stream);
        }
      }
      entry.unknown = unknown;
    }
  }

  List<KeeperStatus.Subscription> status() {
    return live().limit(KeeperStatus.MAX_SUBSCRIPTIONS).map(this::statusOf).toList();
  }

  private KeeperStatus.Subscription statusOf(Entry entry) {
    Predicate<StreamId> isRead = context.readBy(entry.definition.name());
    ToLongFunction<StreamId> done =
        stream -> isRead.test(stream) ? entry.done(stream) : Batch.MAX_NUMBER;
    return new KeeperStatus.Subscription(
        entry.definition.name(),
        entry.leases.availableMembers(context.nowMs).size(),
        streams.all().stream()
            .mapToLong(stream -> Math.max(0, stream.stable - done.applyAsLong(stream.id)))
            .sum(),
        streams.oldestMsAfter(done),
        entry.offsets.size());
  }
}
