package io.kaiku.natlab;

import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.interop.PeerProcess;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** Runs one case inside the lab, and is what cases build their sites and start their peers with. */
@Command(
    name = "deploy/natlab/run",
    description = "Tries peers behind NATs, in network namespaces.",
    mixinStandardHelpOptions = true,
    scope = CommandLine.ScopeType.INHERIT,
    subcommands = {})
public final class Lab {
  private static final JsonMapper JSON = new JsonMapper();

  private Lab() {}

  /** Exits with 0 if the case holds; whatever it has started ends with the lab. */
  public static void main(String[] arguments) {
    System.exit(new CommandLine(new Lab()).execute(arguments));
  }

  /** Makes a site behind a NAT of this kind, and returns the namespace of its host. */
  static String site(int number, String kind) {
    sh("\"$KAIKU_LAB\" site " + number + " " + kind);
    return "host" + number;
  }

  /** Runs a script in the core of the lab; fails if it does. */
  static void sh(String script) {
    PeerProcess.start("sh", List.of("sh", "-ec"), script).awaitSuccess();
  }

  /** Starts our command line in a namespace. */
  static PeerProcess kaiku(String namespace, String... arguments) {
    return java(namespace, io.kaiku.app.Main.class, arguments);
  }

  /** Starts a class of this module in a namespace, in a JVM that is small and starts fast. */
  static PeerProcess java(String namespace, Class<?> main, String... arguments) {
    List<String> command = new ArrayList<>(List.of("ip", "netns", "exec", namespace));
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(
        List.of("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx256m"));
    command.add("--enable-native-access=ALL-UNNAMED");
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
    return PeerProcess.start(namespace, command, arguments);
  }

  /** In a process that a case has started: tells it something, which it can await. */
  static void tell(String event, Map<String, ?> fields) {
    System.out.println(JSON.<ObjectNode>valueToTree(fields).put("event", event));
  }
}
