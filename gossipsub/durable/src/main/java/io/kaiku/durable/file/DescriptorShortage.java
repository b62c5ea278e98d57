package io.kaiku.durable.file;

import io.kaiku.kernel.error.Causes;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneId;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Opens files although the process has run out of file descriptors, for example in a flood of
 * connections. Such a failure says nothing about the disk and has no effect on it, so it need not
 * stop the store: the store's own files are closed, and then the caller waits.
 */
final class DescriptorShortage {
  private static final Duration RETRY = Duration.ofMillis(50);
  private static final Path PROBE = Path.of("/dev/null");
  private static final Path LIMITS = Path.of("/proc/self/limits");
  private static final Pattern OPEN_FILES = Pattern.compile("Max open files +(\\d{1,18})");

  static {
    // A logger's first timestamp opens the time zone database. If that fails, it stays unusable.
    var unused = ZoneId.systemDefault().getRules();
  }

  /** An operation that needs a descriptor, and can be repeated if it has not got one. */
  interface Opening<T> {
    T open() throws IOException;
  }

  /** Closes the files that can be opened again later. */
  interface Release {
    void closeFiles() throws IOException;
  }

  private final Path root;
  private final Duration timeout;
  private final Release release;

  /**
   * Creates the handler of one store.
   *
   * @param timeout how long an opening waits. A longer shortage is a leak, which needs a restart.
   */
  DescriptorShortage(Path root, Duration timeout, Release release) {
    this.root = root;
    this.timeout = timeout;
    this.release = release;
  }

  /** Returns how many descriptors this process may have on Linux, or 0 if that is unknown. */
  static long processLimit() {
    try {
      Matcher limit =
          OPEN_FILES.matcher(new String(Files.readAllBytes(LIMITS), StandardCharsets.US_ASCII));
      return limit.find() ? Long.parseLong(limit.group(1)) : 0;
    } catch (IOException e) {
      return 0;
    }
  }

  /** Runs an opening until it succeeds, fails for another reason, or the timeout has passed. */
  <T> T retry(Opening<T> opening) throws IOException {
    for (long retries = 0; ; retries++) {
      try {
        return opening.open();
      } catch (IOException failure) {
        if (!isShortage(failure)) {
          throw failure;
        }
        if (retries > timeout.dividedBy(RETRY)) {
          throw new IOException(
              "no file descriptor has become free in "
                  + timeout.toSeconds()
                  + " s; raise the limit of open files",
              failure);
        }
      }
      release.closeFiles();
      if (retries == 1) {
        PlatformLog.warn(
            DescriptorShortage.class,
            "the store in " + root + " waits for a file descriptor; raise the limit of open files");
      }
      if (retries > 0) {
        pause();
      }
    }
  }

  /** Java reports an error number only as text in the locale's language, so this also probes. */
  private static boolean isShortage(IOException failure) {
    if (Causes.reason(failure).contains("Too many open files")) {
      return true;
    }
    try {
      new FileInputStream(PROBE.toFile()).close();
      return false;
    } catch (IOException e) {
      return Files.isReadable(PROBE);
    }
  }

  /** An interrupt must neither shorten the timeout nor get lost. */
  private static void pause() {
    boolean interrupted = Thread.interrupted();
    LockSupport.parkNanos(RETRY.toNanos());
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
