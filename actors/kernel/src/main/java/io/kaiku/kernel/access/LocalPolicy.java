package io.kaiku.kernel.access;

import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * What a peer's own access lists allow on one topic or service. Every list is translated into this
 * form, which {@link Authorizer#under} then requires beside the signed policy. A right that it does
 * not limit is left to that policy. Immutable, although a test for a peer may change its result.
 */
public final class LocalPolicy {
  /** The policy of a peer without lists. */
  public static final LocalPolicy OPEN = new LocalPolicy(new EnumMap<>(Right.class));

  private final Map<Right, Predicate<PeerId>> grantees;

  private LocalPolicy(Map<Right, Predicate<PeerId>> grantees) {
    this.grantees = grantees;
  }

  /** Returns a copy in which only listed peers have a right. A null list limits nothing. */
  public LocalPolicy limit(Right right, @Nullable Collection<PeerId> list) {
    if (list == null) {
      return this;
    }
    Set<PeerId> peers = list instanceof Set<PeerId> set ? set : new LinkedHashSet<>(list);
    return limitTo(right, peers::contains);
  }

  /**
   * Returns a copy in which only peers that also pass a test have a right. A peer that may not
   * subscribe may not consume either.
   *
   * @param test must not block
   */
  public LocalPolicy limitTo(Right right, Predicate<PeerId> test) {
    Map<Right, Predicate<PeerId>> limits = new EnumMap<>(grantees);
    limits.merge(right, test, Predicate::and);
    if (right == Right.SUBSCRIBE) {
      limits.merge(Right.CONSUME, test, Predicate::and);
    }
    return new LocalPolicy(limits);
  }

  /** Returns whether a peer has a right. */
  public boolean allows(PeerId peer, Right right) {
    Predicate<PeerId> test = grantees.get(right);
    return test == null || test.test(peer);
  }

  /** Returns whether no limit excludes a peer. */
  public boolean allowsAll(PeerId peer) {
    return grantees.values().stream().allMatch(test -> test.test(peer));
  }

  boolean allows(PeerId peer, Permission wanted) {
    return allows(peer, rightFor(wanted));
  }

  boolean limits(Permission wanted) {
    return grantees.containsKey(rightFor(wanted));
  }

  boolean isOpen() {
    return grantees.isEmpty();
  }

  /** Lists name no subscriptions, so a change of one counts as a change of the topic. */
  private static Right rightFor(Permission wanted) {
    return switch (wanted.use()) {
      case ORDINARY -> wanted.right();
      case DEFINE -> Right.CREATE;
      case DESTROY -> Right.MANAGE;
    };
  }
}
