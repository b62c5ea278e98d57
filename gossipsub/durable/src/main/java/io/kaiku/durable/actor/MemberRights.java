package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides with which peers this keeper may share the log of a group. One log carries all topics, so
 * a member needs the right to keep each of them.
 *
 * <p>A topic that this keeper may not keep either is not held against another member. This keeper
 * accepts no events for it, and removing one topic from the policy must not stop all others.
 * Thread-safe.
 */
final class MemberRights {
  private static final Permission ANY_TOPIC = new Permission(Right.KEEP, "");

  private final PeerId self;
  private final TopicLists lists;
  private final CatalogueMirror mirror;

  /** The results for the admitted peers, because each request of the log needs one. */
  private final Map<PeerId, Optional<Denial>> denials = new HashMap<>();

  private Authorizer authorizer = Authorizer.LISTS_ONLY;
  private long revision;

  MemberRights(PeerId self, TopicLists lists, CatalogueMirror mirror) {
    this.self = self;
    this.lists = lists;
    this.mirror = mirror;
  }

  /** Returns why a peer, which may be this one, cannot act as a member now, or null. */
  @Nullable Denial denialOf(PeerId member) {
    return lists.authorizer().needsPolicy() ? memoized(member) : null;
  }

  private synchronized @Nullable Denial memoized(PeerId member) {
    if (!authorizer.equals(lists.authorizer()) || revision != mirror.revision()) {
      authorizer = lists.authorizer();
      revision = mirror.revision();
      denials.clear();
    }
    return authorizer.admits(member)
        ? denials.computeIfAbsent(member, this::decide).orElse(null)
        : new Denial(Denial.Kind.UNIDENTIFIED, member.toString(), ANY_TOPIC);
  }

  private Optional<Denial> decide(PeerId member) {
    if (authorizer.policy() == null) {
      return Optional.of(new Denial(Denial.Kind.NO_POLICY, member.toString(), ANY_TOPIC));
    }
    Stream<Permission> topics =
        mirror.names().stream()
            .sorted()
            .map(topic -> new Permission(Right.KEEP, topic))
            .filter(keep -> member.equals(self) || authorizer.ruleOut(self, null, keep) == null);
    return Stream.concat(topics, Stream.of(ANY_TOPIC))
        .map(keep -> authorizer.check(member, keep))
        .filter(Objects::nonNull)
        .findFirst();
  }

  /**
   * Returns why a peer is certain not to be allowed a topic, or null. A member that has long been
   * down has no credential, and is checked when it returns.
   */
  @Nullable Denial denialOf(PeerId member, String topic) {
    return lists.authorizer().ruleOut(member, null, new Permission(Right.KEEP, topic));
  }

  /** Returns why the policy is certain to refuse a request to the catalogue, or null. */
  @Nullable Denial denialOf(PeerId peer, CatalogueRequest request) {
    Right right = request.kind() == CatalogueRequest.Kind.DECLARE ? Right.CREATE : Right.MANAGE;
    String target = request.name().isEmpty() ? Permission.ALL : request.name();
    return lists.authorizer().ruleOut(peer, null, new Permission(right, target));
  }

  /** Returns whether a peer is an instance of this keeper's service, and may act as a member. */
  boolean isSameService(PeerId peer) {
    Authorizer current = lists.authorizer();
    String service = current.serviceOf(peer);
    return service != null && service.equals(current.serviceOf(self)) && denialOf(peer) == null;
  }
}
