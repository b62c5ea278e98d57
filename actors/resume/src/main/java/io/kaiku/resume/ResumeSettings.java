package io.kaiku.resume;

import com.typesafe.config.Config;
import java.time.Duration;

/** The settings under {@code kaiku.resume}; {@code reference.conf} describes them. */
public record ResumeSettings(long timeoutMs, long maxBufferedBytes) {

  /** Parses and checks the settings. An invalid one causes an {@link IllegalArgumentException}. */
  public static ResumeSettings parse(Config resume) {
    long timeoutMs = resume.getDuration("timeout").toMillis();
    long maxBytes = resume.getBytes("max-buffered-bytes");
    if (timeoutMs < 1_000 || timeoutMs > Duration.ofDays(1).toMillis()) {
      throw new IllegalArgumentException(
          "kaiku.resume.timeout must be 1 second to 1 day, but is " + timeoutMs + " ms");
    }
    if (maxBytes < 1 << 20) {
      throw new IllegalArgumentException(
          "kaiku.resume.max-buffered-bytes must be at least 1 MiB, but is " + maxBytes + " bytes");
    }
    return new ResumeSettings(timeoutMs, Math.min(maxBytes, Runtime.getRuntime().maxMemory() / 4));
  }
}
