package io.kaiku.kernel.access;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The rules of a policy that apply to one subject, indexed for quick decisions. Immutable. */
final class Rights {
  private final List<Grant> grants = new ArrayList<>();

  /** The targets of all grants, so that the cost of a decision does not grow with their number. */
  private final Map<Right, NameSet> targets = new EnumMap<>(Right.class);

  /** Whether the subject has the rights of owners, as every one has that is not revoked. */
  private boolean mayOwn;

  /** The short name of the subject's service, or null. */
  private @Nullable String ownName;

  /** One right of a rule, with the subscriptions that it allows for this subject. */
  private record Grant(
      Rule rule, Right right, Predicate<String> subscriptions, boolean isBorrowed) {
    boolean covers(Permission wanted) {
      return right.includes(wanted.right())
          && Rights.covers(rule.targets, wanted.target())
          && (wanted.subscription().isEmpty() || subscriptions.test(wanted.subscription()))
          && !(wanted.use() == Permission.Use.DESTROY && rule.subscriptions.isUniversal());
    }
  }

  private Rights() {
    for (Right right : Right.values()) {
      targets.put(right, new NameSet());
    }
  }

  /** Returns the rights of peers without a service name, from the rules that apply to them. */
  static Rights ofNameless(Policy policy, Predicate<Rule> applies) {
    var rights = new Rights();
    rights.mayOwn = true;
    policy.rules.stream().filter(applies).forEach(rule -> rights.add(rule, name -> false, false));
    return rights;
  }

  /** Returns the rights that a policy grants to a service by its own name. */
  static Rights ofService(Policy policy, String service) {
    var rights = new Rights();
    if (!policy.revokes(service)) {
      rights.mayOwn = true;
      rights.ownName = ServiceNames.shortForm(service);
      policy.rules.stream()
          .filter(rule -> rule.services.contains(service))
          .forEach(rule -> rights.add(rule, ServiceNames.shortForm(service)::equals, false));
    }
    return rights;
  }

  /** Returns the rights of a service, together with those of the services that it may act for. */
  static Rights ofNode(Policy policy, String service) {
    Rights rights = ofService(policy, service);
    NameSet others = rights.targetsOf(Right.ACT_FOR);
    for (Rule rule : others.isEmpty() ? List.<Rule>of() : policy.rules) {
      Predicate<String> isShared =
          name -> others.contains(name) && rule.services.contains(name) && !policy.revokes(name);
      Set<String> shortNames = new LinkedHashSet<>();
      Stream.concat(others.exact.stream(), rule.services.exact.stream())
          .filter(isShared)
          .forEach(name -> shortNames.add(ServiceNames.shortForm(name)));
      if (!shortNames.isEmpty() || others.patternsOverlap(rule.services)) {
        rights.add(rule, isShared.or(shortNames::contains), true);
      }
    }
    return rights;
  }

  private void add(Rule rule, Predicate<String> ownSubscription, boolean isBorrowed) {
    for (Right right : rule.rights) {
      if (isBorrowed && (right == Right.KEEP || right == Right.ACT_FOR)) {
        continue;
      }
      grants.add(
          new Grant(
              rule,
              right,
              rule.subscriptions.isEmpty() ? ownSubscription : rule.subscriptions::contains,
              isBorrowed));
      targets.forEach(
          (included, names) -> {
            if (right.includes(included)) {
              names.addAll(rule.targets);
            }
          });
    }
  }

  private NameSet targetsOf(Right right) {
    return Objects.requireNonNull(targets.get(right));
  }

  boolean contains(Permission wanted) {
    return (covers(targetsOf(wanted.right()), wanted.target())
            && (wanted.subscription().isEmpty() || ruleFor(wanted) != null))
        || impliesForOwners(wanted);
  }

  /** Returns whether a permission concerns an owners' topic, and needs no grant for that topic. */
  boolean impliesForOwners(Permission wanted) {
    if (!mayOwn || OwnedName.siteOf(wanted.target()) == null) {
      return false;
    }
    OwnedName owned =
        wanted.right() == Right.CONSUME && wanted.use() != Permission.Use.DESTROY
            ? OwnedName.parse(wanted.subscription())
            : null;
    if (owned == null) {
      return wanted.right() == Right.SUBSCRIBE || wanted.right() == Right.CREATE;
    }
    List<Permission> including = owned.includedIn();
    return (!including.isEmpty() && including.stream().allMatch(this::contains))
        || (ownName != null && owned.belongsTo(ownName));
  }

  /** Returns whether a grant of the subject's own lists a target by name, not by a pattern. */
  boolean names(Permission wanted) {
    return grants.stream()
        .anyMatch(
            grant ->
                !grant.isBorrowed
                    && grant.right == wanted.right()
                    && grant.rule.targets.exact.contains(wanted.target()));
  }

  /** Returns the first rule that grants a permission, or null. */
  @Nullable Rule ruleFor(Permission wanted) {
    for (Grant grant : grants) {
      if (grant.covers(wanted)) {
        return grant.rule;
      }
    }
    return null;
  }

  private static boolean covers(NameSet names, String target) {
    if (target.isEmpty()) {
      return !names.isEmpty();
    }
    return target.equals(Permission.ALL) ? names.isUniversal() : names.contains(target);
  }
}
