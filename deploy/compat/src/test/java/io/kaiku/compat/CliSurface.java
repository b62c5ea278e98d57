package io.kaiku.compat;

import java.io.IOException;
import java.net.URLClassLoader;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/**
 * The commands, options and positional parameters of {@code kaiku}, read from picocli's model.
 * Hidden commands, which Kaiku uses only to start its own child processes, are internal.
 */
final class CliSurface implements Surface {
  private static final String REQUIRES = " requires ";

  @Override
  public String name() {
    return "cli";
  }

  @Override
  public List<String> describe(Build build) throws IOException, ReflectiveOperationException {
    try (var isolated = build.newClassLoader();
        var loader = new URLClassLoader(isolated.getURLs(), new SharedPicocli())) {
      var root =
          (CommandLine)
              InternalMethodInvoker.call(
                  loader.loadClass("io.kaiku.app.Kaiku"), "commandLine", (Object) new String[0]);
      SortedSet<String> lines = new TreeSet<>();
      describe("kaiku", root.getCommandSpec(), lines);
      return List.copyOf(lines);
    }
  }

  private static void describe(String name, CommandSpec command, SortedSet<String> lines) {
    lines.add(name);
    for (var option : command.options()) {
      for (String flag : option.names()) {
        if (option.arity().min() == 0) {
          lines.add(name + " " + flag);
        }
        if (option.arity().max() > 0) {
          lines.add(name + " " + flag + " VALUE");
        }
      }
      if (option.required()) {
        lines.add(name + REQUIRES + option.longestName());
      }
    }
    for (var parameter : command.positionalParameters()) {
      String argument = "ARGUMENT" + (parameter.index().min() + 1);
      lines.add(name + " " + argument);
      if (parameter.isMultiValue()) {
        lines.add(name + " " + argument + "...");
      }
      if (parameter.required()) {
        lines.add(name + REQUIRES + argument);
      }
    }
    command
        .subcommands()
        .forEach(
            (word, subcommand) -> {
              if (!subcommand.getCommandSpec().usageMessage().hidden()) {
                describe(name + " " + word, subcommand.getCommandSpec(), lines);
              }
            });
  }

  /** A line is shown if each word of its command is, and its option if it has one. */
  @Override
  public List<String> shown(List<String> released, UserDocs docs) {
    Set<String> words = docs.words("[\\w-]+");
    return released.stream()
        .filter(line -> !line.contains(REQUIRES))
        .filter(line -> words.containsAll(List.of(withoutValue(line).split(" "))))
        .toList();
  }

  /**
   * Reports removed commands and options, and arguments that have become required. A requirement
   * may be dropped, but not added.
   */
  @Override
  public List<Break> breaks(List<String> released, Build current)
      throws IOException, ReflectiveOperationException {
    List<String> offered = describe(current);
    List<Break> breaks = new ArrayList<>();
    for (String line : released) {
      String command = line.replaceFirst(" (-|ARGUMENT).*", "");
      if (!line.contains(REQUIRES)
          && !offered.contains(line)
          && (line.equals(command) || offered.contains(command))) {
        String name = withoutValue(line);
        breaks.add(Break.removed(line, name, name.replaceFirst(".* (?=-)", "")));
      }
    }
    for (String line : offered) {
      String command = line.replaceFirst(REQUIRES + ".*", "");
      if (released.contains(command) && !released.contains(line)) {
        breaks.add(new Break(command, line + ": added", List.of(command)));
      }
    }
    return breaks;
  }

  private static String withoutValue(String line) {
    return line.replaceFirst(" (VALUE|ARGUMENT).*", "");
  }

  /** Provides the JDK and this program's picocli, so that the model can be read directly. */
  private static final class SharedPicocli extends ClassLoader {
    SharedPicocli() {
      super(getPlatformClassLoader());
    }

    @Override
    protected Class<?> findClass(String name) throws ClassNotFoundException {
      return name.startsWith("picocli.")
          ? CommandLine.class.getClassLoader().loadClass(name)
          : super.findClass(name);
    }
  }
}
