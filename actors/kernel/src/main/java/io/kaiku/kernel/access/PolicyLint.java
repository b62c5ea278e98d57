package io.kaiku.kernel.access;

import io.kaiku.kernel.access.PolicyTerm.Finding;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds the words of a valid policy that have no effect, or probably not the intended one.
 *
 * <p>This is separate from parsing, because all releases must accept the same signed policies and
 * give them the same meaning. For that reason, too, a deliberate name is marked only with what the
 * grammar already has: double quotes. They turn a pattern into a literal name, so a pattern is
 * marked by listing it both with and without them, which grants nothing more.
 */
final class PolicyLint {
  private static final int MAX_MESSAGES = 50;

  private PolicyLint() {}

  /** Returns the findings by line, beginning with those that prevent signing. */
  static List<Finding> check(Policy policy) {
    List<Finding> findings = new ArrayList<>(policy.commentFindings);
    var relations = new TermRelations(policy);
    Set<PolicyTerm> terms = new LinkedHashSet<>(policy.terms);
    for (PolicyTerm term : terms) {
      boolean wasExhausted = relations.isExhausted();
      var twin = new PolicyLine.Word(term.text(), !term.word().isQuoted());
      if (term.hasWildcard()
          && terms.contains(new PolicyTerm(term.kind(), term.line(), twin, term.rule()))) {
        continue;
      }
      Finding finding = checkSyntax(term);
      if (finding == null) {
        finding = checkRelations(term, relations);
      }
      if (finding != null) {
        findings.add(finding);
      }
      if (relations.isExhausted() && !wasExhausted) {
        findings.add(term.warning("and later names are too many to be compared with each other"));
      }
    }
    if (policy.rules.isEmpty() && !policy.isAudit()) {
      findings.add(new Finding(1, "the policy has no grant, so it denies everything", false));
    }
    findings.sort(
        Comparator.comparing((Finding one) -> !one.preventsSigning())
            .thenComparingInt(Finding::line));
    return List.copyOf(findings);
  }

  private static @Nullable Finding checkSyntax(PolicyTerm term) {
    return switch (term.kind()) {
      case GRANTEE, ACTED_FOR, REVOKED_SERVICE -> TermSyntax.checkService(term);
      case TARGET, SUBSCRIPTION ->
          term.word().isQuoted() ? TermSyntax.checkQuotedName(term) : TermSyntax.checkName(term);
      case SERIAL -> TermSyntax.checkSerial(term);
    };
  }

  private static @Nullable Finding checkRelations(PolicyTerm term, TermRelations relations) {
    return switch (term.kind()) {
      case GRANTEE -> relations.checkDefaultSubscription(term);
      case ACTED_FOR, REVOKED_SERVICE -> relations.checkReference(term);
      case TARGET -> relations.checkTarget(term);
      case SUBSCRIPTION, SERIAL -> null;
    };
  }

  /** Returns the first findings as messages, followed by the number of the others. */
  static List<String> messages(List<Finding> findings) {
    List<String> messages = new ArrayList<>();
    findings.stream().limit(MAX_MESSAGES).forEach(finding -> messages.add(finding.toString()));
    if (findings.size() > MAX_MESSAGES) {
      messages.add("further problems that are not shown: " + (findings.size() - MAX_MESSAGES));
    }
    return List.copyOf(messages);
  }
}
