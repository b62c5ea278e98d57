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
 * The secret of those who may change things over HTTP. Its file is read each time, so that another
 * token holds as soon as it is written.
 *
 * <p>The token is the first line that is neither blank nor a comment. A generated token may itself
 * start with {@code #}, so a first line of one long word is the token unless such a word follows.
 *
 * @param option the option that names the file, for error messages
 */
record TokenFile(@Nullable Path file, String option) {
  private static final int SHORTEST = 16;
  private static final int MAX_BYTES = 1 << 20;
  private static final Pattern LONG_WORD =
      Pattern.compile("(?=.*\\p{Alnum})\\S{" + SHORTEST + ",}");

  TokenFile(@Nullable Path file) {
    this(file, "--admin-token-file");
  }

  /** Refuses a file without a token. */
  void check() {
    if (file != null && read(file).length < SHORTEST) {
      throw new CommandException(
          ExitCode.USAGE,
          file
              + " has no token of at least "
              + SHORTEST
              + " characters (comments do not count); write one with: openssl rand -hex 32 > "
              + file);
    }
  }

  boolean exists() {
    return file != null;
  }

  /** The {@code Authorization} header that has it. */
  String authorization() {
    return file == null ? "" : "Bearer " + new String(read(file), UTF_8);
  }

  /** Whether an {@code Authorization} header has it; the time that it takes tells nothing. */
  boolean isIn(@Nullable String authorization) {
    if (file == null || authorization == null) {
      return false;
    }
    var token = read(file);
    return token.length >= SHORTEST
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
    if (entry.text().chars().anyMatch(c -> c < ' ' && c != '\t')) { // HTTP cannot carry them
      throw new MalformedException("line " + entry.number() + " contains control characters");
    }
    return entry.text();
  }

  private static boolean isLongWord(TextReader.Line line) {
    return LONG_WORD.matcher(line.bytes().utf8().strip()).matches();
  }
}
