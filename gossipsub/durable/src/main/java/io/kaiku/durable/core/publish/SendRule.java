package io.kaiku.durable.core.publish;

import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Judges the responses of the keepers to a publisher, which sends only to their leader. */
final class SendRule {
  private SendRule() {}

  /** Returns the keepers that refuse this peer's batches, unless they may soon take them. */
  static List<PeerId> refusing(KeeperView view, long nowMs) {
    KeeperView.Route route = view.route(nowMs);
    if (route != null) {
      // Only the leader admits batches. One that cannot work hands over if another can.
      Refusal refusal = view.refusalOf(route.leader().peer(), nowMs);
      if (refusal != null && !refusal.concernsAllClients() && refusal != Refusal.SITE_RECOVERING) {
        return List.copyOf(view.keepers());
      }
      if (refusal == null && route.keeper().equals(route.leader().peer())) {
        return List.of();
      }
    }
    return view.keepers().stream()
        .filter(keeper -> isLasting(view.refusalOf(keeper, nowMs)))
        .toList();
  }

  /** The next policy may end a refusal, and the topic may have been created since. */
  private static boolean isLasting(@Nullable Refusal refusal) {
    return refusal != null
        && refusal != Refusal.POLICY_PENDING
        && refusal != Refusal.SITE_RECOVERING
        && refusal != Refusal.KEEPER_DENIED
        && refusal != Refusal.NOT_KEPT;
  }

  /** Returns whether a batch that is sealed now is likely to be stored. */
  static boolean canStore(KeeperView view, long nowMs) {
    KeeperView.Route route = view.route(nowMs);
    return route != null && view.refusalOf(route.leader().peer(), nowMs) == null;
  }

  /**
   * A receipt from any leader is final, but only the present leader can refuse. A lone keeper of
   * release 1.2 sends no receipts for a topic that it has not converted.
   */
  static boolean counts(KeeperView view, PeerId from, Ack ack, KeeperView.@Nullable Route route) {
    if (!ack.receipts().isEmpty()) {
      return view.isOrdered() && view.keepers().contains(from);
    }
    return route != null
        && from.equals(route.keeper())
        && (ack.refusal() != null || (!view.isOrdered() && view.counts(from, ack.version())));
  }

  /**
   * Returns whether to send a refused batch again, without reporting a failure. In a group, another
   * keeper takes over from a leader that cannot store.
   */
  static boolean isDelay(KeeperView view, Refusal refusal) {
    return refusal.isTransient()
        || (view.keepers().size() > 1
            && (refusal == Refusal.DISK_FULL
                || refusal == Refusal.STORE_FAILED
                || refusal == Refusal.RETIRED));
  }
}
