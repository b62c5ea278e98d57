package io.kaiku.app.cli;

import io.kaiku.kernel.bytes.MalformedException;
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
 * The password of an encrypted key file: from a file, or asked for at the terminal; never an
 * argument.
 */
public final class PasswordOptions {
  private static final int MAX_BYTES = 1 << 20;

  /** A blank line, or a comment that is not a single word: "#x7Gq" may well be a password. */
  private static final Pattern SKIPPED = Pattern.compile("\\s*(#+|#.*\\s\\S.*)?\\s*");

  @Option(
      names = "--password-file",
      paramLabel = "FILE",
      description = "The first line of FILE, after any comments, is the password of the key file.")
  private @Nullable Path file;

  @Option(
      names = "--ask-password",
      description = "Ask at the terminal for the password of the key file.")
  private boolean ask;

  /** The key file, encrypted if a password is given. */
  public Keys keys(Path key) {
    return password().map(secret -> Keys.encrypted(key, secret)).orElseGet(() -> Keys.plain(key));
  }

  /** Sets the key file that the peer creates at its start, encrypted if a password is given. */
  public PeerBuilder keyFile(PeerBuilder peer, Path key) {
    return password().map(secret -> peer.keyFile(key, secret)).orElseGet(() -> peer.keyFile(key));
  }

  /** Reads the key file, which may be encrypted with any reading of the password file. */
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
      return Keys.encrypted(key, passwords.getLast().toCharArray()).load();
    }
  }

  private Optional<char[]> password() {
    if (file != null) {
      return Optional.of(candidates(file).getFirst().toCharArray());
    }
    return ask ? Optional.of(asked()) : Optional.empty();
  }

  /**
   * Returns the password, followed by the verbatim first line if that differs. Existing keys may be
   * encrypted with the latter, even if it is a comment or starts with a byte order mark. Spaces are
   * part of a password, and a file that has only comments is taken to start with the password.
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
            ExitCode.USAGE, "the password file " + file + " is empty; write the password into it");
      }
      var password = chosen.verbatimText();
      var verbatim = (reader.hasByteOrderMark() ? "\uFEFF" : "") + first.bytes().utf8();
      return verbatim.equals(password) ? List.of(password) : List.of(password, verbatim);
    } catch (NoSuchFileException e) {
      throw new CommandException(
          ExitCode.USAGE, "there is no password file " + file + "; name one that exists", e);
    } catch (IOException | MalformedException e) {
      throw new CommandException(
          ExitCode.USAGE,
          "cannot read the password file " + file + ": " + TextReader.describe(e),
          e);
    }
  }

  @SuppressWarnings("SystemConsoleNull") // it is null on JDK 21
  private static char[] asked() {
    Console console = System.console();
    char[] password = console == null ? null : console.readPassword("Password of the key file: ");
    if (password == null) {
      throw new CommandException(
          ExitCode.USAGE, "there is no terminal to ask at; use --password-file instead");
    }
    return password;
  }
}
