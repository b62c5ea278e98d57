package io.kaiku.streams.bus;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.SubjectFilter;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;

/** Checks subjects, and the patterns of a {@link SubjectFilter}. */
final class SubjectPattern {
  private SubjectPattern() {}

  /** Rejects a malformed pattern. */
  static void check(String pattern) {
    String[] tokens = pattern.equals(SubjectFilter.NO_SUBJECT) ? new String[0] : split(pattern);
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
    patterns.forEach(SubjectPattern::check);
    return new SubjectFilter(patterns);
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
