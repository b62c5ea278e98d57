package io.kaiku.app.cli;

import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.TextReader;
import java.io.File;
import java.io.IOException;
import java.io.StreamTokenizer;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import picocli.CommandLine;
import picocli.CommandLine.ParseResult;

/**
 * Replaces {@code @FILE} with the arguments in that file, and {@code @@TEXT} with {@code @TEXT}.
 *
 * <p>The file syntax is picocli's, but picocli's own expansion would also replace a payload: {@code
 * kaiku pub news @notes} would publish the file {@code notes}. Here an argument in the position of
 * a payload stays as typed, unless it names a file that contains nothing but options. Positions are
 * found by trial parses, so they always agree with the real parser.
 */
public final class ArgumentFiles {
  private static final int MAX_BYTES = 1 << 20;

  /** The labels of the positional parameters whose values are sent to other peers. */
  private static final Set<String> PAYLOAD_LABELS = Set.of("EVENT", "VALUE", "BODY", "RESPONSE");

  private final Function<String[], CommandLine> parsers;

  /** The files that are being expanded, to detect a file that includes itself. */
  private final Set<Path> open = new HashSet<>();

  private ArgumentFiles(Function<String[], CommandLine> parsers) {
    this.parsers = parsers;
  }

  /**
   * Returns the arguments with all argument files expanded.
   *
   * @param parsers creates a new parser for the given arguments, without argument file expansion
   * @throws CommandException if an argument file is too large or not text
   */
  public static String[] expand(String[] arguments, Function<String[], CommandLine> parsers) {
    var files = new ArgumentFiles(parsers);
    var expanded = new ArrayList<String>();
    for (var argument : arguments) {
      expanded.addAll(files.expand(expanded, argument));
    }
    return expanded.toArray(String[]::new);
  }

  private List<String> expand(List<String> before, String argument) {
    var literal = List.of(argument);
    boolean escaped = argument.startsWith("@@");
    if (!escaped && !namesFile(argument)) {
      return literal;
    }
    var name = argument.substring(1);
    var baseline = parse(before);
    if (parse(concat(before, literal)).payloads() == baseline.payloads()) {
      return escaped ? List.of(name) : expandFile(before, Path.of(name));
    }
    if (escaped) {
      return literal;
    }
    try {
      var content = expandFile(before, Path.of(name));
      boolean hasArguments = content.stream().anyMatch(word -> !word.equals("--"));
      return hasArguments && parse(concat(before, content)).equals(baseline) ? content : literal;
    } catch (CommandException notAnArgumentFile) {
      return literal;
    }
  }

  /**
   * Returns whether an argument is {@code @} plus a readable file. A lone {@code @} is not,
   * although JDK 25 resolves the empty path to the working directory.
   */
  private static boolean namesFile(String argument) {
    return argument.startsWith("@")
        && argument.length() > 1
        && new File(argument.substring(1)).canRead();
  }

  private List<String> expandFile(List<String> before, Path file) {
    var identity = file.toAbsolutePath().normalize();
    if (!open.add(identity)) {
      return List.of();
    }
    try {
      var expanded = new ArrayList<>(before);
      for (var word : words(file)) {
        expanded.addAll(expand(expanded, word));
      }
      return expanded.subList(before.size(), expanded.size());
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.USAGE, "cannot read the argument file " + file + ": " + Causes.reason(e), e);
    } finally {
      open.remove(identity);
    }
  }

  /** Splits a file at white space. Quotes group words, and {@code #} starts a comment. */
  private static List<String> words(Path file) throws IOException {
    StreamTokenizer tokens;
    try (var reader = TextReader.of(Files.newInputStream(file), MAX_BYTES)) {
      tokens = new StreamTokenizer(new StringReader(reader.remainingText()));
    }
    tokens.resetSyntax();
    tokens.whitespaceChars(1, ' ');
    tokens.wordChars(0, 0);
    tokens.wordChars('!', 0xFF);
    tokens.quoteChar('"');
    tokens.quoteChar('\'');
    tokens.commentChar('#');
    var words = new ArrayList<String>();
    while (tokens.nextToken() != StreamTokenizer.TT_EOF) {
      if (tokens.sval.contains("\uFFFD") || tokens.sval.contains("\0")) {
        throw new IOException("line " + tokens.lineno() + " is not UTF-8; save the file as UTF-8");
      }
      words.add(tokens.sval);
    }
    return words;
  }

  /** How many arguments of a trial parse were payloads, and how many matched nothing. */
  private record Counts(int payloads, int unmatched) {}

  private Counts parse(List<String> arguments) {
    var array = arguments.toArray(String[]::new);
    var parser = parsers.apply(array);
    collectErrors(parser);
    int payloads = 0;
    int unmatched = 0;
    for (ParseResult level = parser.parseArgs(array); level != null; level = level.subcommand()) {
      unmatched += level.unmatched().size();
      for (var parameter : level.commandSpec().positionalParameters()) {
        if (PAYLOAD_LABELS.contains(parameter.paramLabel())) {
          payloads += parameter.originalStringValues().size();
        }
      }
    }
    return new Counts(payloads, unmatched);
  }

  /**
   * Makes the parser tolerate errors, because a prefix of a command line usually lacks required
   * parameters.
   */
  private static void collectErrors(CommandLine command) {
    command.getCommandSpec().parser().collectErrors(true);
    command.getSubcommands().values().forEach(ArgumentFiles::collectErrors);
  }

  private static List<String> concat(List<String> first, List<String> second) {
    var all = new ArrayList<>(first);
    all.addAll(second);
    return all;
  }
}
