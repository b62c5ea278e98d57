package io.kaiku.harness;

import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Builds the command lines of JVMs. The returned lists can be modified. */
public final class Jvm {
  private Jvm() {}

  /** Returns the {@code java} program of this JVM. */
  public static String executable() {
    return Path.of(System.getProperty("java.home"), "bin", "java").toString();
  }

  /**
   * Returns the {@code java} command with the given options, and with the options that Netty needs
   * to run without warnings.
   */
  public static List<String> command(List<String> options) {
    var command = new ArrayList<>(List.of(executable(), "--enable-native-access=ALL-UNNAMED"));
    if (Runtime.version().feature() >= 23) {
      command.add("--sun-misc-unsafe-memory-access=allow");
    }
    command.addAll(options);
    return command;
  }

  /** Returns the jar or the directory from which a class was loaded. */
  public static Path locationOf(Class<?> type) {
    return Path.of(URI.create(type.getProtectionDomain().getCodeSource().getLocation().toString()));
  }

  /** Returns the command that runs a main class on the class path of this JVM. */
  public static List<String> command(List<String> options, Class<?> main, String... arguments) {
    List<String> command = command(options);
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
    command.addAll(List.of(arguments));
    return command;
  }

  /**
   * Returns the options of a JVM that ends too soon to gain from G1 and the optimising compiler.
   */
  public static List<String> shortLived(String... furtherOptions) {
    var options = new ArrayList<>(List.of("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"));
    options.addAll(List.of(furtherOptions));
    return options;
  }
}
