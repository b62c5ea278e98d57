package io.kaiku.app.cli;

import io.kaiku.streams.KaikuException;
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

/** Says what went wrong in one sentence with its remedy: on stderr, or as JSON on stdout. */
public final class ErrorReporter {
  private final boolean json;

  private ErrorReporter(String[] arguments) {
    this.json =
        Arrays.asList(arguments).contains("--json")
            || Boolean.parseBoolean(
                OptionDefaults.normalizeBoolean(System.getenv().getOrDefault("KAIKU_JSON", "")));
  }

  /** A command whose standard output carries bytes, so that errors go elsewhere, even as JSON. */
  public interface BytesOnStdout {}

  /** Hears what goes wrong in any command of this command line. */
  public static void handle(CommandLine commandLine, String[] arguments) {
    var errors = new ErrorReporter(arguments);
    commandLine
        .setParameterExceptionHandler((e, line) -> errors.wrongCommandLine(e))
        .setExecutionExceptionHandler((e, line, result) -> errors.failed(e, line));
  }

  /** Prints a failure that occurred before the arguments were parsed, and returns the exit code. */
  public static int report(CommandException failure, CommandLine commandLine, String[] arguments) {
    return new ErrorReporter(arguments).failed(failure, commandLine);
  }

  /** What has really gone wrong, without the wrappings of futures. */
  public static Throwable cause(Throwable failure) {
    var cause = failure.getCause();
    boolean wrapped =
        failure instanceof CompletionException || failure instanceof ExecutionException;
    return wrapped && cause != null ? cause(cause) : failure;
  }

  private int wrongCommandLine(ParameterException e) {
    var message = new StringBuilder(e.getMessage());
    if (e instanceof UnmatchedArgumentException unmatched) {
      var suggestions = unmatched.getSuggestions();
      if (!suggestions.isEmpty()) {
        message.append("; did you mean ").append(String.join(" or ", suggestions)).append('?');
      }
    }
    message
        .append(" (`")
        .append(e.getCommandLine().getCommandSpec().qualifiedName())
        .append(" --help` lists what there is)");
    say(new Problem(ExitCode.USAGE, "", message.toString()), e.getCommandLine());
    return ExitCode.USAGE;
  }

  private int failed(Exception e, CommandLine line) {
    if (isProcessEnding()) {
      return ExitCode.FAILED; // the signal ended the command, and says so by its own exit code
    }
    var cause = cause(e);
    var problem = Problem.of(cause);
    say(problem, line);
    if (Logging.isVerbose() || cause.getMessage() == null) {
      cause.printStackTrace();
    }
    return problem.exitCode();
  }

  private static boolean isProcessEnding() {
    var probe = new Thread(() -> {});
    try {
      Runtime.getRuntime().addShutdownHook(probe);
      Runtime.getRuntime().removeShutdownHook(probe);
      return false;
    } catch (IllegalStateException e) {
      return true;
    }
  }

  private void say(Problem problem, CommandLine line) {
    if (!json) {
      System.err.println("kaiku: " + Output.escapeControls(problem.text()));
      return;
    }
    var fields = JsonFields.event("error").put("exitCode", problem.exitCode());
    if (!problem.setting().isEmpty()) {
      fields.put("setting", problem.setting());
    }
    fields.put("message", problem.sentence());
    var output =
        line.getCommand() instanceof BytesOnStdout
            ? new Output(new PrintStream(System.err, true, StandardCharsets.UTF_8), true, false)
            : Output.standard(true);
    output.event(fields, () -> "");
  }

  /**
   * What went wrong, as the one at the terminal is told.
   *
   * @param setting the option or parameter to look at; empty if none is to blame
   * @param sentence what happened, and what to do
   */
  private record Problem(int exitCode, String setting, String sentence) {

    static Problem of(Throwable cause) {
      return switch (cause) {
        case CommandException command ->
            new Problem(command.exitCode(), "", String.valueOf(command.getMessage()));
        case KaikuException.KeyUnusable key
            when key.getCause() instanceof NoSuchFileException file ->
            new Problem(
                ExitCode.NO_START,
                "--key",
                String.format(
                    Locale.ROOT,
                    "there is no key file %1$s; make one with `kaiku key new %1$s`",
                    file.getFile()));
        case KaikuException.KeyUnusable key
            when key.getCause() instanceof FileAlreadyExistsException file ->
            new Problem(
                ExitCode.FAILED,
                "",
                String.format(
                    Locale.ROOT,
                    "%1$s exists; choose another name, or use it as it is",
                    file.getFile()));
        case KaikuException known ->
            new Problem(exitCode(known), option(known.setting()), sentence(known));
        default ->
            new Problem(
                ExitCode.FAILED,
                "",
                cause.getMessage() == null ? cause.toString() : cause.getMessage());
      };
    }

    /** The sentence with the setting it hangs on. */
    String text() {
      // A name such as "start" or "maxBytes" is a method of the Java API, and no help here.
      boolean isJavaName = setting.matches("[a-z][A-Za-z]*");
      return setting.isEmpty() || isJavaName ? sentence : sentence + " (" + setting + ")";
    }

    private static int exitCode(KaikuException cause) {
      return switch (cause) {
        case KaikuException.Misconfigured setting -> ExitCode.USAGE;
        case KaikuException.AlreadyServed protocol -> ExitCode.USAGE;
        case KaikuException.TopicRefused topic -> ExitCode.USAGE;
        case KaikuException.KeyUnusable key -> ExitCode.NO_START;
        case KaikuException.ListenFailed address -> ExitCode.NO_START;
        case KaikuException.Unreachable peer -> ExitCode.UNREACHABLE;
        case KaikuException.SubstreamFailed protocol -> ExitCode.FAILED;
        case KaikuException.Unanswered question -> ExitCode.FAILED;
        case KaikuException.DatagramTooLarge datagram -> ExitCode.FAILED;
        case KaikuException.BacklogFull event -> ExitCode.FAILED;
        case KaikuException.PublishRefused event -> ExitCode.FAILED;
        case KaikuException.NotReady topic -> ExitCode.FAILED;
        case KaikuException.Overflowed subscription -> ExitCode.FAILED;
        case KaikuException.CodecFailed event -> ExitCode.FAILED;
        case KaikuException.Stopped peer -> ExitCode.FAILED;
      };
    }

    /** The option that sets what the API calls by another name. */
    private static String option(String setting) {
      return switch (setting) {
        case "listen", "kaiku.node.listen" -> "--listen";
        case "seeds" -> "--seed";
        case "keyFile" -> "--key";
        case "kaiku.node.data-folder" -> "--folder";
        case "kaiku.node.network-key-file" -> "--network-key";
        case "kaiku.node.members-file" -> "--members";
        case "kaiku.netty.websocket.certificate-file" -> "--certificate";
        case "kaiku.netty.websocket.key-file" -> "--certificate-key";
        case "kaiku.dht.mode" -> "--dht";
        case "kaiku.node.network" -> "--network";
        case "key" -> "KEY";
        case "dataCentre" -> "--data-centre";
        case "ready" -> "--wait";
        case "protocols" -> "PROTOCOL";
        case "topic" -> "TOPIC";
        case "connect" -> "ADDR";
        default -> setting;
      };
    }

    /** The message of an API exception names the setting at its end in the words of the API. */
    private static String sentence(KaikuException cause) {
      var message = String.valueOf(cause.getMessage());
      var end = " [" + cause.setting() + "]";
      return message.endsWith(end)
          ? message.substring(0, message.length() - end.length())
          : message;
    }
  }
}
