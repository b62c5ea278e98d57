package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.BucketState;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailedEvent;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.InterventionState;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * The {@link FailureState} of one subscription at a keeper. It is stored and replicated in
 * <em>parts</em>: one for each bucket with failures, because those are large and change often, and
 * one for all the rest.
 */
final class FailureTable {
  private static final int REST = BucketOffsets.BUCKETS;

  final RetryTable retries;

  private final KeeperContext context;
  private final Supplier<Definition> definition;
  private final Map<Integer, BucketState> buckets = new TreeMap<>();
  private final Set<EventRef> skips = new TreeSet<>();
  private final BitSet unsaved = new BitSet();

  FailureTable(KeeperContext context, StreamIndex streams, Supplier<Definition> definition) {
    this.context = context;
    this.definition = definition;
    this.retries = new RetryTable(context, streams, () -> definition.get().name());
  }

  Collection<BucketState> buckets() {
    return buckets.values();
  }

  /**
   * Returns a failure as it is reported. One that an operator has skipped gets no further attempt.
   */
  FailedEvent reported(FailedEvent failure) {
    FailedEvent.Attempts made = failure.attempts();
    return skips.contains(failure.event())
        ? failure.withAttempts(new FailedEvent.Attempts(made.count(), made.error(), 0, 0, true))
        : failure;
  }

  /** Restores a stored part. The parts of single buckets must be restored first. */
  void restore(int part, FailureState saved, boolean isCurrent) {
    var stale = (BitSet) unsaved.clone();
    merge(
        isCurrent
            ? saved
            : new FailureState(List.of(), List.of(), saved.retries(), saved.resolved()));
    unsaved.and(stale);
    // A crash may have kept only a part of a reset.
    unsaved.set(part, !isCurrent);
    context.changes.touch(new KeeperContext.FailureChange(definition.get().name(), part));
  }

  /** Merges a state of the current generation, and forgets what is obsolete. */
  void merge(FailureState other) {
    for (BucketState state : other.buckets()) {
      if (state.replaces(buckets.get(state.bucket()))) {
        BucketState before = buckets.put(state.bucket(), state);
        unsaved.set(partOf(state));
        unsaved.set(partOf(Objects.requireNonNullElse(before, state)));
      }
    }
    if (!skips.isEmpty() || !other.skips().isEmpty()) {
      Set<EventRef> failing = failingIn(-1);
      markIf(skips.retainAll(failing));
      markIf(skips.addAll(other.skips().stream().filter(failing::contains).toList()));
    }
    markIf(retries.merge(other.retries(), other.resolved()));
  }

  /** Starts a generation. Dead letters keep their state, unless the subscription is deleted. */
  void reset() {
    buckets.values().forEach(state -> unsaved.set(partOf(state)));
    unsaved.set(REST);
    buckets.clear();
    skips.clear();
    if (definition.get().deleted()) {
      retries.clear();
    }
  }

  /** Forgets the failures of each bucket in which all of them have long expired. */
  void forgetOld() {
    for (BucketState state : List.copyOf(buckets.values())) {
      if (partOf(state) != REST
          && state.failures().stream()
              .allMatch(failure -> failure.timeMs() < context.forgetBeforeMs())) {
        buckets.put(state.bucket(), state.withoutFailures());
        unsaved.set(state.bucket());
        unsaved.set(REST);
      }
    }
  }

  List<InterventionState> onIntervene(DurableMessage.Intervene request) {
    EventRef skip = request.skip();
    if (skip == null) {
      if (request.discards()) {
        markIf(retries.discard(request.retries()));
      } else if (request.applies()) {
        request.retries().forEach(retry -> markIf(retries.add(retry)));
      }
      return request.retries().stream().map(retries::stateOf).toList();
    }
    if (!failingIn(-1).contains(skip)) {
      return List.of(InterventionState.NO_EVENT);
    }
    markIf(request.applies() && skips.add(skip));
    return List.of(skips.contains(skip) ? InterventionState.PENDING : InterventionState.OPEN);
  }

  /**
   * Returns what the holder of some leases must know, with the states of those that it has just
   * acquired.
   */
  FailureState forGrant(long granted, long acquired) {
    return new FailureState(
        buckets.values().stream()
            .filter(state -> BucketOffsets.contains(acquired, state.bucket()))
            .toList(),
        skips.isEmpty() ? List.of() : skips.stream().filter(failingIn(granted)::contains).toList(),
        retries.offeredTo(granted),
        List.of());
  }

  /** Returns whether a grant can have skips or retries. */
  boolean hasInterventions() {
    return !skips.isEmpty() || retries.hasPending();
  }

  /** Returns one part, as it is stored and replicated. */
  Progress part(int part) {
    List<BucketState> states =
        buckets.values().stream().filter(state -> partOf(state) == part).toList();
    return new Progress(
        definition.get().name(),
        definition.get().generation(),
        0,
        Collections.emptyMap(),
        part == REST
            ? new FailureState(states, List.copyOf(skips), retries.pending(), retries.resolved())
            : FailureState.ofBuckets(states));
  }

  /**
   * Writes the parts that have changed. If the store is full, a later call writes the remaining
   * parts.
   */
  void save() {
    while (!unsaved.isEmpty()) {
      int part = unsaved.nextSetBit(0);
      Progress value = part(part);
      var change = new KeeperContext.FailureChange(value.name(), part);
      if (FailureState.EMPTY.equals(value.failures())) {
        SavedState.putFailures(context.store, value.name(), part, null);
        context.changes.remove(change);
      } else {
        SavedState.putFailures(context.store, value.name(), part, value);
        context.changes.touch(change);
      }
      unsaved.clear(part);
    }
  }

  private Set<EventRef> failingIn(long some) {
    return buckets.values().stream()
        .filter(state -> BucketOffsets.contains(some, state.bucket()))
        .flatMap(state -> state.failures().stream())
        .map(FailedEvent::event)
        .collect(Collectors.toCollection(LinkedHashSet::new));
  }

  private void markIf(boolean changed) {
    if (changed) {
      unsaved.set(REST);
    }
  }

  private static int partOf(BucketState state) {
    return state.failures().isEmpty() ? REST : state.bucket();
  }
}
