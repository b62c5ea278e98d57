package io.kaiku.trust;

import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;

/** Reads and edits the text of a policy. */
public final class PolicyText {
  private PolicyText() {}

  /** Decodes the file as the parser has, and converts its line ends to LF. */
  public static String of(Policy policy) {
    try (TextReader reader = TextReader.of(policy.text())) {
      return reader.remainingText();
    } catch (IOException e) {
      throw new UncheckedIOException("the text of a parsed policy cannot be read again", e);
    }
  }

  /**
   * Returns a policy with further revocations.
   *
   * @param revoked such as {@code service billing}
   * @throws IllegalArgumentException if the policy becomes too large
   */
  public static Policy revoking(Policy policy, List<String> revoked) {
    var text = new StringBuilder(of(policy).stripTrailing()).append('\n');
    for (String one : revoked) {
      // These forms confirm a word that the check of a new policy could take for a mistake.
      String confirmed =
          one.replaceFirst("^service (.*)", "service \"$1\"")
              .replaceFirst("^certificate ", "certificate 0x");
      text.append("revoke ").append(confirmed).append('\n');
    }
    return revoked.isEmpty() ? policy : parse(text.toString());
  }

  /** Returns a policy with or without the line {@code admit anyone}. */
  public static Policy admitting(Policy policy, boolean admitsAnyone) {
    if (policy.admitsAnyone() == admitsAnyone) {
      return policy;
    }
    return parse(
        admitsAnyone
            ? of(policy).stripTrailing() + "\nadmit anyone\n"
            : of(policy).replaceAll("(?m)^\\h*admit\\h+anyone\\b.*\\n?", ""));
  }

  private static Policy parse(String text) {
    try {
      return Policy.parse(Bytes.utf8(text));
    } catch (MalformedException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }
}
