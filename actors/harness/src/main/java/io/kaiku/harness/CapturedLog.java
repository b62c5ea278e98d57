package io.kaiku.harness;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/**
 * Captures the messages of some loggers while it is open, instead of printing them. Thread-safe.
 */
public final class CapturedLog extends AppenderBase<ILoggingEvent> implements AutoCloseable {
  /** The resource that a test class locks to use this class, which reconfigures shared loggers. */
  public static final String LOCK = "logger io.kaiku";

  private final List<Logger> loggers;
  private final Queue<ILoggingEvent> events = new ConcurrentLinkedQueue<>();

  /** Captures all messages of Kaiku at level INFO and above. */
  public CapturedLog() {
    this(Level.INFO, "io.kaiku");
  }

  /** Captures the messages of some loggers from a level on. */
  public CapturedLog(Level level, String... names) {
    // SLF4J returns a substitute while another thread initialises it.
    Wait.until("SLF4J is initialised", () -> LoggerFactory.getLogger("io.kaiku") instanceof Logger);
    loggers = Stream.of(names).map(name -> (Logger) LoggerFactory.getLogger(name)).toList();
    start();
    for (Logger logger : loggers) {
      logger.setLevel(level);
      logger.setAdditive(false);
      logger.addAppender(this);
    }
  }

  /** Captures the warnings and errors of the logger of a class. */
  public static CapturedLog warningsOf(Class<?> type) {
    return new CapturedLog(Level.WARN, type.getName());
  }

  /** Returns the events so far. */
  public List<ILoggingEvent> events() {
    return List.copyOf(events);
  }

  /** Returns the messages so far. */
  public List<String> lines() {
    return events.stream().map(ILoggingEvent::getFormattedMessage).toList();
  }

  /** Returns whether a message contains all of these texts. */
  public boolean hasLine(String... texts) {
    return lines().stream().anyMatch(line -> Stream.of(texts).allMatch(line::contains));
  }

  /** Waits for a message that contains all of these texts. */
  public void awaitLine(String... texts) {
    try {
      Wait.until(String.join(" … ", texts), () -> hasLine(texts));
    } catch (AssertionError missing) {
      throw new AssertionError(missing.getMessage() + "; logged: " + lines(), missing);
    }
  }

  /** Forgets the messages so far. */
  public void clear() {
    events.clear();
  }

  @Override
  protected void append(ILoggingEvent event) {
    event.prepareForDeferredProcessing();
    events.add(event);
  }

  @Override
  public void close() {
    for (Logger logger : loggers) {
      logger.detachAppender(this);
      logger.setAdditive(true);
      logger.setLevel(null);
    }
  }
}
