package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.BucketState;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.machine.Outbox;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The changes of a member that its heartbeats carry until a majority of the keepers has stored
 * them.
 */
final class MemberCommits {
  /** The most bytes of offsets in a heartbeat. The remaining offsets follow in later heartbeats. */
  private static final int MAX_POSITION_BYTES = 1 << 20;

  private final Dispatcher dispatcher;
  private final Uncommitted<StreamId, BucketOffsets> positions =
      new Uncommitted<>(BucketOffsets::maxEncodedSize, MAX_POSITION_BYTES);
  private final Uncommitted<Integer, BucketState> states =
      new Uncommitted<>(state -> 1, BucketOffsets.BUCKETS);
  private final Uncommitted<FailureState.Retry, FailureState.Resolved> resolved =
      new Uncommitted<>(letter -> 1, FailureState.MAX_RESOLVED);

  /**
   * The tokens of the commits that the application has requested, by the first heartbeat that
   * follows them.
   */
  private final NavigableMap<Long, Long> requested = new TreeMap<>();

  /** The heartbeat whose response the dispatcher waits for. */
  private long awaitedRequest = Long.MAX_VALUE;

  MemberCommits(Dispatcher dispatcher) {
    this.dispatcher = dispatcher;
  }

  /**
   * Starts a generation. Resolved dead letters belong to no generation, so they are still
   * committed.
   */
  void reset() {
    positions.clear();
    states.clear();
  }

  /** Returns what a heartbeat commits. */
  Progress send(Definition current, long request) {
    collect();
    return new Progress(
        current.name(),
        current.generation(),
        0,
        positions.send(request),
        new FailureState(
            List.copyOf(states.send(request).values()),
            List.of(),
            List.of(),
            List.copyOf(resolved.send(request).values())));
  }

  /** Records that the application waits for the commit of a heartbeat. */
  void request(long nextRequest, long token) {
    requested.put(nextRequest, token);
  }

  boolean isRequested(long request) {
    return requested.containsKey(request);
  }

  boolean hasRequests() {
    return !requested.isEmpty();
  }

  /** Records that the dispatcher waits for the response to a heartbeat. */
  void await(long request) {
    awaitedRequest = request;
  }

  /** Returns whether the application or the dispatcher waits for a heartbeat. */
  boolean isAwaited() {
    return hasRequests() || awaitedRequest != Long.MAX_VALUE;
  }

  /** Records that a majority has responded to this heartbeat, or a later one. */
  void onAnswered(long request) {
    if (request >= awaitedRequest) {
      awaitedRequest = Long.MAX_VALUE;
      dispatcher.onCommitted();
    }
  }

  /** Records that a majority has stored this heartbeat, or a later one. */
  void onCommitted(long request, Outbox<?, ?, MemberEvent> out) {
    Stream.of(positions, states, resolved).forEach(values -> values.onCommitted(request));
    Map<Long, Long> fulfilled = requested.headMap(request, true);
    fulfilled.values().forEach(token -> out.emit(new MemberEvent.Committed(token)));
    fulfilled.clear();
  }

  /** Returns whether the next heartbeat can carry all changes of the position. */
  boolean fitsOneHeartbeat() {
    collectPositions();
    return positions.fits();
  }

  /** Returns whether a majority has stored all changes. */
  boolean isEmpty() {
    collect();
    return positions.isEmpty() && states.isEmpty() && resolved.isEmpty();
  }

  boolean isPositionStored() {
    return positions.isEmpty();
  }

  /** Returns whether the end of a retry has yet to reach a majority. */
  boolean isUncommitted(FailureState.Retry retry) {
    return resolved.contains(retry);
  }

  private void collect() {
    collectPositions();
    dispatcher.attempts.takeChanges().forEach(state -> states.put(state.bucket(), state));
    dispatcher.retries.takeEnded().forEach(retry -> resolved.put(retry, retry.resolved()));
  }

  private void collectPositions() {
    dispatcher
        .position
        .takeChanges()
        .forEach(
            (stream, position) ->
                positions.merge(
                    stream, position, (earlier, later) -> earlier.max(later).bounded()));
  }
}
