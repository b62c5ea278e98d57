package io.kaiku.gossipsub.core.rpc;

import java.util.List;
import java.util.function.Predicate;

/**
 * Matches the subjects of events, which are tokens separated by dots, against patterns. As in NATS,
 * {@code *} matches one token, and a final {@code >} matches one or more. Without patterns, it
 * passes all events. Immutable.
 */
public final class SubjectFilter implements Predicate<String> {
  /** The only pattern that matches an event without a subject. */
  public static final String NO_SUBJECT = "..";

  private final String[][] patterns;

  /** Creates a filter. It does not check the patterns. */
  public SubjectFilter(List<String> patterns) {
    this.patterns =
        patterns.stream()
            .map(pattern -> pattern.equals(NO_SUBJECT) ? new String[0] : pattern.split("\\.", -1))
            .toArray(String[][]::new);
  }

  @Override
  public boolean test(String subject) {
    for (String[] tokens : patterns) {
      if (matches(tokens, subject)) {
        return true;
      }
    }
    return patterns.length == 0;
  }

  private static boolean matches(String[] tokens, String subject) {
    int start = 0;
    for (String token : tokens) {
      if (start >= subject.length()) {
        return false;
      }
      if (token.equals(">")) {
        return true;
      }
      int dot = subject.indexOf('.', start);
      int end = dot < 0 ? subject.length() : dot;
      if (!token.equals("*")
          && !(end - start == token.length() && subject.startsWith(token, start))) {
        return false;
      }
      start = end + 1;
    }
    return tokens.length == 0 ? subject.isEmpty() : start > subject.length();
  }
}
