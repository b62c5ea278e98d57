package io.kaiku.app.cli;

import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.RecordException;
import io.kaiku.trust.core.TicketText;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.util.Arrays;
import java.util.Locale;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.UnmatchedArgumentException;

/**
 * Reports the failure of a command in one sentence, as text on stderr or as JSON on stdout, and
 * maps it to an exit code.
 */
public final class ErrorReporter {
  private final boolean json;

  private ErrorReporter(String[] arguments) {
    this.json =
        Arrays.asList(arguments).contains("--json")
            || Boolean.parseBoolean(
                OptionDefaults.normalizeBoolean(System.getenv().getOrDefault("KAIKU_JSON", "")));
  }

  /**
   * Marks a command whose stdout carries raw bytes, so that its errors go to stderr even as JSON.
   */
  public interface BytesOnStdout {}

  /** Installs the handlers for usage errors and execution failures on a command line. */
  public static void install(CommandLine commandLine, String[] arguments) {
    var errors = new ErrorReporter(arguments);
    commandLine
        .setParameterExceptionHandler((e, line) -> errors.usageError(e))
        .setExecutionExceptionHandler((e, line, result) -> errors.failed(e, line));
  }

  /** Prints a failure that occurred before the arguments were parsed, and returns the exit code. */
  public static int report(CommandException failure, CommandLine commandLine, String[] arguments) {
    return new ErrorReporter(arguments).failed(failure, commandLine);
  }

  /** Unwraps {@link CompletionException} and {@link ExecutionException}. */
  public static Throwable unwrap(Throwable failure) {
    var cause = failure.getCause();
    boolean wrapped =
        failure instanceof CompletionException || failure instanceof ExecutionException;
    return wrapped && cause != null ? unwrap(cause) : failure;
  }

  private int usageError(ParameterException e) {
    var message = new StringBuilder(ProxyUrl.redact(String.valueOf(e.getMessage())));
    if (e instanceof UnmatchedArgumentException unmatched) {
      var suggestions = unmatched.getSuggestions();
      if (!suggestions.isEmpty()) {
        // picocli suggests every name with the same prefix, however different the rest is.
        String meant =
            Spelling.closestMatch(unmatched.getUnmatched().getFirst(), suggestions)
                .orElse(String.join(" or ", suggestions));
        message.append("; did you mean ").append(meant).append('?');
      }
    }
    message
        .append(" (`")
        .append(e.getCommandLine().getCommandSpec().qualifiedName())
        .append(" --help` shows the usage)");
    print(new Problem(ExitCode.USAGE, "", message.toString()), e.getCommandLine());
    return ExitCode.USAGE;
  }

  private int failed(Exception e, CommandLine line) {
    if (isShuttingDown()) {
      return ExitCode.FAILED; // a signal ended the command and determines the exit code
    }
    var cause = unwrap(e);
    var problem = Problem.of(cause);
    print(problem, line);
    if (Logging.isVerbose() || cause.getMessage() == null) {
      cause.printStackTrace();
    }
    return problem.exitCode();
  }

  private static boolean isShuttingDown() {
    var probe = new Thread(() -> {});
    try {
      Runtime.getRuntime().addShutdownHook(probe);
      Runtime.getRuntime().removeShutdownHook(probe);
      return false;
    } catch (IllegalStateException e) {
      return true;
    }
  }

  private void print(Problem problem, CommandLine line) {
    if (!json) {
      System.err.println("kaiku: " + Output.escapeControls(problem.text()));
      return;
    }
    var fields = JsonFields.event("error").put("exitCode", problem.exitCode());
    if (!problem.setting().isEmpty()) {
      fields.put("setting", problem.setting());
    }
    fields.put("message", problem.message());
    var output =
        line.getCommand() instanceof BytesOnStdout
            ? new Output(new PrintStream(System.err, true, StandardCharsets.UTF_8), true, false)
            : Output.standard(true);
    output.event(fields, () -> "");
  }

  /**
   * A failure as it is shown to the user.
   *
   * @param setting the option or parameter at fault, or empty if there is none
   * @param message the cause and the remedy
   */
  private record Problem(int exitCode, String setting, String message) {
    Problem {
      message = TicketText.redact(message);
    }

    static Problem of(Throwable cause) {
      return switch (cause) {
        case CommandException command ->
            new Problem(command.exitCode(), "", String.valueOf(command.getMessage()));
        case KaikuException.KeyUnusable key
            when key.getCause() instanceof NoSuchFileException file ->
            new Problem(
                ExitCode.START_FAILED,
                "--key",
                String.format(
                    Locale.ROOT,
                    "the key file %1$s does not exist; create it with `kaiku key new %1$s`",
                    file.getFile()));
        case KaikuException.KeyUnusable key
            when key.getCause() instanceof FileAlreadyExistsException file ->
            new Problem(
                ExitCode.FAILED,
                "",
                String.format(
                    Locale.ROOT,
                    "%1$s already exists; choose another name, or use the existing file",
                    file.getFile()));
        case KaikuException known ->
            new Problem(exitCode(known), option(known.setting()), message(known));
        default -> new Problem(ExitCode.FAILED, "", Causes.describe(cause));
      };
    }

    /** Returns the message, followed by the setting at fault. */
    String text() {
      // A name such as "start" or "maxBytes" belongs to the Java API and would not help here.
      boolean isJavaName = setting.matches("[a-z][A-Za-z]*");
      return setting.isEmpty() || isJavaName ? message : message + " (" + setting + ")";
    }

    private static int exitCode(KaikuException cause) {
      return switch (cause) {
        case KaikuException.Misconfigured setting -> ExitCode.USAGE;
        case KaikuException.AlreadyServed protocol -> ExitCode.USAGE;
        case KaikuException.TopicRefused topic -> ExitCode.USAGE;
        case KaikuException.KeyUnusable key -> ExitCode.START_FAILED;
        case KaikuException.ListenFailed address -> ExitCode.START_FAILED;
        case KaikuException.Unreachable peer -> ExitCode.UNREACHABLE;
        case KaikuException.SubstreamFailed protocol -> ExitCode.FAILED;
        case DurableException.NotStored event -> ExitCode.NOT_STORED;
        case DurableException.OutcomeUnknown event -> ExitCode.OUTCOME_UNKNOWN;
        case RecordException write when write.isPending() -> ExitCode.OUTCOME_UNKNOWN;
        case KaikuException.Unanswered request -> ExitCode.FAILED;
        case KaikuException.DatagramTooLarge datagram -> ExitCode.FAILED;
        case KaikuException.BacklogFull event -> ExitCode.FAILED;
        case KaikuException.PublishRefused event -> ExitCode.FAILED;
        case KaikuException.NotReady topic -> ExitCode.FAILED;
        case KaikuException.Overflowed subscription -> ExitCode.FAILED;
        case KaikuException.CodecFailed event -> ExitCode.FAILED;
        case KaikuException.Stopped peer -> ExitCode.FAILED;
      };
    }

    /** Maps the name of an API parameter or setting to the option that sets it. */
    private static String option(String setting) {
      return switch (setting) {
        case "listen", "kaiku.node.listen" -> "--listen";
        case "kaiku.node.announce" -> "--announce";
        case ProxyUrl.SETTING -> "--proxy";
        case "seeds" -> "--seed";
        case "keyFile" -> "--key";
        case "kaiku.node.data-folder" -> "--data-dir";
        case "kaiku.node.network-key-file" -> "--network-key";
        case "kaiku.node.members-file" -> "--members";
        case "kaiku.netty.websocket.certificate-file" -> "--certificate";
        case "kaiku.netty.websocket.key-file" -> "--certificate-key";
        case "kaiku.trust.ticket-file" -> "--ticket-file";
        case "kaiku.trust.directory" -> "--service-certificates";
        case "kaiku.trust.policy-file" -> "--policy-file";
        case "kaiku.dht.mode" -> "--dht";
        case "kaiku.node.network" -> "--network";
        case "key" -> "KEY";
        case "subject" -> "--subject";
        case "header" -> "--header";
        case "dataCentre" -> "--data-centre";
        case "ready" -> "--wait";
        case "protocols" -> "PROTOCOL";
        case "topic" -> "TOPIC";
        case "connect" -> "ADDR";
        // No option is at fault, or the message names it.
        case "kaiku.durable", "kaiku.records", "kaiku.node.access", "kaiku.trust.ticket" -> "";
        default -> setting;
      };
    }

    /** Returns the exception's message without the name of the API setting at its end. */
    private static String message(KaikuException cause) {
      var message = String.valueOf(cause.getMessage());
      var end = " [" + cause.setting() + "]";
      return message.endsWith(end)
          ? message.substring(0, message.length() - end.length())
          : message;
    }
  }
}
