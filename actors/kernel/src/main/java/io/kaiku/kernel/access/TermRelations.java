package io.kaiku.kernel.access;

import io.kaiku.kernel.access.PolicyTerm.Finding;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/** Finds the mistakes that show when a term is compared with the other lines of its policy. */
final class TermRelations {
  /** Bounds the work, which grows with the square of the number of names. */
  private static final long MAX_COMPARISONS = 5_000_000;

  private final Policy policy;
  private final NameSet grantees = new NameSet();
  private final Map<Right, NameSet> targets = new EnumMap<>(Right.class);

  /** The consumers without {@code as} so far, by the name of their subscription. */
  private final Map<String, List<PolicyTerm>> consumers = new LinkedHashMap<>();

  private long comparisons;

  TermRelations(Policy policy) {
    this.policy = policy;
    for (Rule rule : policy.rules) {
      grantees.addAll(rule.services);
      for (Right right : Right.values()) {
        if (rule.rights.stream().anyMatch(granted -> granted.includes(right))) {
          targetsOf(right).addAll(rule.targets);
        }
      }
    }
  }

  private NameSet targetsOf(Right right) {
    return targets.computeIfAbsent(right, same -> new NameSet());
  }

  /** Returns whether the limit of comparisons has been reached, so that some were left out. */
  boolean isExhausted() {
    return comparisons > MAX_COMPARISONS;
  }

  private boolean mayCompare(long count) {
    comparisons += count;
    return !isExhausted();
  }

  /**
   * Checks that a service that is revoked or acted for is one to which the policy grants rights.
   */
  @Nullable Finding checkReference(PolicyTerm term) {
    String name = term.text();
    if (term.word().isQuoted() || grantees.exact.contains(name) || !mayCompare(grantees.size())) {
      return null;
    }
    boolean isRevoked = term.kind() == PolicyTerm.Kind.REVOKED_SERVICE;
    String meant =
        find(grantees, name, (one, other) -> abbreviates(one, other) && !policy.revokes(other));
    if (isRevoked && meant != null) {
      return term.fault(
          "does not revoke " + meant + ", because the whole name must match" + term.howToConfirm());
    }
    String similar = find(grantees, name, TermRelations::resembles);
    if (NameSet.of(term.word()).overlaps(grantees) && (similar == null || !isRevoked)) {
      return null;
    }
    return term.warning(
        "is not a service that a grant names"
            + (similar == null ? "" : ", but resembles " + similar)
            + term.howToConfirm());
  }

  /**
   * Reports a target that no service may use from the other side, if that is allowed for a similar
   * name. Without such a name, the other side has probably yet to be added.
   */
  @Nullable Finding checkTarget(PolicyTerm term) {
    if (term.word().isQuoted()) {
      return null;
    }
    for (Right right : ruleOf(term).rights) {
      Right opposite = oppositeOf(right);
      NameSet names = targetsOf(opposite);
      if (names.exact.contains(term.text())
          || !mayCompare(names.size())
          || NameSet.of(term.word()).overlaps(names)) {
        continue;
      }
      String similar = find(names, term.text(), TermRelations::resembles);
      if (similar != null) {
        return term.warning(
            "matches nothing that a service may "
                + opposite.keyword()
                + ", but resembles "
                + PolicyLine.quote(similar)
                + term.howToConfirm());
      }
    }
    return null;
  }

  private static Right oppositeOf(Right right) {
    return switch (right) {
      case PUBLISH -> Right.SUBSCRIBE;
      case SUBSCRIBE, CONSUME, KEEP, CREATE, MANAGE -> Right.PUBLISH;
      case CALL -> Right.SERVE;
      case SERVE -> Right.CALL;
      case ACT_FOR -> Right.ACT_FOR;
    };
  }

  /** Reports services that get the same subscription of a topic, because they lack {@code as}. */
  @Nullable Finding checkDefaultSubscription(PolicyTerm term) {
    Rule rule = ruleOf(term);
    if (!rule.rights.contains(Right.CONSUME)
        || !rule.subscriptions.isEmpty()
        || policy.revokes(term.text())) {
      return null;
    }
    String name = ServiceNames.shortForm(term.text());
    String risk = ", so each can consume, reset and delete it; name the subscriptions with 'as'";
    if (wildcards(term.text()) > wildcards(name)) {
      return term.warning("matches services that share the default subscription " + name + risk);
    }
    if (term.hasWildcard() && mayCompare(grantees.size())) {
      NameSet pattern = NameSet.of(term.word());
      Map<String, String> byShortForm = new LinkedHashMap<>();
      for (String service : grantees.exact) {
        if (pattern.contains(service) && !policy.revokes(service)) {
          String other = byShortForm.put(ServiceNames.shortForm(service), service);
          if (other != null) {
            return term.warning(
                "gives " + other + " and " + service + " one default subscription" + risk);
          }
        }
      }
    }
    List<PolicyTerm> earlier = consumers.computeIfAbsent(name, same -> new ArrayList<>());
    for (PolicyTerm other : earlier) {
      NameSet topics = ruleOf(other).targets;
      if (mayCompare((long) topics.size() * rule.targets.size())
          && !other.text().equals(term.text())
          && topics.overlaps(rule.targets)) {
        return term.warning(
            "shares the default subscription "
                + name
                + " with "
                + other.text()
                + " in line "
                + other.line()
                + risk);
      }
    }
    if (!isExhausted()) {
      earlier.add(term);
    }
    return null;
  }

  private static long wildcards(String text) {
    return text.chars().filter(c -> c == '*').count();
  }

  private static Rule ruleOf(PolicyTerm term) {
    return Objects.requireNonNull(term.rule());
  }

  private static @Nullable String find(
      NameSet names, String name, BiPredicate<String, String> relation) {
    return names.exact.stream().filter(one -> relation.test(name, one)).findFirst().orElse(null);
  }

  /** Returns whether either name consists of the first segments, or the last one, of the other. */
  private static boolean abbreviates(String one, String other) {
    String part = one.length() < other.length() ? one : other;
    String whole = one.length() < other.length() ? other : one;
    int rest = whole.length() - part.length();
    return rest > 0
        && ((whole.startsWith(part) && "./:".indexOf(whole.charAt(part.length())) >= 0)
            || (whole.endsWith(part) && "/:".indexOf(whole.charAt(rest - 1)) >= 0));
  }

  /** Returns whether names differ only in case, by a qualifier, or by one typing error. */
  private static boolean resembles(String one, String other) {
    String a = one.toLowerCase(Locale.ROOT);
    String b = other.toLowerCase(Locale.ROOT);
    int start = 0;
    int endA = a.length();
    int endB = b.length();
    while (start < endA && start < endB && a.charAt(start) == b.charAt(start)) {
      start++;
    }
    while (start < endA && start < endB && a.charAt(endA - 1) == b.charAt(endB - 1)) {
      endA--;
      endB--;
    }
    boolean isSwap =
        endA == start + 2
            && endB == endA
            && a.charAt(start) == b.charAt(start + 1)
            && a.charAt(start + 1) == b.charAt(start);
    boolean isQualified = start == 0 && endB == 0 && endA > 0 && a.charAt(endA - 1) == '.';
    return Math.max(endA, endB) <= start + 1 || isSwap || isQualified || abbreviates(a, b);
  }
}
