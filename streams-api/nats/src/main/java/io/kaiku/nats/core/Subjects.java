package io.kaiku.nats.core;

import java.util.stream.Stream;

/**
 * The syntax of NATS subjects: tokens between dots, where {@code *} and {@code >} are wildcards.
 */
public final class Subjects {
  /** It bounds the depth of a {@link SubjectIndex}. */
  public static final int MAX_TOKENS = 64;

  private Subjects() {}

  /** Returns whether a text is a subject or a pattern. */
  public static boolean isPattern(String text) {
    String[] tokens = split(text);
    for (int i = 0; i < tokens.length; i++) {
      boolean isWildcard =
          tokens[i].equals("*") || (tokens[i].equals(">") && i == tokens.length - 1);
      if (tokens[i].isEmpty() || (hasWildcard(tokens[i]) && !isWildcard)) {
        return false;
      }
    }
    return tokens.length <= MAX_TOKENS && text.chars().allMatch(c -> c > ' ' && c != 127);
  }

  /** Returns whether a text is a subject without wildcards. */
  public static boolean isLiteral(String text) {
    return !hasWildcard(text) && isPattern(text);
  }

  public static boolean hasWildcard(String text) {
    return text.indexOf('*') >= 0 || text.indexOf('>') >= 0;
  }

  /** Returns whether a pattern matches a subject. */
  public static boolean matches(String pattern, String subject) {
    String[] wanted = split(pattern);
    String[] tokens = split(subject);
    for (int i = 0; i < wanted.length && i < tokens.length; i++) {
      if (wanted[i].equals(">")) {
        return true;
      } else if (!wanted[i].equals("*") && !wanted[i].equals(tokens[i])) {
        return false;
      }
    }
    return wanted.length == tokens.length;
  }

  /** Returns whether some subject matches two patterns. */
  public static boolean overlap(String one, String other) {
    String[] some = split(one);
    String[] others = split(other);
    for (int i = 0; i < some.length && i < others.length; i++) {
      if (some[i].equals(">") || others[i].equals(">")) {
        return true;
      } else if (!some[i].equals("*") && !others[i].equals("*") && !some[i].equals(others[i])) {
        return false;
      }
    }
    return some.length == others.length;
  }

  /** Returns whether a pattern matches all subjects that another does. */
  public static boolean covers(String pattern, String other) {
    return matches(pattern, other) && (pattern.endsWith(">") || !other.endsWith(">"));
  }

  public static String[] split(String subject) {
    return subject.split("\\.", -1);
  }

  /**
   * Returns whether a subject or a pattern is an inbox, also with a prefix like {@code _INBOX_a}.
   */
  public static boolean isInbox(String subject) {
    return subject.startsWith("_INBOX");
  }

  /** Returns whether a subject or a pattern belongs to JetStream or to the system account. */
  public static boolean isReserved(String subject) {
    return subject.startsWith("$")
        && Stream.of("$JS.", "$KV.", "$O.", "$SYS.").anyMatch(subject::startsWith);
  }
}
