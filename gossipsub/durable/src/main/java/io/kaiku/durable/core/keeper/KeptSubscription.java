package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.BucketState;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailedEvent;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The state of one named subscription at a keeper, and the report on it. */
final class KeptSubscription {
  final LeaseTable leases = new LeaseTable();
  final NavigableMap<StreamId, BucketOffsets> offsets = new TreeMap<>();
  final FailureTable failures;

  /**
   * The streams with offsets that the index did not know at the last {@link
   * SubscriptionTable#forgetOld}.
   */
  Set<StreamId> unknown = new HashSet<>();

  Definition definition;
  long usedMs;

  /** When its position has last changed, by the monotonic clock. */
  long progressMs;

  /** When its options have last changed, by the same clock. That ends its idle time too. */
  long changedMs = Long.MIN_VALUE;

  private final KeeperContext context;
  private final StreamIndex streams;

  KeptSubscription(KeeperContext context, StreamIndex streams, Definition first) {
    this.context = context;
    this.streams = streams;
    this.definition = first;
    this.usedMs = first.generation().createdMs();
    this.progressMs = context.nowMs;
    this.failures = new FailureTable(context, streams, () -> definition);
  }

  Progress progressWith(Map<StreamId, BucketOffsets> some, @Nullable FailureState state) {
    return new Progress(definition.name(), definition.generation(), usedMs, some, state);
  }

  boolean hasFailures() {
    return failures.buckets().stream().anyMatch(state -> !state.failures().isEmpty());
  }

  Wire.SubscriptionReport status(int maxMembers, int maxBlocked) {
    Predicate<StreamId> isRead = context.readBy(definition.name());
    long lag =
        streams.all().stream()
            .filter(stream -> isRead.test(stream.id))
            .mapToLong(stream -> stream.lagOf(positionIn(stream.id)))
            .sum();
    long oldestMs =
        streams.oldestMsAfter(
            stream -> isRead.test(stream) ? positionIn(stream).lowest(-1) : Batch.MAX_NUMBER);
    List<Wire.MemberReport> members = leases.report(context.nowMs);
    List<Wire.BlockedReport> blocked = blocked();
    long waitingMs =
        oldestMs > 0 ? Math.min(context.clockMs - oldestMs, context.nowMs - progressMs) : 0;
    boolean stalled = SubscriptionDetails.isStalled(members, blocked, waitingMs, context.clockMs);
    var details =
        Wire.SubscriptionDetails.newBuilder()
            .setStalled(stalled)
            .setBlockedTotal(blocked.size())
            .setRetries(failures.retries.pending().size())
            .addAllMembers(members.stream().limit(maxMembers).toList())
            .addAllBlocked(blocked.stream().limit(maxBlocked).toList());
    return Wire.SubscriptionReport.newBuilder()
        .setName(definition.name())
        .setMembers(leases.countRunning(context.nowMs))
        .setLag(
            context.order.trimming().removesFinished() ? Math.min(lag, streams.retained()) : lag)
        .setOldestMs(oldestMs)
        .setStreams(offsets.size())
        .setDetails(details)
        .setOrigins(definition.options().origins().text())
        .setOptionsTag(definition.optionsTag())
        .setIdleMs(context.nowMs - Math.max(Math.max(progressMs, changedMs), leases.heardMs()))
        .setUnfinishedOffset(unfinishedOffset())
        .build();
  }

  /** Returns the {@linkplain Hold#sinceMs time} of its oldest unfinished event. */
  long neededFromMs() {
    return readStreams().mapToLong(this::neededFromMs).min().orElse(Hold.NONE_MS);
  }

  private long neededFromMs(KeptStream stream) {
    Ranges unfinished = unfinishedIn(stream);
    if (unfinished.isEmpty()) {
      return Hold.NONE_MS;
    }
    // The keepers must remember a stream whose events it has missed, so that it can count them.
    Ranges kept = unfinished.minus(stream.gone);
    return kept.isEmpty()
        ? stream.lastMs
        : Math.max(Hold.UNKNOWN_MS, context.store.timeOf(stream.id, kept.first(0)));
  }

  /** Returns whether events are gone that it has not finished. */
  boolean hasMissed() {
    return readStreams()
        .anyMatch(
            stream ->
                !unfinishedIn(stream)
                    .intersect(stream.gone)
                    .minus(stream.removed.unneeded())
                    .isEmpty());
  }

  private Stream<KeptStream> readStreams() {
    Predicate<StreamId> isRead = context.readBy(definition.name());
    return streams.all().stream().filter(stream -> isRead.test(stream.id));
  }

  /** Includes the events that only other keepers have yet. */
  private Ranges unfinishedIn(KeptStream stream) {
    return Ranges.of(
        positionIn(stream.id).lowest(-1) + 1, Math.max(stream.stable, stream.reported));
  }

  private long unfinishedOffset() {
    return streams.all().stream()
        .filter(stream -> stream.lagOf(positionIn(stream.id)) > 0)
        .mapToLong(stream -> LogStream.offsetOf(stream.id, positionIn(stream.id).lowest(-1) + 1))
        .min()
        .orElse(0);
  }

  /**
   * Returns the failing events. One that has expired, or that a leaf has handled, may still have
   * its record.
   */
  private List<Wire.BlockedReport> blocked() {
    Set<EventRef> retried =
        failures.retries.pending().stream()
            .map(FailureState.Retry::event)
            .collect(Collectors.toCollection(LinkedHashSet::new));
    List<Wire.BlockedReport> blocked = new ArrayList<>();
    for (BucketState state : failures.buckets()) {
      for (FailedEvent failure : state.failures()) {
        EventRef event = failure.event();
        boolean isUnfinished =
            streams.get(event.stream()) != null
                && !positionIn(event.stream()).isFinished(state.bucket(), event.number());
        if (failure.hasFailed() && (isUnfinished || retried.contains(event))) {
          blocked.add(
              SubscriptionDetails.blocked(
                  failures.reported(failure), leases.holderOf(state.bucket(), context.nowMs)));
        }
      }
    }
    blocked.sort(Comparator.comparingLong(one -> one.getFailure().getSinceMs()));
    return blocked;
  }

  private BucketOffsets positionIn(StreamId stream) {
    KeptStream kept = streams.get(stream);
    return offsets
        .getOrDefault(stream, BucketOffsets.NONE)
        .atLeast(
            Math.max(
                definition.start().getOrDefault(stream, 0L),
                kept == null ? 0 : kept.removed.settled));
  }
}
