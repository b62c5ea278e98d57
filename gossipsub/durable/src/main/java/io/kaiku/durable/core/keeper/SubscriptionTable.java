package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.BucketState;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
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
   * The same for all names. A deleted one is remembered, or a stale keeper could bring it back.
   * Replication can double this.
   */
  private static final int MAX_NAMES = 16_384;

  /** The deletions of {@linkplain Definition#EPHEMERAL_PREFIX ephemeral} ones that it remembers. */
  private static final int MAX_EPHEMERAL_DELETIONS = 256;

  /**
   * The most by which a manager can raise the number of changes, so that it cannot use up their
   * range.
   */
  private static final long MAX_CHANGES_STEP = 1 << 20;

  /**
   * The size of the state, with a position of each subscription in each stream, at which managers
   * cannot create more subscriptions.
   */
  private static final long MAX_RESERVED_BYTES = 56 << 20;

  /** The size of the state at which neither failures nor events beyond the offsets are stored. */
  private static final long MAX_FAILURES_BYTES = 40 << 20;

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
  private final Map<String, KeptSubscription> entries = new TreeMap<>();
  private long generations;

  SubscriptionTable(KeeperContext context, StreamIndex streams, SavedState saved) {
    this.context = context;
    this.streams = streams;
    for (Definition definition : saved.definitions) {
      entries.put(definition.name(), new KeptSubscription(context, streams, definition));
      context.changes.touch(new KeeperContext.DefinitionChange(definition.name()));
    }
    for (Progress progress : saved.progress) {
      KeptSubscription entry = currentEntryFor(progress);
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
    for (SavedState.FailurePart part : saved.failures) {
      KeptSubscription entry = entries.get(part.progress().name());
      FailureState state = part.progress().failures();
      if (entry != null && state != null) {
        entry.failures.restore(part.index(), state, currentEntryFor(part.progress()) != null);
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

  /**
   * Grants no new lease for some time, because the keepers have changed. After two changes, a
   * majority need not include any keeper that knows of a lease which is still valid.
   */
  void delayNewLeases(long delayMs) {
    entries.values().forEach(entry -> entry.leases.delayNewLeases(context.nowMs + delayMs));
  }

  @Nullable KeptSubscription get(String name) {
    return entries.get(name);
  }

  @Nullable Definition definitionOf(String name) {
    KeptSubscription entry = entries.get(name);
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

  /** Returns how often a subscription has been created, reset or deleted since the start. */
  long generations() {
    return generations;
  }

  Stream<KeptSubscription> live() {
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

  private long uncommittedBytes(KeptSubscription entry) {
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

  private Limit.Usage consumersOf(KeptSubscription entry) {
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

  /** Stores a generation or its new subjects and options, unless later ones are known. */
  void define(Definition definition) {
    String name = definition.name();
    KeptSubscription entry = entries.get(name);
    if (entry == null ? entries.size() >= 2 * MAX_NAMES : !definition.replaces(entry.definition)) {
      return;
    }
    if (entry != null && definition.generation().equals(entry.definition.generation())) {
      Definition changed = entry.definition.with(definition.subjects(), definition.options());
      SavedState.putDefinition(context.store, changed);
      if (changed.subjectsTag() != entry.definition.subjectsTag()) {
        entry.leases.onGenerationChanged();
      }
      entry.definition = changed;
      entry.changedMs = context.nowMs;
      context.changes.touch(new KeeperContext.DefinitionChange(name));
      return;
    }
    SavedState.putDefinition(context.store, definition);
    generations++;
    if (entry == null) {
      entries.put(name, new KeptSubscription(context, streams, definition));
    } else {
      clearProgress(entry);
      entry.definition = definition;
      entry.usedMs = definition.generation().createdMs();
      entry.progressMs = context.nowMs;
      entry.failures.reset();
      entry.leases.onGenerationChanged();
    }
    context.changes.touch(new KeeperContext.DefinitionChange(name));
    if (entry != null) {
      entry.failures.save();
    }
    if (isForgettable(definition)) {
      forgetDeletions();
    }
  }

  private boolean isForgettable(Definition definition) {
    return definition.deleted() && definition.name().startsWith(Definition.EPHEMERAL_PREFIX);
  }

  /** All keepers forget the oldest first, so they do not keep reminding each other of any. */
  private void forgetDeletions() {
    entries.values().stream()
        .map(entry -> entry.definition)
        .filter(this::isForgettable)
        .sorted(Comparator.comparingLong(definition -> -definition.generation().createdMs()))
        .skip(MAX_EPHEMERAL_DELETIONS)
        .map(Definition::name)
        .toList()
        .forEach(
            name -> {
              SavedState.removeSubscription(context.store, name);
              entries.remove(name);
              context.changes.remove(new KeeperContext.DefinitionChange(name));
            });
  }

  private void clearProgress(KeptSubscription entry) {
    List.copyOf(entry.offsets.keySet()).forEach(stream -> removeProgress(entry, stream));
    removeProgress(entry, null);
  }

  private void removeProgress(KeptSubscription entry, @Nullable StreamId stream) {
    SavedState.removeProgress(context.store, entry.definition.name(), stream);
    context.changes.remove(new KeeperContext.ProgressChange(entry.definition.name(), stream));
    if (stream != null) {
      entry.offsets.remove(stream);
    }
  }

  /** Merges the progress of another keeper. What does not fit can only cause repeats. */
  void merge(Progress progress) {
    var unused = merge(progress, MAX_OVERFLOW_BYTES);
    KeptSubscription entry = currentEntryFor(progress);
    if (entry != null && progress.failures() != null) {
      mergeFailures(entry, progress.failures());
    }
  }

  /**
   * Merges a failure state. A lack of space is no reason to refuse it, because its loss only causes
   * further attempts.
   */
  void mergeFailures(KeptSubscription entry, FailureState state) {
    boolean hasRoom = context.store.stateBytes() < MAX_FAILURES_BYTES;
    long maxToken = entry.leases.maxToken(context.clockMs);
    List<BucketState> buckets =
        state.buckets().stream()
            .filter(bucket -> bucket.token() <= maxToken)
            .map(bucket -> hasRoom ? bucket : bucket.withoutFailures())
            .toList();
    buckets.forEach(bucket -> entry.leases.raiseToken(bucket.bucket(), bucket.token()));
    entry.failures.merge(
        new FailureState(buckets, state.skips(), state.retries(), state.resolved()));
    try {
      if (context.store.stateBytes() < MAX_OVERFLOW_BYTES) {
        entry.failures.save();
      }
    } catch (StoreException.Full e) {
      context.out.emitFull(e);
    }
  }

  /** Returns the response to a skip or to retries, to be sent after the sync. */
  DurableMessage onIntervene(DurableMessage.Intervene request) {
    if (request.applies() && context.store.stateBytes() >= MAX_STATE_BYTES) {
      return new Refused(request.client(), request.request(), Refusal.STATE_LIMIT);
    }
    KeptSubscription entry = entries.get(request.name());
    List<InterventionState> states =
        Collections.nCopies(
            Math.max(1, request.retries().size()), InterventionState.NO_SUBSCRIPTION);
    if (entry != null && !entry.definition.deleted()) {
      states = entry.failures.onIntervene(request);
      entry.failures.save();
    }
    return new DurableMessage.Intervened(
        request.client(), request.request(), context.manifest.version(), states);
  }

  /** Adds a part of a failure state to the progress that a page collects, and returns its size. */
  int addFailures(String name, int part, List<Progress> page) {
    page.add(Objects.requireNonNull(entries.get(name)).failures.part(part));
    return 2 * DurableMessage.MAX_TEXT_BYTES
        + Objects.requireNonNull(page.getLast().failures()).maxEncodedSize();
  }

  /**
   * Merges progress, unless it belongs to another generation. Returns false if some did not fit.
   *
   * @param maxBytes the size of the state at which no stream is added to the position
   */
  private boolean merge(Progress progress, long maxBytes) {
    KeptSubscription entry = currentEntryFor(progress);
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
      merged =
          context.store.stateBytes() < MAX_FAILURES_BYTES ? merged.bounded() : merged.onlyOffsets();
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
            context.store, entry.progressWith(Collections.singletonMap(stream, merged), null));
        entry.offsets.put(stream, merged);
        entry.progressMs = context.nowMs;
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

  private void setUsed(KeptSubscription entry, long usedMs) {
    entry.usedMs = usedMs;
    SavedState.putProgress(context.store, entry.progressWith(Collections.emptyMap(), null));
    touchProgress(entry.definition.name(), null);
  }

  /**
   * Moves the times of use with the clock, so that a subscription that has read within the
   * retention still counts as one.
   */
  void onClockStepped() {
    long earliestMs = Math.max(0, context.clockMs - context.manifest.retention().maxAgeMs());
    for (KeptSubscription entry : entries.values()) {
      boolean isOvertaken = entry.usedMs >= context.horizonMs && entry.usedMs < earliestMs;
      if (!entry.definition.deleted()
          && (isOvertaken
              || (!isPlausible(entry.usedMs) && !context.isFuture(context.horizonMs)))) {
        setUsed(entry, earliestMs);
      }
    }
  }

  private @Nullable KeptSubscription currentEntryFor(Progress progress) {
    KeptSubscription entry = entries.get(progress.name());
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
    KeptSubscription entry = Objects.requireNonNull(entries.get(name));
    int bytes = page.containsKey(name) ? 0 : 2 * DurableMessage.MAX_TEXT_BYTES;
    Progress progress =
        page.computeIfAbsent(name, same -> entry.progressWith(new LinkedHashMap<>(), null));
    if (stream == null) {
      return bytes;
    }
    BucketOffsets offsets = Objects.requireNonNull(entry.offsets.get(stream));
    progress.offsets().put(stream, offsets);
    return bytes + offsets.maxEncodedSize();
  }

  /**
   * Returns a new time of use, or 0 if none is due. It is derived from the retention horizon, so
   * one wrong clock has no effect, and it advances in coarse steps to save writes.
   */
  long nextUseMs(KeptSubscription entry) {
    long ageMs = context.manifest.retention().maxAgeMs();
    return context.horizonMs + ageMs - entry.usedMs > ageMs / 64 ? context.horizonMs + ageMs : 0;
  }

  /**
   * Counts a subscription as read up to a time, so that it does not lapse while its events wait for
   * it. That excludes one which has lapsed or has missed events, because the keepers will forget
   * how many it has missed.
   */
  void keepAlive(KeptSubscription entry, long timeMs) {
    long ageMs = context.manifest.retention().maxAgeMs();
    if (timeMs - entry.usedMs > ageMs / 64
        && entry.usedMs >= context.horizonMs - ageMs
        && !entry.hasMissed()) {
      var unused =
          commit(
              new Progress(
                  entry.definition.name(),
                  entry.definition.generation(),
                  timeMs,
                  Collections.emptyMap()));
    }
  }

  /** Stores the progress of a member. Returns why some of it is not stored, or null. */
  @Nullable Refusal commit(Progress progress) {
    try {
      return merge(progress, MAX_STATE_BYTES) ? null : Refusal.STATE_LIMIT;
    } catch (StoreException.Full e) {
      context.out.emitFull(e);
      return Refusal.DISK_FULL;
    }
  }

  /** Forgets the offsets of the streams that the index has not known at two calls. */
  void forgetOld() {
    for (KeptSubscription entry : entries.values()) {
      Set<StreamId> unknown = new HashSet<>();
      for (StreamId stream : List.copyOf(entry.offsets.keySet())) {
        if (streams.get(stream) == null && entry.unknown.contains(stream)) {
          removeProgress(entry, stream);
        } else if (streams.get(stream) == null) {
          unknown.add(stream);
        }
      }
      entry.unknown = unknown;
      entry.failures.forgetOld();
      mergeFailures(entry, FailureState.EMPTY);
    }
  }

  /** Returns the reports. The subscriptions that have rows to show share their limit equally. */
  List<Wire.SubscriptionReport> status() {
    List<KeptSubscription> reported = live().limit(KeeperStatus.MAX_SUBSCRIPTIONS).toList();
    int maxMembers = rowsForEach(reported, entry -> entry.leases.countRunning(context.nowMs) > 0);
    int maxBlocked = rowsForEach(reported, KeptSubscription::hasFailures);
    return reported.stream().map(entry -> entry.status(maxMembers, maxBlocked)).toList();
  }

  private static int rowsForEach(
      List<KeptSubscription> reported, Predicate<KeptSubscription> hasRows) {
    return SubscriptionDetails.MAX_ROWS
        / (int) Math.max(1, reported.stream().filter(hasRows).count());
  }
}
