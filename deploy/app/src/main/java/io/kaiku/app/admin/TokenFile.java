package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.trust.SafeFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * A file with a {@link BearerToken}. The file is read on every use, so a new token takes effect as
 * soon as it is written.
 *
 * <p>Each use repeats the checks of the start. A file that fails one matches no token, not even its
 * previous one, so deleting the file revokes the token. A problem is logged once for each content
 * of the file. Thread-safe.
 */
final class TokenFile {
  private static final int MAX_BYTES = 1 << 20;

  private final @Nullable Path file;
  private final String option;
  private final boolean isCreated;
  private final List<Conflict> conflicts = new CopyOnWriteArrayList<>();
  private final AtomicReference<BearerToken> lastRead = new AtomicReference<>(BearerToken.NONE);
  private final Set<String> logged = ConcurrentHashMap.newKeySet();

  /** What happens if another file has the same token. */
  private record Conflict(TokenFile other, String message, boolean refusesToken) {}

  /**
   * Creates a token file without reading it.
   *
   * @param file the file, or null if no token is configured
   * @param option the option that names the file, for error messages
   */
  TokenFile(@Nullable Path file, String option) {
    this(file, option, false);
  }

  private TokenFile(@Nullable Path file, String option, boolean isCreated) {
    this.file = file;
    this.option = option;
    this.isCreated = isCreated;
  }

  TokenFile(@Nullable Path file) {
    this(file, "--admin-token-file");
  }

  /** Returns one of the {@link HomeTokens}. */
  static TokenFile created(@Nullable Path file) {
    return new TokenFile(file, "the file, or delete it", true);
  }

  /** Returns whether the node has created the token, and the user has not named it. */
  boolean isCreated() {
    return isCreated;
  }

  /** Prints where the users of a created token find it. */
  void announce(String users, Output output) {
    if (isCreated && file != null) {
      output.notice(
          JsonFields.event("token").put("file", file.toString()),
          () -> "the token for " + users + " is in " + file);
    }
  }

  /** Makes both files refuse a token that they share, because it identifies neither holder. */
  void mustDifferFrom(TokenFile other) {
    addConflict(other, ", so that token is refused; give each service its own", true);
  }

  /** Makes a token that both files share cause a warning with this consequence. */
  void shouldDifferFrom(TokenFile other, String consequence) {
    addConflict(other, ", so " + consequence, false);
  }

  private void addConflict(TokenFile other, String consequence, boolean refusesToken) {
    if (isConfigured() && other.isConfigured()) {
      String message = file + " has the same token as " + other.file + consequence;
      conflicts.add(new Conflict(other, message, refusesToken));
      other.conflicts.add(new Conflict(this, message, refusesToken));
    }
  }

  /** Throws a usage error if the file is unreadable, contains no token, or shares its token. */
  void validate() {
    if (file == null) {
      return;
    }
    BearerToken token = readValid(file);
    remember(token);
    for (Conflict conflict : conflictsOf(token)) {
      if (conflict.refusesToken) {
        throw new CommandException(ExitCode.USAGE, conflict.message);
      }
      report(conflict);
    }
  }

  boolean isConfigured() {
    return file != null;
  }

  /** Returns the value of the {@code Authorization} header for this token. */
  String authorization() {
    return file == null ? "" : "Bearer " + read(file).line();
  }

  /** Returns whether an {@code Authorization} header carries this token, and the file is valid. */
  boolean matches(@Nullable String authorization) {
    if (authorization == null || !authorization.regionMatches(true, 0, "Bearer ", 0, 7)) {
      return false;
    }
    BearerToken before = lastRead.get();
    BearerToken token = reload();
    boolean matches = token.matches(authorization.substring(7).strip());
    // A request is compared with each file, so the others are read only if that can matter.
    List<Conflict> found = matches || !token.equals(before) ? conflictsOf(token) : List.of();
    found.forEach(this::report);
    return matches && found.stream().noneMatch(Conflict::refusesToken);
  }

  private List<Conflict> conflictsOf(BearerToken token) {
    return conflicts.stream().filter(one -> one.other.reload().matches(token.line())).toList();
  }

  private BearerToken reload() {
    try {
      BearerToken token = file == null ? BearerToken.NONE : readValid(file);
      remember(token);
      return token;
    } catch (CommandException e) {
      remember(BearerToken.NONE);
      String message = e.getMessage() + " (until then, this file admits no client)";
      if (logged.add(message)) {
        log(Level.ERROR, message);
      }
      return BearerToken.NONE;
    }
  }

  private void remember(BearerToken token) {
    if (!token.equals(lastRead.getAndSet(token))) {
      logged.clear();
      token.warnings().forEach(warning -> log(Level.WARN, file + ": " + warning));
    }
  }

  private void report(Conflict conflict) {
    boolean isNewHere = logged.add(conflict.message);
    if (conflict.other.logged.add(conflict.message) || isNewHere) {
      log(conflict.refusesToken ? Level.ERROR : Level.WARN, conflict.message);
    }
  }

  /** Gets the logger late, so that a command that only sends a token does not start logging. */
  private static void log(Level level, String message) {
    LoggerFactory.getLogger(TokenFile.class).atLevel(level).log("{}", message);
  }

  private BearerToken readValid(Path path) {
    BearerToken token = read(path);
    if (!token.isLongEnough()) {
      throw new CommandException(
          ExitCode.USAGE,
          path
              + " has no token of at least "
              + BearerToken.MIN_LENGTH
              + " characters (comments do not count); write one with: openssl rand -hex 32 > "
              + path);
    }
    try {
      SafeFiles.restrict(path); // A shell's redirection creates a file that all users can read.
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.USAGE,
          "other users can read the token in "
              + path
              + "; let only its owner read it (for a Kubernetes Secret, set defaultMode: 0440 and"
              + " an fsGroup)",
          e);
    }
    return token;
  }

  private BearerToken read(Path path) {
    try (var reader = TextReader.of(Files.newInputStream(path), MAX_BYTES)) {
      return BearerToken.parse(reader);
    } catch (IOException | MalformedException e) {
      throw new CommandException(
          ExitCode.USAGE,
          "cannot read " + path + " (" + Causes.reason(e) + "); correct " + option,
          e);
    }
  }
}
