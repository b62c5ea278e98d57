package io.kaiku.kernel.access;

import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Makes every access decision of a peer. A permission must be granted both by the signed policy, if
 * the network uses certificates, and by the {@link LocalPolicy} of its target; see {@link #under}.
 *
 * <p>It is an immutable snapshot of the policy and of the verified service names, so any thread may
 * use it. The methods named {@code check} report what the policy denies to an {@link Observer}.
 */
public final class Authorizer {
  /** The authorizer of a peer without certificates, for which only the access lists count. */
  public static final Authorizer LISTS_ONLY = new Authorizer(null, null);

  /** The header of an event or a call that names the service for which its sender acts. */
  public static final String ACTING_FOR_HEADER = "kaiku-acting-for";

  private static final int MAX_MEMOIZED = 1_024;

  /** Null if only the lists count. */
  private final @Nullable Observer observer;

  private final @Nullable Policy policy;
  private final Map<PeerId, Rights> byPeer;
  private final @Nullable Rights ofMembers;
  private final @Nullable Rights ofAnyone;
  private final @Nullable Rights ofEveryService;
  private final Map<String, Rights> byService;
  private final LocalPolicy local;

  /** Memoizes the rights that services have by their own names. */
  private final Map<String, Rights> ownRights;

  private final Map<PeerId, String> services;
  private final Set<PeerId> members;

  /** Receives what the policy denies. It may be called on any thread, and must not block. */
  @FunctionalInterface
  public interface Observer {
    /** Receives a denial, which is not enforced if the policy is in audit mode. */
    void onDenied(Denial denial, boolean isEnforced);
  }

  private Authorizer(@Nullable Policy policy, @Nullable Observer observer) {
    this.policy = policy;
    this.observer = observer;
    this.local = LocalPolicy.OPEN;
    this.byService = Collections.emptyMap();
    this.services = Collections.emptyMap();
    this.members = Collections.emptySet();
    this.byPeer = new LinkedHashMap<>();
    this.ownRights = new ConcurrentHashMap<>();
    this.ofMembers = policy == null ? null : Rights.ofNameless(policy, rule -> rule.isForMembers);
    this.ofAnyone = policy == null ? null : Rights.ofNameless(policy, rule -> true);
    this.ofEveryService =
        policy == null ? null : Rights.ofNameless(policy, rule -> rule.services.isUniversal());
    if (policy != null) {
      for (Rule rule : policy.rules) {
        for (PeerId peer : rule.peers) {
          byPeer.computeIfAbsent(
              peer, same -> Rights.ofNameless(policy, other -> other.peers.contains(peer)));
        }
      }
    }
  }

  private Authorizer(
      Authorizer earlier,
      Map<PeerId, String> services,
      Set<PeerId> members,
      Map<String, Rights> byService,
      LocalPolicy local) {
    this.policy = earlier.policy;
    this.observer = earlier.observer;
    this.byPeer = earlier.byPeer;
    this.ownRights = earlier.ownRights;
    this.ofMembers = earlier.ofMembers;
    this.ofAnyone = earlier.ofAnyone;
    this.ofEveryService = earlier.ofEveryService;
    this.services = services;
    this.members = members;
    this.byService = byService;
    this.local = local;
  }

  /**
   * Returns an authorizer that knows no peer yet.
   *
   * @param policy null to deny everything
   */
  public static Authorizer of(@Nullable Policy policy, Observer observer) {
    return new Authorizer(policy, observer);
  }

  /**
   * Returns a copy in which the given peers replace the known ones.
   *
   * @param verified the service name of each peer whose credential is valid and not revoked
   * @param listed the peers on the member list
   */
  public Authorizer withPeers(Map<PeerId, String> verified, Set<PeerId> listed) {
    Map<String, Rights> rights = new LinkedHashMap<>();
    Policy current = policy;
    if (current != null) {
      for (String service : verified.values()) {
        rights.computeIfAbsent(
            service,
            same ->
                Objects.requireNonNullElseGet(
                    byService.get(service), () -> Rights.ofNode(current, service)));
      }
    }
    return new Authorizer(
        this, new LinkedHashMap<>(verified), new LinkedHashSet<>(listed), rights, local);
  }

  /**
   * Returns the authorizer for one topic or service, whose decisions about peers also need the
   * consent of its local policy. No mode of the signed policy waives that.
   */
  public Authorizer under(LocalPolicy lists) {
    return lists.isOpen() && local.isOpen()
        ? this
        : new Authorizer(this, services, members, byService, lists);
  }

  /** Returns whether the network uses certificates, so that a policy is needed. */
  public boolean needsPolicy() {
    return observer != null;
  }

  /** Returns the policy in effect, or null. */
  public @Nullable Policy policy() {
    return policy;
  }

  /** Returns the verified service name of a peer, or null. */
  public @Nullable String serviceOf(PeerId peer) {
    return services.get(peer);
  }

  /** Returns a PeerId for a message, followed by its service name if it has one. */
  public String describe(PeerId peer) {
    String service = services.get(peer);
    return service == null ? peer.toString() : peer + " (" + service + ")";
  }

  /** Returns whether a peer is on the member list. */
  public boolean isMember(PeerId peer) {
    return members.contains(peer);
  }

  /** Returns whether the policy {@linkplain Policy#admitsAnyone admits anyone}. */
  public boolean admitsAnyone() {
    return policy != null && policy.admitsAnyone();
  }

  /** Returns whether a peer has a valid credential or needs none, and is not revoked. */
  public boolean admits(PeerId peer) {
    return observer == null
        || ((services.containsKey(peer) || members.contains(peer) || admitsAnyone())
            && (policy == null || !policy.revokes(peer)));
  }

  /** Returns whether another snapshot is certain to make the same decisions about a peer. */
  @SuppressWarnings("ReferenceEquality") // A new policy is a new instance.
  public boolean agreesWith(Authorizer other, PeerId peer) {
    return policy == other.policy
        && needsPolicy() == other.needsPolicy()
        && Objects.equals(services.get(peer), other.services.get(peer))
        && members.contains(peer) == other.members.contains(peer);
  }

  /** Returns why a peer lacks a permission, or null if it has it. */
  public @Nullable Denial check(PeerId peer, Permission wanted) {
    Denial denial = denialOf(peer, wanted);
    return denial == null || denial.kind() == Denial.Kind.UNLISTED
        ? denial
        : report(denial, isAudited(peer));
  }

  /**
   * Returns whether a peer that has announced an offer in the service directory may be selected. An
   * offer can outlive the credential of its peer, so a denial is reported only for an admitted
   * peer.
   */
  public boolean selects(PeerId peer, Permission wanted) {
    return admits(peer) ? check(peer, wanted) == null : allows(peer, wanted);
  }

  /** Returns whether a denial would only mean that a policy or a credential has yet to arrive. */
  public boolean isUndecided(PeerId peer, Permission wanted) {
    Denial denial = denialOf(peer, wanted);
    return denial != null && denial.isTemporary();
  }

  /**
   * Returns why a peer is certain to lack a permission, or null if it has it or may turn out to
   * have it once the first policy or its credential arrives. It reports nothing.
   *
   * @param formerService the name in a credential of the peer that may since have expired or been
   *     revoked, or null
   */
  public @Nullable Denial ruleOut(PeerId peer, @Nullable String formerService, Permission wanted) {
    if (!local.allows(peer, wanted)) {
      return denialOf(peer, wanted);
    }
    if (policy == null || allows(peer, wanted)) {
      return null;
    }
    if (services.containsKey(peer) || policy.revokes(peer)) {
      return denialOf(peer, wanted);
    }
    if (formerService != null) {
      return allowsService(formerService, wanted)
          ? null
          : new Denial(Denial.Kind.NOT_GRANTED, formerService, wanted);
    }
    boolean isPossible =
        !members.contains(peer)
            && (policy.isAudit()
                || Objects.requireNonNull(ofAnyone)
                    .contains(new Permission(wanted.right(), wanted.target())));
    return isPossible ? null : new Denial(Denial.Kind.NOT_GRANTED, subjectOf(peer), wanted);
  }

  /** Returns why a service lacks a permission by its own name, or null if it has it. */
  public @Nullable Denial checkService(String service, Permission wanted) {
    if (policy == null) {
      return observer == null
          ? null
          : report(new Denial(Denial.Kind.NO_POLICY, service, wanted), false);
    }
    if (ownRightsOf(policy, service).contains(wanted)) {
      return null;
    }
    return report(
        new Denial(Denial.Kind.NOT_GRANTED, service, wanted),
        policy.waivesRights() && !policy.revokes(service));
  }

  /**
   * Returns why a node may not use a permission on behalf of a service, or null if it may. The
   * service can be the node's own.
   */
  public @Nullable Denial checkActing(String node, String service, Permission wanted) {
    Denial denial =
        service.equals(node) ? null : checkService(node, new Permission(Right.ACT_FOR, service));
    return denial == null ? checkService(service, wanted) : denial;
  }

  /** Returns whether {@link #checkActing} would return null. It reports nothing. */
  public boolean allowsActing(String node, String service, Permission wanted) {
    return (service.equals(node) || allowsService(node, new Permission(Right.ACT_FOR, service)))
        && allowsService(service, wanted);
  }

  private boolean allowsService(String service, Permission wanted) {
    return policy == null
        ? observer == null
        : ownRightsOf(policy, service).contains(wanted)
            || (policy.waivesRights() && !policy.revokes(service));
  }

  /** Returns whether a peer may pass, also in audit mode. It reports nothing. */
  public boolean allows(PeerId peer, Permission wanted) {
    return local.allows(peer, wanted)
        && (grants(peer, wanted, Rights::contains) || isAudited(peer));
  }

  /**
   * Returns whether every admitted peer may pass, so that it does not matter which of them asks. It
   * reports nothing.
   */
  public boolean allowsEveryone(Permission wanted) {
    if (local.limits(wanted)) {
      return false;
    }
    if (policy == null) {
      return observer == null;
    }
    return policy.waivesRights()
        || (Objects.requireNonNull(ofEveryService).contains(wanted)
            && (members.isEmpty() || Objects.requireNonNull(ofMembers).contains(wanted)));
  }

  /** Returns whether a peer would pass if the policy were enforced. It reports nothing. */
  public boolean grants(PeerId peer, Permission wanted) {
    return local.allows(peer, wanted) && grants(peer, wanted, Rights::contains);
  }

  /**
   * Returns whether the policy grants a peer a permission by the name of its target. No wildcard,
   * no service that the peer acts for, and no audit mode is sufficient. It reports nothing.
   */
  public boolean grantsByName(PeerId peer, Permission wanted) {
    return local.allows(peer, wanted) && grants(peer, wanted, Rights::names);
  }

  private boolean grants(PeerId peer, Permission wanted, BiPredicate<Rights, Permission> test) {
    if (observer == null) {
      return true;
    }
    if (policy == null || policy.revokes(peer)) {
      return false;
    }
    String service = services.get(peer);
    Rights rights =
        service != null ? byService.get(service) : members.contains(peer) ? ofMembers : null;
    if (rights != null && test.test(rights, wanted)) {
      return true;
    }
    Rights own = byPeer.get(peer);
    return own != null && test.test(own, wanted);
  }

  /**
   * Returns the service to which an event or a call is attributed: the one that its sender acts
   * for, if the policy allows that and gives that service the permission, and otherwise the sender.
   *
   * @param sender the verified service name of the sender, or null if it has none
   * @param actingFor the value of {@link #ACTING_FOR_HEADER}, or null
   */
  public @Nullable String attribute(
      @Nullable String sender, @Nullable String actingFor, Permission used) {
    boolean isPermitted =
        policy != null
            && sender != null
            && actingFor != null
            && ServiceNames.isValid(actingFor)
            && ownRightsOf(policy, sender).contains(new Permission(Right.ACT_FOR, actingFor))
            && ((policy.isAudit() && !policy.revokes(actingFor))
                || ownRightsOf(policy, actingFor).contains(used));
    return isPermitted ? actingFor : sender;
  }

  private Rights ownRightsOf(Policy current, String service) {
    if (ownRights.size() > MAX_MEMOIZED) {
      ownRights.clear();
    }
    return ownRights.computeIfAbsent(service, same -> Rights.ofService(current, service));
  }

  /** The audit mode waives missing rights, but neither a missing identity nor a revocation. */
  private boolean isAudited(PeerId peer) {
    return policy != null
        && policy.waivesRights()
        && (admits(peer) || (byPeer.containsKey(peer) && !policy.revokes(peer)));
  }

  private @Nullable Denial denialOf(PeerId peer, Permission wanted) {
    if (!local.allows(peer, wanted)) {
      return new Denial(Denial.Kind.UNLISTED, subjectOf(peer), wanted);
    }
    // Only for a service is it worth reporting what will be denied once the network is closed.
    if (grants(peer, wanted, Rights::contains)
        || (admitsAnyone() && admits(peer) && !services.containsKey(peer))) {
      return null;
    }
    Denial.Kind kind =
        policy == null
            ? Denial.Kind.NO_POLICY
            : admits(peer) || byPeer.containsKey(peer) || policy.revokes(peer)
                ? Denial.Kind.NOT_GRANTED
                : Denial.Kind.UNIDENTIFIED;
    return new Denial(kind, subjectOf(peer), wanted);
  }

  private String subjectOf(PeerId peer) {
    return Objects.requireNonNullElseGet(services.get(peer), peer::toString);
  }

  /** Passes a denial to the observer, and returns it if it is enforced. */
  private @Nullable Denial report(Denial denial, boolean isWaived) {
    if (observer != null) {
      observer.onDenied(denial, !isWaived);
    }
    return isWaived ? null : denial;
  }
}
