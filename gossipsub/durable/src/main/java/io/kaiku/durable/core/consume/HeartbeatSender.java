package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.queue.KeyedQueue;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Numbers and paces the heartbeats of a member, and sends each to all keepers. */
final class HeartbeatSender {
  /**
   * How long a periodic heartbeat waits for something to report, or for the responses to the
   * previous one. At a fixed rate, the members of overloaded keepers would fill the queues until
   * every grant arrived expired.
   */
  private static final long HEARTBEAT_PAUSE_MS = 1_000;

  /** That pause while several heartbeats lack their responses. The grants still stay recent. */
  private static final long CONGESTED_PAUSE_MS = 2_000;

  private final SubscriptionMember.Options options;
  private final KeeperView view;
  private final Dispatcher dispatcher;
  private final LeaseHolder leases;
  private final KeeperVotes votes;
  private final MemberCommits commits;

  /** Whether it exchanges only offsets with the keepers, as a device with a small heap does. */
  final boolean isMinimal;

  /** Counts the requests for the batches of retries, which go to the keepers in turn. */
  private int fetches;

  /** When each recent heartbeat was sent. */
  private final NavigableMap<Long, Long> sentMs = new TreeMap<>();

  /** Heartbeats are numbered after the requests of the opening. */
  private long lastRequest = 10;

  /** Whether the last heartbeat has only renewed the leases. */
  private boolean wasIdle;

  /** Whether a keeper has requested a heartbeat. */
  private boolean isNudged;

  /** What the member reports about itself. */
  record Status(boolean isIdle, boolean isAvailable, boolean isReading, boolean isStuck) {}

  HeartbeatSender(
      SubscriptionMember.Options options,
      KeeperView view,
      Dispatcher dispatcher,
      LeaseHolder leases,
      KeeperVotes votes,
      MemberCommits commits,
      boolean isMinimal) {
    this.options = options;
    this.view = view;
    this.dispatcher = dispatcher;
    this.leases = leases;
    this.votes = votes;
    this.commits = commits;
    this.isMinimal = isMinimal;
  }

  long lastRequest() {
    return lastRequest;
  }

  long nextRequest() {
    return lastRequest + 1;
  }

  /** Returns when a heartbeat was sent, or null unless that was recently. */
  @Nullable Long sentMsOf(long request) {
    return sentMs.get(request);
  }

  void onNudge() {
    isNudged = true;
  }

  boolean isNudged() {
    return isNudged;
  }

  /** Records that the member has left its quiescence, and so may have something to report. */
  void onWakeUp() {
    wasIdle = false;
  }

  /** Returns whether the periodic heartbeat is due. */
  boolean isDue(BooleanSupplier isIdle, long nowMs) {
    Long lastMs = sentMs.get(lastRequest);
    boolean isCongested = votes.answered() < lastRequest - 1 && view.nearest(nowMs) != null;
    return lastMs == null
        || nowMs - lastMs >= (isCongested ? CONGESTED_PAUSE_MS : HEARTBEAT_PAUSE_MS)
        || (votes.answered() >= lastRequest && !(wasIdle && isIdle.getAsBoolean()));
  }

  void send(Definition current, Status status, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    wasIdle = status.isIdle;
    isNudged = false;
    sentMs.put(++lastRequest, nowMs);
    sentMs.values().removeIf(earlierMs -> nowMs - earlierMs > Leases.DURATION_MS);
    Progress full = commits.send(current, lastRequest);
    KeyedQueue<MemberJob> queue = dispatcher.queue;
    var load =
        new SubscriptionDetails.Load(
            view.config.dataCentre(),
            options.policy().concurrency(),
            queue.running(),
            queue.size() - queue.running(),
            status.isStuck);
    List<PeerId> reachable = view.reachable(nowMs);
    List<FailureState.Retry> wanted = dispatcher.retries.takeWanted(dispatcher.retrying(), nowMs);
    // The keepers take turns at sending the batches of retries, because each may lack some.
    PeerId supplier =
        wanted.isEmpty() || reachable.isEmpty()
            ? null
            : reachable.get(Math.floorMod(fetches++, reachable.size()));
    Progress progress = isMinimal ? full.onlyOffsets() : full;
    for (PeerId keeper : view.keepers()) {
      FailureState failures = Objects.requireNonNullElse(progress.failures(), FailureState.EMPTY);
      if (keeper.equals(supplier)) {
        failures = new FailureState(failures.buckets(), List.of(), wanted, failures.resolved());
      }
      out.send(
          keeper,
          new Heartbeat(
              view.client,
              lastRequest,
              options.name(),
              current.generation(),
              status.isAvailable,
              status.isReading,
              leases.claims(),
              progress.offsets(),
              options.role(),
              isMinimal ? null : failures,
              load,
              current.subjectsTag()));
    }
  }
}
