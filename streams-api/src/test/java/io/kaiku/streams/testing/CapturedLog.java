package io.kaiku.streams.testing;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.slf4j.LoggerFactory;

/** Captures Kaiku's log messages at level INFO and above while it is open. */
public final class CapturedLog extends AppenderBase<ILoggingEvent> implements AutoCloseable {
  /** The resource that a test class locks to use this class, which reconfigures a shared logger. */
  public static final String LOCK = "logger io.kaiku";

  private final Logger logger = kaikuLogger();
  private final Queue<String> lines = new ConcurrentLinkedQueue<>();

  public CapturedLog() {
    start();
    logger.setLevel(Level.INFO);
    logger.setAdditive(false);
    logger.addAppender(this);
  }

  /** SLF4J returns a substitute while another thread initialises it. */
  private static Logger kaikuLogger() {
    Poll.until("SLF4J is initialised", () -> LoggerFactory.getLogger("io.kaiku") instanceof Logger);
    return (Logger) LoggerFactory.getLogger("io.kaiku");
  }

  /** Returns the messages so far. */
  public List<String> lines() {
    return List.copyOf(lines);
  }

  /** Waits for a message that contains all of these texts. */
  public void awaitLine(String... texts) {
    try {
      Poll.until(
          String.join(" … ", texts),
          () ->
              lines.stream()
                  .anyMatch(
                      line ->
                          java.util.Arrays.stream(texts).allMatch(text -> line.contains(text))));
    } catch (AssertionError missing) {
      throw new AssertionError(missing.getMessage() + "; logged: " + lines, missing);
    }
  }

  @Override
  protected void append(ILoggingEvent event) {
    lines.add(event.getFormattedMessage());
  }

  @Override
  public void close() {
    logger.detachAppender(this);
    logger.setAdditive(true);
    logger.setLevel(null);
  }
}
