package io.kaiku.architecture;

import io.kaiku.app.Kaiku;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import picocli.CommandLine;

/**
 * Checks shell commands without running them: {@code kaiku} commands must be accepted by the real
 * parser, and scripts of the repository must exist. This understands only as much shell syntax as
 * is needed to find the commands.
 */
final class SnippetCommands {
  private static final String WORD = "(?:[^\\s'\"|&;()<>]|'[^']*'|\"[^\"]*\")+";
  private static final Pattern TOKEN =
      Pattern.compile(
          "#.*" // a comment
              + "|\\d?[<>]+&?[ ]*"
              + WORD // a redirection
              + "|(?<end>[|&;()\\n])|(?<word>"
              + WORD
              + ")");
  private static final Pattern HERE_DOCUMENT =
      Pattern.compile("<<-? ?['\"]?(\\w+)['\"]?(.*)\\n(?s:.*?)\\n\\s*\\1$", Pattern.MULTILINE);

  /** The words that may precede the name of a program. */
  private static final Pattern PREFIX = Pattern.compile("\\w+=.*|sudo|time|exec|do|then|if|!");

  private static final Pattern SCRIPT = Pattern.compile("(\\./|deploy/|\\.ci/).*");

  private final Path root;

  SnippetCommands(Path root) {
    this.root = root;
  }

  /** Checks a transcript, in which commands follow the prompt {@code $} and the rest is output. */
  void checkSession(Path page, String session) {
    String script =
        joinContinuedLines(session)
            .lines()
            .filter(line -> line.startsWith("$ "))
            .map(line -> line.substring(2))
            .collect(Collectors.joining("\n"));
    if (script.isEmpty()) {
      throw new IllegalArgumentException("no line starts with the prompt $; use sh or text");
    }
    checkScript(page, script);
  }

  void checkScript(Path page, String script) {
    String commands = HERE_DOCUMENT.matcher(joinContinuedLines(script)).replaceAll("$2");
    List<String> words = new ArrayList<>();
    for (Matcher token = TOKEN.matcher(commands + "\n"); token.find(); ) {
      String word = token.group("word");
      if (word != null && !(words.isEmpty() && PREFIX.matcher(word).matches())) {
        words.add(word.replaceAll("'([^']*)'|\"([^\"]*)\"", "$1$2"));
      } else if (token.group("end") != null && !words.isEmpty()) {
        checkCommand(page, words);
        words.clear();
      }
    }
  }

  private void checkCommand(Path page, List<String> words) {
    String program = words.getFirst();
    if (program.equals("$") && words.size() > 1) {
      throw new IllegalArgumentException("a script has no prompt; use console");
    }
    if (SCRIPT.matcher(program).matches()
        && !Files.isRegularFile(root.resolve(program))
        && !Files.isRegularFile(root.resolve(page).resolveSibling(program))) {
      throw new IllegalArgumentException("no such script: " + program);
    }
    if (program.equals("kaiku") || program.endsWith("/kaiku")) {
      parse(words.subList(1, words.size()));
    } else if (words.contains("exec")) { // kubectl exec POD -- kaiku …, docker exec NAME kaiku …
      int from = words.contains("--") ? words.indexOf("--") + 1 : words.indexOf("exec") + 2;
      if (from < words.size()) {
        checkCommand(page, words.subList(from, words.size()));
      }
    }
  }

  private static void parse(List<String> words) {
    String[] arguments = words.toArray(String[]::new);
    // The default provider would read the environment and the file named by --config.
    CommandLine parser = Kaiku.commandLine(arguments).setDefaultValueProvider(argument -> null);
    try {
      var unused = parser.parseArgs(arguments);
    } catch (CommandLine.ParameterException e) {
      throw new IllegalArgumentException(
          "kaiku " + String.join(" ", words) + ": " + e.getMessage(), e);
    }
  }

  private static String joinContinuedLines(String script) {
    return script.replace("\\\n", " ");
  }
}
