package io.kaiku.streams.bus;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.spi.ConsumerDefaults;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;

/**
 * A filter for subjects, which are tokens separated by dots. As in NATS, {@code *} matches one
 * token, and a final {@code >} matches one or more.
 */
final class SubjectPattern {

  private final String[] tokens;

  private SubjectPattern(String[] tokens) {
    this.tokens = tokens;
  }

  /** Parses a pattern. */
  static SubjectPattern of(String pattern) {
    String[] tokens = pattern.equals(ConsumerDefaults.NO_SUBJECT) ? new String[0] : split(pattern);
    for (int i = 0; i < tokens.length; i++) {
      boolean valid =
          tokens[i].equals("*")
              || (tokens[i].equals(">") && i == tokens.length - 1)
              || !hasWildcard(tokens[i]);
      if (!valid) {
        throw invalid(
            pattern,
            "has a misplaced wildcard",
            "use * as a whole token, and > only as the last token");
      }
    }
    return new SubjectPattern(tokens);
  }

  /** Rejects a subject that an event cannot have. */
  static void checkSubject(String subject) {
    var unused = split(subject);
    if (hasWildcard(subject)) {
      throw invalid(subject, "has a wildcard", "use * and > only in the filter of a consumer");
    }
  }

  /** Returns the filter that consists of some patterns. */
  static Predicate<String> filterOf(List<String> patterns) {
    List<SubjectPattern> filter = patterns.stream().map(SubjectPattern::of).toList();
    return subject -> matchesAny(filter, subject);
  }

  /** Returns whether a subject passes a filter. An empty filter passes all. */
  static boolean matchesAny(List<SubjectPattern> filter, String subject) {
    for (SubjectPattern pattern : filter) {
      if (pattern.matches(subject)) {
        return true;
      }
    }
    return filter.isEmpty();
  }

  /** Returns whether a subject matches. An event without a subject matches no pattern. */
  boolean matches(String subject) {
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

  private static String[] split(String text) {
    if (Bytes.utf8(text).size() > EventAttributes.MAX_SUBJECT_BYTES) {
      throw new KaikuException.Misconfigured(
          "subject",
          "the subject has more than " + EventAttributes.MAX_SUBJECT_BYTES + " bytes",
          "use a shorter one");
    }
    if (text.chars().anyMatch(c -> Character.isWhitespace(c) || Character.isISOControl(c))) {
      throw new KaikuException.Misconfigured(
          "subject",
          "the subject has white space or a control character",
          "separate its tokens with dots");
    }
    String[] tokens = text.split("\\.", -1);
    if (Arrays.asList(tokens).contains("")) {
      throw invalid(text, "has an empty token", "write it like eu.placed");
    }
    return tokens;
  }

  private static boolean hasWildcard(String text) {
    return text.indexOf('*') >= 0 || text.indexOf('>') >= 0;
  }

  private static KaikuException invalid(String text, String problem, String remedy) {
    return new KaikuException.Misconfigured(
        "subject", "the subject \"" + text + "\" " + problem, remedy);
  }
}
