package io.kaiku.app.cli;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.encoder.PatternLayoutEncoder;
import ch.qos.logback.classic.spi.Configurator;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.Context;
import ch.qos.logback.core.encoder.Encoder;
import ch.qos.logback.core.spi.ContextAwareBase;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.bridge.SLF4JBridgeHandler;

/**
 * Configures Logback to write to stderr, at level WARN by default. This is done in code because
 * parsing XML would take a tenth of a short command's run time.
 */
public final class Logging extends ContextAwareBase implements Configurator {
  private static Level rootLevel = Level.toLevel(System.getProperty("kaiku.log"), Level.WARN);
  private static boolean json;
  private static @Nullable RecentLogAppender recentLines;

  /** The loggers whose level was set by {@code --log-level}. */
  private static final Set<String> CONFIGURED = new TreeSet<>();

  /**
   * Initialises logging before other threads start, which would otherwise have to wait for it. The
   * JDK's logging, which the store and OpenTelemetry use, gets the same format.
   */
  public static synchronized void initialize() {
    var unused = LoggerFactory.getILoggerFactory();
    if (!SLF4JBridgeHandler.isInstalled()) {
      SLF4JBridgeHandler.removeHandlersForRootLogger();
      SLF4JBridgeHandler.install();
    }
  }

  /** Enables debug logging. Call it before the first logger is created. */
  static void enableVerbose() {
    rootLevel = Level.DEBUG;
  }

  static boolean isVerbose() {
    return Level.DEBUG.isGreaterOrEqual(rootLevel);
  }

  /** Selects the text or JSON format. Call it before the first logger is created. */
  static void setFormat(String name) {
    var format = name.toLowerCase(Locale.ROOT);
    if (!format.equals("text") && !format.equals("json")) {
      throw new CommandException(
          ExitCode.USAGE, "unknown log format " + name + "; use --log-format text or json");
    }
    json = format.equals("json");
  }

  /** Starts keeping recent log lines in memory. */
  public static void keepRecentLines() {
    recentLines = new RecentLogAppender(encoder(context()));
    recentLines.setContext(context());
    recentLines.start();
    context().getLogger(Logger.ROOT_LOGGER_NAME).addAppender(recentLines);
  }

  /** Returns the recent log lines, oldest first, or an empty list if they are not kept. */
  public static List<String> recentLines() {
    return recentLines == null ? List.of() : recentLines.lines();
  }

  /** Adds the local PeerId and data centre to every JSON log line. */
  public static void setOrigin(String peer, String dataCentre) {
    context().putProperty("self", peer);
    context().putProperty("dataCentre", dataCentre);
  }

  /**
   * Replaces the levels set by the previous call. Each entry has the form {@code [LOGGER=]LEVEL}.
   */
  public static synchronized void setLevels(List<String> levels) {
    checkLevels(levels);
    CONFIGURED.forEach(logger -> context().getLogger(logger).setLevel(null));
    CONFIGURED.clear();
    context().getLogger(Logger.ROOT_LOGGER_NAME).setLevel(rootLevel);
    for (var entry : levels) {
      var logger = entry.substring(0, Math.max(0, entry.indexOf('=')));
      setLevel(
          logger.isEmpty() ? Logger.ROOT_LOGGER_NAME : logger,
          entry.substring(entry.indexOf('=') + 1));
      if (!logger.isEmpty() && !logger.equals(Logger.ROOT_LOGGER_NAME)) {
        CONFIGURED.add(logger);
      }
    }
  }

  /** Sets the level of a logger and its descendants. {@code ROOT} names the root logger. */
  public static void setLevel(String logger, String level) {
    context().getLogger(logger).setLevel(parseLevel(level));
  }

  /** Throws a usage error if {@link #setLevels} would. */
  public static void checkLevels(List<String> levels) {
    levels.forEach(entry -> parseLevel(entry.substring(entry.indexOf('=') + 1)));
  }

  private static Level parseLevel(String name) {
    var level = Level.toLevel(name, null);
    if (level == null) {
      throw new CommandException(
          ExitCode.USAGE,
          "unknown log level \"" + name + "\"; use TRACE, DEBUG, INFO, WARN, ERROR or OFF");
    }
    return level;
  }

  @SuppressWarnings("LockOnNonEnclosingClassLiteral")
  private static LoggerContext context() {
    // SLF4J returns a substitute while another thread initialises it, which it does under this
    // lock.
    synchronized (LoggerFactory.class) {
      return (LoggerContext) LoggerFactory.getILoggerFactory();
    }
  }

  @Override
  public ExecutionStatus configure(LoggerContext context) {
    var appender = new ConsoleAppender<ILoggingEvent>();
    appender.setContext(context);
    appender.setTarget("System.err");
    appender.setEncoder(encoder(context));
    appender.start();
    var root = context.getLogger(Logger.ROOT_LOGGER_NAME);
    root.setLevel(rootLevel);
    root.addAppender(appender);
    context.getLogger("io.netty").setLevel(Level.WARN);
    context.getLogger("kamon").setLevel(Level.ERROR);
    context.getLogger("org.apache.ratis").setLevel(Level.ERROR);
    context.getLogger("org.eclipse.jetty").setLevel(Level.WARN);
    return ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY;
  }

  private static Encoder<ILoggingEvent> encoder(Context context) {
    Encoder<ILoggingEvent> encoder;
    if (json) {
      encoder = new JsonLogEncoder();
    } else {
      var text = new PatternLayoutEncoder();
      text.setPattern("%d{HH:mm:ss.SSS} %-5level %logger{24} %msg%n");
      encoder = text;
    }
    encoder.setContext(context);
    encoder.start();
    return encoder;
  }
}
