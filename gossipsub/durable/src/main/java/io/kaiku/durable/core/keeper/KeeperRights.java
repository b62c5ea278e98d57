package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.LocalPolicy;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Translates the access lists of one topic into its {@link Authorizer}, names the permissions that
 * its requests need, and turns the decisions into refusals. Dead letters have the rights of their
 * topic, whose consumers write them.
 */
final class KeeperRights {
  final Permission publish;
  final Permission read;
  final Permission manage;
  final Permission keep;

  /** Applies both the signed policy and the lists. */
  Authorizer authorizer = Authorizer.LISTS_ONLY;

  private Authorizer signed = Authorizer.LISTS_ONLY;
  private LocalPolicy listed = LocalPolicy.OPEN;
  private LocalPolicy local = LocalPolicy.OPEN;
  private final String origin;

  KeeperRights(String topic) {
    origin = DeadLetterRecord.originOf(topic);
    publish = new Permission(origin.equals(topic) ? Right.PUBLISH : Right.CONSUME, origin);
    read = new Permission(Right.SUBSCRIBE, origin);
    manage = new Permission(Right.MANAGE, origin);
    keep = new Permission(Right.KEEP, origin);
  }

  /** Applies a signed policy, and returns whether it is a new one. */
  @SuppressWarnings("ReferenceEquality") // It is immutable, and this runs in each step.
  boolean setPolicy(Authorizer next) {
    if (next == signed) {
      return false;
    }
    signed = next;
    authorizer = signed.under(local);
    return true;
  }

  /**
   * Applies the lists. Without a list of managers, the signed policy decides who may destroy, or
   * else the keeper's administrators may, as far as they are readers.
   */
  void setLists(
      Manifest.Access lists, Predicate<PeerId> isKeeper, Predicate<PeerId> isAdministrator) {
    listed = lists.toPolicy();
    List<PeerId> managers = lists.managers();
    Predicate<PeerId> mayManage;
    if (Mailbox.isPostbox(origin)) {
      mayManage =
          isKeeper.or(
              managers != null
                  ? managers::contains
                  : peer -> signed.needsPolicy() && signed.grants(peer, manage));
    } else {
      mayManage =
          peer ->
              listed.allows(peer, Right.CREATE)
                  && (managers != null
                      || signed.needsPolicy()
                      || isKeeper.test(peer)
                      || isAdministrator.test(peer));
    }
    local = listed.limitTo(Right.MANAGE, mayManage);
    authorizer = signed.under(local);
  }

  /** Returns whether no access list excludes a peer. */
  boolean isOnAllLists(PeerId peer) {
    return listed.allowsAll(peer);
  }

  /** Returns whether a peer may skip or give up the events of others, if it has the right. */
  boolean mayOverrule(PeerId peer) {
    return isOverseer(peer) && listed.allows(peer, Right.CREATE);
  }

  /** Returns whether a peer may see the subscriptions of others, which a postbox hides. */
  boolean isOverseer(PeerId peer) {
    return !Mailbox.isPostbox(origin) || local.allows(peer, Right.MANAGE);
  }

  /** The subscriptions of a postbox are named by PeerId, and each peer can use only its own. */
  Permission consume(String subscription) {
    return Permission.consume(origin, Mailbox.isPostbox(origin) ? "" : subscription);
  }

  /** See {@link Permission#define}. An empty name stands for any subscription. */
  Permission define(String subscription) {
    return Permission.define(origin, Mailbox.isPostbox(origin) ? "" : subscription);
  }

  /** Returns the permission that is enough to reset or delete a subscription. */
  Permission destroy(String subscription) {
    return Permission.destroy(origin, subscription);
  }

  /**
   * Returns why a peer is refused, or null.
   *
   * @param others further permissions that suffice
   */
  @Nullable Refusal check(PeerId peer, Permission wanted, Permission... others) {
    if (authorizer.grants(peer, wanted)
        || Stream.of(others).anyMatch(other -> authorizer.grants(peer, other))) {
      return null;
    }
    Permission best =
        Stream.concat(Stream.of(wanted), Stream.of(others))
            .filter(one -> authorizer.allows(peer, one) || authorizer.isUndecided(peer, one))
            .findFirst()
            .orElse(wanted);
    Denial denial = authorizer.check(peer, best);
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
    if (!local.allows(peer, publish.right())) {
      return Refusal.DENIED;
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
