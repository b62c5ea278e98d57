package io.kaiku.app.cli;

import io.kaiku.harness.Jvm;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;

/** Builds the command line of a child process that runs this program with this JVM's options. */
public final class ChildJvm {
  /**
   * The name of the main class. A class literal would create a dependency cycle between its package
   * and this one.
   */
  private static final String MAIN_CLASS = "io.kaiku.app.Main";

  private ChildJvm() {}

  /**
   * Returns the command line.
   *
   * @param options additional JVM options
   */
  public static List<String> command(List<String> options, List<String> arguments) {
    var command = new ArrayList<>(java());
    command.addAll(options);
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), MAIN_CLASS));
    command.addAll(arguments);
    return command;
  }

  /** Returns the executable and the options of this JVM, without its agents and class path. */
  public static List<String> java() {
    var command = new ArrayList<String>();
    command.add(Jvm.executable());
    ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
        .filter(option -> !option.startsWith("-agentlib:") && !option.startsWith("-javaagent:"))
        .forEach(command::add);
    return command;
  }
}
