package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.id.PeerId;
import org.jspecify.annotations.Nullable;

/**
 * Names the permissions that the requests for one topic need, and turns the {@link Authorizer}'s
 * decisions into refusals. Dead letters have the rights of their topic, whose consumers write them.
 */
final class KeeperRights {
  final Permission publish;
  final Permission read;
  final Permission manage;
  final Permission keep;
  Authorizer authorizer = Authorizer.LISTS_ONLY;
  private final String origin;

  KeeperRights(String topic) {
    origin = DeadLetterRecord.originOf(topic);
    publish = new Permission(origin.equals(topic) ? Right.PUBLISH : Right.CONSUME, origin);
    read = new Permission(Right.SUBSCRIBE, origin);
    manage = new Permission(Right.MANAGE, origin);
    keep = new Permission(Right.KEEP, origin);
  }

  /** The subscriptions of a postbox are named by PeerId, and each peer can use only its own. */
  Permission consume(String subscription) {
    return Permission.consume(origin, Mailbox.isPostbox(origin) ? "" : subscription);
  }

  /** Returns the permission that is enough to reset or delete a subscription. */
  Permission destroy(String subscription) {
    return Mailbox.isPostbox(origin)
        ? consume(subscription)
        : Permission.destroy(origin, subscription);
  }

  /**
   * Returns why a peer is refused, or null.
   *
   * @param isListed whether the access lists allow the request
   * @param others further permissions that suffice
   */
  @Nullable Refusal check(PeerId peer, boolean isListed, Permission wanted, Permission... others) {
    Permission best = wanted;
    for (Permission other : others) {
      best = authorizer.grants(peer, other) ? other : best;
    }
    Denial denial = authorizer.check(peer, best, same -> isListed);
    if (denial == null) {
      return null;
    }
    if (denial.kind() == Denial.Kind.UNLISTED) {
      return Refusal.DENIED;
    }
    return denial.isTemporary() ? Refusal.POLICY_PENDING : lackOf(wanted);
  }

  /**
   * Returns the refusal that the peer would get if it published, or null. No denial is reported,
   * because this runs for every client, including those that never publish.
   */
  @Nullable Refusal forecastFor(PeerId peer) {
    if (authorizer.allows(peer, publish)) {
      return null;
    }
    return authorizer.isUndecided(peer, publish) ? Refusal.POLICY_PENDING : lackOf(publish);
  }

  private static Refusal lackOf(Permission wanted) {
    return switch (wanted.right()) {
      case PUBLISH -> Refusal.NO_RIGHT_TO_PUBLISH;
      case SUBSCRIBE -> Refusal.NO_RIGHT_TO_READ;
      case CONSUME -> Refusal.NO_RIGHT_TO_CONSUME;
      case CREATE, MANAGE -> Refusal.NO_RIGHT_TO_MANAGE;
      case KEEP -> Refusal.NO_RIGHT_TO_KEEP;
      case CALL, SERVE, ACT_FOR -> Refusal.DENIED;
    };
  }
}
