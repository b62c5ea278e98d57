package io.kaiku.node.storage;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file and the value that was last parsed from it. Any thread may read the value, but only one at
 * a time may poll or reload.
 */
public final class WatchedFile<V> implements ParsedSource<V> {
  private static final Logger LOG = LoggerFactory.getLogger(WatchedFile.class);

  private final String setting;
  private final Path file;
  private final FileParser<V> parser;
  private final String remedy;
  private volatile V value;
  private Bytes applied;
  private Bytes lastPolled;

  /** The problem that was last logged, or empty if the file has been usable since. */
  private String loggedProblem = "";

  /**
   * Reads a file.
   *
   * @throws UnusableFileException if it is unreadable or invalid
   */
  public WatchedFile(String setting, Path file, FileParser<V> parser, String remedy) {
    this.setting = setting;
    this.file = file;
    this.parser = parser;
    this.remedy = remedy;
    this.applied = content();
    this.lastPolled = applied;
    this.value = parse(applied);
  }

  @Override
  public String setting() {
    return setting;
  }

  @Override
  public V value() {
    return value;
  }

  /**
   * Applies a change once two consecutive polls have read the same content. A problem is logged
   * once, and so is its end.
   */
  public void poll() {
    try {
      Bytes latest = content();
      if (latest.equals(lastPolled) && !(latest.equals(applied) && loggedProblem.isEmpty())) {
        apply(latest);
      }
      lastPolled = latest;
    } catch (UnusableFileException e) {
      if (!loggedProblem.equals(e.getMessage())) {
        loggedProblem = String.valueOf(e.getMessage());
        LOG.error("{}. The previous content of the file stays in effect.", e.getMessage());
      }
    }
  }

  /**
   * Applies the current content at once.
   *
   * @throws UnusableFileException if it is unreadable or invalid; the value then stays
   */
  public void reload() {
    apply(content());
  }

  private void apply(Bytes latest) {
    value = parse(latest);
    applied = latest;
    loggedProblem = "";
    LOG.info("reloaded {}", file);
  }

  private Bytes content() {
    try {
      return TextReader.readBytes(Files.newInputStream(file), FileParser.MAX_BYTES);
    } catch (NoSuchFileException e) {
      throw new UnusableFileException(setting, "there is no file " + file, remedy, e);
    } catch (AccessDeniedException e) {
      throw unusable("this user has no permission to read it", e);
    } catch (IOException e) {
      throw unusable(Causes.reason(e), e);
    }
  }

  private V parse(Bytes content) {
    try {
      return parser.parse(content);
    } catch (MalformedException | RuntimeException e) {
      // ASN.1 libraries throw unchecked exceptions, which must not stop the polling of other files.
      throw unusable(Causes.describe(e), e);
    }
  }

  @Override
  public UnusableFileException unusable(@Nullable String problem, Exception cause) {
    return new UnusableFileException(
        setting, "the file " + file + " cannot be used: " + problem, remedy, cause);
  }
}
