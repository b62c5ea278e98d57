package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.queue.KeyedQueue;
import java.util.List;
import java.util.Objects;

/** Sends a member's heartbeat to each keeper, with the parts that this keeper understands. */
final class HeartbeatSender {
  private final SubscriptionMember.Options options;
  private final KeeperView view;
  private final Dispatcher dispatcher;
  private final LeaseHolder leases;

  /** Whether it exchanges only offsets with the keepers, as a device with a small heap does. */
  final boolean isMinimal;

  /** Counts the requests for the batches of retries, which go to the keepers in turn. */
  private int fetches;

  /** What the member reports about itself. */
  record Status(boolean isAvailable, boolean isReading, boolean isStuck) {}

  HeartbeatSender(
      SubscriptionMember.Options options,
      KeeperView view,
      Dispatcher dispatcher,
      LeaseHolder leases,
      boolean isMinimal) {
    this.options = options;
    this.view = view;
    this.dispatcher = dispatcher;
    this.leases = leases;
    this.isMinimal = isMinimal;
  }

  void send(
      long request,
      Definition current,
      Progress full,
      Status status,
      long nowMs,
      Outbox<DurableMessage, ?, ?> out) {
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
              request,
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
