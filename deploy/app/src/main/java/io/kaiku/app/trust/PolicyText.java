package io.kaiku.app.trust;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;

/** Reads and extends the text of a policy. */
final class PolicyText {
  private PolicyText() {}

  /** Decodes the file as the parser has, and converts its line ends to LF. */
  static String of(Policy policy) {
    try (TextReader reader = TextReader.of(policy.text())) {
      return new String(policy.text().toArray(), reader.charset())
          .replace("\uFEFF", "")
          .replaceAll("\r\n?", "\n");
    } catch (IOException e) {
      throw new UncheckedIOException("the text of a parsed policy cannot be read again", e);
    }
  }

  /**
   * Returns a policy with further revocations.
   *
   * @param revoked such as {@code service billing}
   */
  static Policy revoking(Policy policy, List<String> revoked) {
    var text = new StringBuilder(of(policy).stripTrailing()).append('\n');
    for (String one : revoked) {
      // These forms confirm a word that the check of a new policy could take for a mistake.
      String confirmed =
          one.replaceFirst("^service (.*)", "service \"$1\"")
              .replaceFirst("^certificate ", "certificate 0x");
      text.append("revoke ").append(confirmed).append('\n');
    }
    try {
      return revoked.isEmpty() ? policy : Policy.parse(Bytes.utf8(text.toString()));
    } catch (MalformedException e) {
      throw new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage()), e);
    }
  }
}
