package io.kaiku.durable.core.publish;

import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Where a publisher sends its batches, and when they count as stored. A conversion changes the
 * order of a running stream, so a rule holds no state, and is chosen anew for each step.
 */
sealed interface SendRule {
  /** Returns the rule of a view that has a manifest. */
  static SendRule of(KeeperView view) {
    Manifest manifest = Objects.requireNonNull(view.manifest());
    return manifest.isOrdered() ? new ToLeader(view, manifest) : new ToAll(view, manifest);
  }

  /** Returns the keepers that refuse this peer's batches. */
  List<PeerId> refusing(long nowMs);

  /** Returns whether a batch that is sealed now is likely to be stored without some keepers. */
  boolean canStoreWithout(Collection<PeerId> excluded, long nowMs);

  /**
   * Returns the way to the leader, or null. When it changes, all batches without a receipt are sent
   * again.
   */
  KeeperView.@Nullable Route route(long nowMs);

  Collection<PeerId> receivers(KeeperView.@Nullable Route route);

  /** Probes the keepers at once if another of them may now take the batches that are waiting. */
  void onWaiting(long nowMs, Outbox<DurableMessage, ?, ?> out);

  /** Returns whether a batch may follow one whose outcome has been reported as unknown. */
  boolean continuesAfterTimeout();

  boolean counts(PeerId from, Ack ack, KeeperView.@Nullable Route route);

  /** Returns whether to send a refused batch again, without reporting a failure. */
  boolean isDelay(Refusal refusal);

  /** Returns whether the acknowledgements of some stores suffice without a receipt. */
  boolean isMetBy(Map<PeerId, Bytes> stores);

  boolean isBlockedBy(Collection<PeerId> refusing, KeeperView.@Nullable Route route);

  /** Omits the keepers whose refusal the next policy may end. */
  private static Stream<PeerId> refusingByThemselves(KeeperView view, long nowMs) {
    return view.keepers().stream()
        .filter(
            keeper -> {
              Refusal refusal = view.refusalOf(keeper, nowMs);
              return refusal != null
                  && refusal != Refusal.POLICY_PENDING
                  && refusal != Refusal.SITE_RECOVERING
                  && refusal != Refusal.KEEPER_DENIED;
            });
  }

  /**
   * Sends to all keepers, each at its own pace, and counts their copies. A slow keeper skips what
   * is already stored, and fetches that from the others.
   */
  record ToAll(KeeperView view, Manifest manifest) implements SendRule {

    @Override
    public List<PeerId> refusing(long nowMs) {
      return refusingByThemselves(view, nowMs).toList();
    }

    @Override
    public boolean canStoreWithout(Collection<PeerId> excluded, long nowMs) {
      Map<PeerId, Bytes> stores = new HashMap<>();
      List<PeerId> missing = new ArrayList<>(excluded);
      long clockMs = view.clockMs(nowMs);
      for (PeerId keeper : view.keepers()) {
        if (!view.isReachable(keeper, nowMs)) {
          missing.add(keeper);
        } else if (view.refusalOf(keeper, nowMs) == null
            && PublishChecks.hasCommonTime(view, keeper, clockMs, nowMs)) {
          stores.put(keeper, view.descriptionOf(keeper).store());
        }
      }
      return manifest.isMetBy(stores) && manifest.canBeMetWithout(missing);
    }

    @Override
    public KeeperView.@Nullable Route route(long nowMs) {
      return null;
    }

    @Override
    public Collection<PeerId> receivers(KeeperView.@Nullable Route route) {
      return view.keepers();
    }

    @Override
    public void onWaiting(long nowMs, Outbox<DurableMessage, ?, ?> out) {}

    @Override
    public boolean continuesAfterTimeout() {
      return true;
    }

    /**
     * A conversion discards the batches after a gap. Their acknowledgements must be forgotten
     * before a receipt fills it.
     */
    @Override
    public boolean counts(PeerId from, Ack ack, KeeperView.@Nullable Route route) {
      return ack.receipts().isEmpty() && view.counts(from, ack.version());
    }

    @Override
    public boolean isDelay(Refusal refusal) {
      return refusal.isTransient();
    }

    @Override
    public boolean isMetBy(Map<PeerId, Bytes> stores) {
      return manifest.isMetBy(stores);
    }

    @Override
    public boolean isBlockedBy(Collection<PeerId> refusing, KeeperView.@Nullable Route route) {
      return !manifest.canBeMetWithout(refusing);
    }
  }

  /** Sends only to the leader, whose receipt stands for a majority. */
  record ToLeader(KeeperView view, Manifest manifest) implements SendRule {

    @Override
    public List<PeerId> refusing(long nowMs) {
      KeeperView.Route route = view.route(nowMs);
      if (route != null) {
        // Only the leader admits batches. One that cannot work hands over if another can.
        Refusal refusal = view.refusalOf(route.leader().peer(), nowMs);
        if (refusal != null
            && !refusal.concernsAllClients()
            && refusal != Refusal.SITE_RECOVERING) {
          return List.copyOf(view.keepers());
        }
        if (refusal == null && route.keeper().equals(route.leader().peer())) {
          return List.of();
        }
      }
      // The topic may have been created since a keeper's last response.
      return refusingByThemselves(view, nowMs)
          .filter(keeper -> view.refusalOf(keeper, nowMs) != Refusal.NOT_KEPT)
          .toList();
    }

    @Override
    public boolean canStoreWithout(Collection<PeerId> excluded, long nowMs) {
      KeeperView.Route route = view.route(nowMs);
      return route != null
          && view.refusalOf(route.leader().peer(), nowMs) == null
          && manifest.canBeMetWithout(excluded);
    }

    @Override
    public KeeperView.@Nullable Route route(long nowMs) {
      return view.route(nowMs);
    }

    @Override
    public Collection<PeerId> receivers(KeeperView.@Nullable Route route) {
      return route == null ? List.of() : List.of(route.keeper());
    }

    @Override
    public void onWaiting(long nowMs, Outbox<DurableMessage, ?, ?> out) {
      view.refresh(nowMs, out);
    }

    /** It would be abandoned together with the overdue one. */
    @Override
    public boolean continuesAfterTimeout() {
      return false;
    }

    /** A receipt from any leader is final, but only the present leader can refuse. */
    @Override
    public boolean counts(PeerId from, Ack ack, KeeperView.@Nullable Route route) {
      return ack.receipts().isEmpty()
          ? ack.refusal() != null && route != null && from.equals(route.keeper())
          : manifest.isKeeper(from);
    }

    /** In a group, another keeper takes over from a leader that cannot store. */
    @Override
    public boolean isDelay(Refusal refusal) {
      return refusal.isTransient()
          || (manifest.keepers().size() > 1
              && (refusal == Refusal.DISK_FULL
                  || refusal == Refusal.STORE_FAILED
                  || refusal == Refusal.RETIRED));
    }

    @Override
    public boolean isMetBy(Map<PeerId, Bytes> stores) {
      return false;
    }

    @Override
    public boolean isBlockedBy(Collection<PeerId> refusing, KeeperView.@Nullable Route route) {
      return route != null && refusing.contains(route.keeper());
    }
  }
}
