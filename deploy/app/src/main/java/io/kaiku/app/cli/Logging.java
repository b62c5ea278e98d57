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

/**
 * Logs to stderr, and only warnings unless told otherwise; in code, since reading XML would take a
 * tenth of a short command's time.
 */
public final class Logging extends ContextAwareBase implements Configurator {
  private static Level general = Level.toLevel(System.getProperty("kaiku.log"), Level.WARN);
  private static boolean json;
  private static @Nullable RecentLogAppender newest;

  /** Loggers that have the level of an option. */
  private static final Set<String> TOLD = new TreeSet<>();

  /** Sets logging up before there are several threads, of which others would have to wait. */
  public static void begin() {
    var unused = LoggerFactory.getILoggerFactory();
  }

  /** Logs more; only before the first logger is made. */
  static void verbose() {
    general = Level.DEBUG;
  }

  static boolean isVerbose() {
    return Level.DEBUG.isGreaterOrEqual(general);
  }

  /** Logs text, or JSON; only before the first logger is made. */
  static void format(String name) {
    var format = name.toLowerCase(Locale.ROOT);
    if (!format.equals("text") && !format.equals("json")) {
      throw new CommandException(
          ExitCode.USAGE, "there is no log format " + name + "; use --log-format text or json");
    }
    json = format.equals("json");
  }

  /** Keeps the newest lines from now on. */
  public static void remember() {
    newest = new RecentLogAppender(encoder(context()));
    newest.setContext(context());
    newest.start();
    context().getLogger(Logger.ROOT_LOGGER_NAME).addAppender(newest);
  }

  /** The newest lines, the oldest first, if they are kept. */
  public static List<String> newest() {
    return newest == null ? List.of() : newest.lines();
  }

  /** Has every line of JSON say where it comes from. */
  public static void origin(String peer, String dataCentre) {
    context().putProperty("self", peer);
    context().putProperty("dataCentre", dataCentre);
  }

  /** Replaces the levels of single loggers, each as {@code LOGGER=LEVEL}. */
  public static synchronized void levels(List<String> levels) {
    levels.forEach(one -> known(one.substring(one.indexOf('=') + 1)));
    TOLD.forEach(logger -> context().getLogger(logger).setLevel(null));
    TOLD.clear();
    context().getLogger(Logger.ROOT_LOGGER_NAME).setLevel(general);
    for (var one : levels) {
      var logger = one.substring(0, Math.max(0, one.indexOf('=')));
      level(
          logger.isEmpty() ? Logger.ROOT_LOGGER_NAME : logger, one.substring(one.indexOf('=') + 1));
      if (!logger.isEmpty() && !logger.equals(Logger.ROOT_LOGGER_NAME)) {
        TOLD.add(logger);
      }
    }
  }

  /** Has a logger and those below it log from this level on; {@code ROOT} is all. */
  public static void level(String logger, String level) {
    context().getLogger(logger).setLevel(known(level));
  }

  private static Level known(String name) {
    var level = Level.toLevel(name, null);
    if (level == null) {
      throw new CommandException(
          ExitCode.USAGE,
          "there is no log level \"" + name + "\"; use TRACE, DEBUG, INFO, WARN, ERROR or OFF");
    }
    return level;
  }

  private static LoggerContext context() {
    return (LoggerContext) LoggerFactory.getILoggerFactory();
  }

  @Override
  public ExecutionStatus configure(LoggerContext context) {
    var appender = new ConsoleAppender<ILoggingEvent>();
    appender.setContext(context);
    appender.setTarget("System.err");
    appender.setEncoder(encoder(context));
    appender.start();
    var root = context.getLogger(Logger.ROOT_LOGGER_NAME);
    root.setLevel(general);
    root.addAppender(appender);
    context.getLogger("io.netty").setLevel(Level.WARN);
    context.getLogger("kamon").setLevel(Level.ERROR);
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
