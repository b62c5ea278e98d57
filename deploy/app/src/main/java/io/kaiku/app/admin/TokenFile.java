package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A bearer token that is stored in a file. The file is read on every use, so a new token takes
 * effect as soon as it is written.
 *
 * <p>The token is the first line that is neither blank nor a comment. A generated token may itself
 * start with {@code #}, so a first line that looks like a comment but is one long word counts as
 * the token, unless the first non-comment line is also one long word.
 *
 * @param file the file, or null if no token is configured
 * @param option the option that names the file, for error messages
 */
record TokenFile(@Nullable Path file, String option) {
  private static final int MIN_LENGTH = 16;
  private static final int MAX_BYTES = 1 << 20;
  private static final Pattern LONG_WORD =
      Pattern.compile("(?=.*\\p{Alnum})\\S{" + MIN_LENGTH + ",}");

  TokenFile(@Nullable Path file) {
    this(file, "--admin-token-file");
  }

  /** Throws a usage error if the file is unreadable or contains no token. */
  void validate() {
    if (file != null && read(file).length < MIN_LENGTH) {
      throw new CommandException(
          ExitCode.USAGE,
          file
              + " has no token of at least "
              + MIN_LENGTH
              + " characters (comments do not count); write one with: openssl rand -hex 32 > "
              + file);
    }
  }

  boolean isConfigured() {
    return file != null;
  }

  /** Returns the value of the {@code Authorization} header for this token. */
  String authorization() {
    return file == null ? "" : "Bearer " + new String(read(file), UTF_8);
  }

  /**
   * Returns whether an {@code Authorization} header carries this token. The comparison takes
   * constant time.
   */
  boolean matches(@Nullable String authorization) {
    if (file == null || authorization == null) {
      return false;
    }
    var token = read(file);
    return token.length >= MIN_LENGTH
        && authorization.regionMatches(true, 0, "Bearer ", 0, 7)
        && MessageDigest.isEqual(token, authorization.substring(7).strip().getBytes(UTF_8));
  }

  private byte[] read(Path file) {
    try (var reader = TextReader.of(Files.newInputStream(file), MAX_BYTES)) {
      return parse(reader).getBytes(UTF_8);
    } catch (IOException | MalformedException e) {
      throw new CommandException(
          ExitCode.USAGE,
          "cannot read " + file + " (" + TextReader.describe(e) + "); correct " + option,
          e);
    }
  }

  private static String parse(TextReader reader) throws IOException, MalformedException {
    var first = reader.nextLine();
    if (first == null) {
      return "";
    }
    var entry = first.isEntry() ? first : reader.nextEntry();
    if (isLongWord(first) && (entry == null || !isLongWord(entry))) {
      return first.text();
    }
    if (entry == null) {
      return "";
    }
    if (entry.text().chars().anyMatch(c -> c < ' ' && c != '\t')) { // not allowed in a header
      throw new MalformedException("line " + entry.number() + " contains control characters");
    }
    return entry.text();
  }

  private static boolean isLongWord(TextReader.Line line) {
    return LONG_WORD.matcher(line.bytes().utf8().strip()).matches();
  }
}
