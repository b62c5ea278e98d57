package io.kaiku.app.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import ch.qos.logback.core.encoder.Encoder;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/**
 * Keeps the most recent log lines for support bundles. Lines of libraries below WARN are omitted,
 * because they may contain request headers and thus the admin token.
 */
final class RecentLogAppender extends AppenderBase<ILoggingEvent> {
  private static final int MAX_LINES = 500;
  private static final int MAX_LINE_LENGTH = 4_000;

  private final Encoder<ILoggingEvent> encoder;
  private final Deque<String> lines = new ArrayDeque<>();

  RecentLogAppender(Encoder<ILoggingEvent> encoder) {
    this.encoder = encoder;
  }

  @Override
  protected void append(ILoggingEvent event) {
    if (event.getLevel().isGreaterOrEqual(Level.WARN)
        || event.getLoggerName().startsWith("io.kaiku.")) {
      var line = new String(encoder.encode(event), UTF_8).stripTrailing();
      synchronized (lines) {
        if (lines.size() == MAX_LINES) {
          lines.remove();
        }
        lines.add(
            line.length() > MAX_LINE_LENGTH ? line.substring(0, MAX_LINE_LENGTH) + "…" : line);
      }
    }
  }

  List<String> lines() {
    synchronized (lines) {
      return List.copyOf(lines);
    }
  }
}
