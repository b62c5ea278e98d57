package io.kaiku.kernel.access;

import org.jspecify.annotations.Nullable;

/**
 * A word of a policy that its author chooses freely, with its place. Keywords, rights and PeerIds
 * are no terms, because the parser either applies or rejects them.
 *
 * @param rule the grant that contains it, or null in a revocation
 */
record PolicyTerm(Kind kind, int line, PolicyLine.Word word, @Nullable Rule rule) {

  /** The positions in which a term can occur. */
  enum Kind {
    GRANTEE,
    TARGET,
    SUBSCRIPTION,
    ACTED_FOR,
    REVOKED_SERVICE,
    SERIAL
  }

  /**
   * The reason why a term may not have the effect that its author expects.
   *
   * @param preventsSigning false if the term is also plausible as it stands
   */
  record Finding(int line, String text, boolean preventsSigning) {
    @Override
    public String toString() {
      return "line " + line + ": " + text;
    }
  }

  String text() {
    return word.text();
  }

  boolean hasWildcard() {
    return text().contains("*");
  }

  Finding fault(String problem) {
    return new Finding(line, PolicyLine.quote(word) + " " + problem, true);
  }

  Finding warning(String problem) {
    return new Finding(line, PolicyLine.quote(word) + " " + problem, false);
  }

  /** Returns the end of a message, which says how to mark this term as deliberate. */
  String howToConfirm() {
    return hasWildcard()
        ? ". If the pattern is intended, list it a second time in double quotes"
        : ". If the name is intended, put it in double quotes";
  }
}
