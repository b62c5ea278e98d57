package io.kaiku.app.cli;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Keys;
import io.kaiku.streams.PeerBuilder;
import java.io.Console;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * The options that supply the password of an encrypted key file: from a file or a terminal prompt,
 * but never as an argument.
 */
public final class PasswordOptions {
  private static final int MAX_BYTES = 1 << 20;

  /**
   * Matches a blank line, or a comment that is not a single word: "#x7Gq" may well be a password.
   */
  private static final Pattern SKIPPED = Pattern.compile("\\s*(#+|#.*\\s\\S.*)?\\s*");

  @Option(
      names = "--password-file",
      paramLabel = "FILE",
      description =
          "Read the key file's password from the first line of FILE that is not a comment.")
  private @Nullable Path file;

  @Option(names = "--ask-password", description = "Prompt for the key file's password.")
  private boolean prompt;

  /** Returns the key file, which is encrypted if a password is given. */
  public Keys keys(Path key) {
    return password().map(secret -> Keys.encrypted(key, secret)).orElseGet(() -> Keys.plain(key));
  }

  /** Sets the key file that the peer creates at its start, encrypted if a password is given. */
  public PeerBuilder keyFile(PeerBuilder peer, Path key) {
    return password().map(secret -> peer.keyFile(key, secret)).orElseGet(() -> peer.keyFile(key));
  }

  /** Loads the key file, trying each candidate password of the password file. */
  public Identity load(Path key) {
    if (file == null) {
      return keys(key).load();
    }
    var passwords = candidates(file);
    try {
      return Keys.encrypted(key, passwords.getFirst().toCharArray()).load();
    } catch (KaikuException.KeyUnusable e) {
      if (passwords.size() == 1) {
        throw e;
      }
      try {
        return Keys.encrypted(key, passwords.getLast().toCharArray()).load();
      } catch (KaikuException.KeyUnusable second) {
        e.addSuppressed(second);
        throw e;
      }
    }
  }

  /** Returns whether the password is typed at the terminal. */
  public boolean prompts() {
    return prompt && file == null;
  }

  private Optional<char[]> password() {
    if (file != null) {
      return Optional.of(candidates(file).getFirst().toCharArray());
    }
    return prompt ? Optional.of(readFromTerminal()) : Optional.empty();
  }

  /**
   * Reads a password file, and returns the passwords to try in order. The first is the file's first
   * line that is not skipped as a comment or blank, including its spaces; if all lines are skipped,
   * it is the first line. The second is the file's unprocessed first line, if that differs: an
   * existing key may be encrypted with that line even if it is a comment or starts with a byte
   * order mark.
   */
  static List<String> candidates(Path file) {
    try (var reader = TextReader.of(Files.newInputStream(file), MAX_BYTES)) {
      var first = reader.nextLine();
      var line = first;
      while (line != null && SKIPPED.matcher(line.bytes().utf8()).matches()) {
        line = reader.nextLine();
      }
      var chosen = line == null ? first : line;
      if (first == null || chosen == null || chosen.bytes().isEmpty()) {
        throw new CommandException(
            ExitCode.USAGE, "the password file " + file + " is empty; write the password to it");
      }
      var password = chosen.verbatimText();
      var verbatim = (reader.hasByteOrderMark() ? "\uFEFF" : "") + first.bytes().utf8();
      return verbatim.equals(password) ? List.of(password) : List.of(password, verbatim);
    } catch (NoSuchFileException e) {
      throw new CommandException(
          ExitCode.USAGE,
          "the password file " + file + " does not exist; correct --password-file",
          e);
    } catch (IOException | MalformedException e) {
      throw new CommandException(
          ExitCode.USAGE, "cannot read the password file " + file + ": " + Causes.reason(e), e);
    }
  }

  @SuppressWarnings("SystemConsoleNull") // JDK 21 returns null without a terminal
  private static char[] readFromTerminal() {
    Console console = System.console();
    char[] password = console == null ? null : console.readPassword("Password of the key file: ");
    if (password == null) {
      throw new CommandException(
          ExitCode.USAGE,
          "cannot prompt for a password without a terminal; use --password-file instead");
    }
    return password;
  }
}
