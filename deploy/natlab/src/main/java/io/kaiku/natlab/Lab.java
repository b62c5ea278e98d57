package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.interop.PeerProcess;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** Runs one case inside the lab, and is what cases build their sites and start their peers with. */
@Command(
    name = "deploy/natlab/run",
    description = "Tries peers behind NATs, in network namespaces.",
    mixinStandardHelpOptions = true,
    scope = CommandLine.ScopeType.INHERIT,
    subcommands = {
      HolePunchMatrix.class,
      EventBusCases.DataCentres.class,
      EventBusCases.Faults.class,
      EventBusCases.Cable.class,
      ThirdPartyCases.Stun.class,
      ThirdPartyCases.Mapping.class,
      DialRankingCase.class
    })
public final class Lab {
  private static final JsonMapper JSON = new JsonMapper();

  private Lab() {}

  /** Exits with 0 if the case holds; whatever it has started ends with the lab. */
  public static void main(String[] arguments) {
    System.exit(
        new CommandLine(new Lab())
            .setExecutionExceptionHandler(
                (failure, line, parsed) -> {
                  System.out.println("\nFAILED: " + failure);
                  return 1;
                })
            .execute(arguments));
  }

  /** Makes a site behind a NAT of this kind, and returns the namespace of its host. */
  static String site(int number, String kind) {
    sh("\"$LAB\" site " + number + " " + kind);
    return "host" + number;
  }

  /** Starts a relay at a new public site, on port 4001 of TCP and QUIC. */
  static PeerProcess relay(int site) {
    return kaiku(site(site, "public"), "relay", "--json");
  }

  /** The address of a peer that listens on port 4001 at a public site, once it does. */
  static String tcp(int site, PeerProcess peer) {
    return "/ip4/45." + site + ".0.2/tcp/4001/p2p/" + peer.peerId();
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

  /** Waits until the newest event {@code state} of a process fits, and returns it. */
  static JsonNode until(PeerProcess process, String what, Predicate<JsonNode> fits) {
    long newest = process.events(PeerProcess.is("state")).size() - 1L;
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(90);
    JsonNode state =
        process.await(
            what,
            event ->
                event.path("number").asLong(-2) >= newest
                    && (fits.test(event) || System.nanoTime() - endNanos > 0));
    if (!fits.test(state)) {
      throw process.failed("has not " + what);
    }
    return state;
  }

  /** Does something, and says how long it took. */
  static void step(String what, Runnable step) {
    long beganNanos = System.nanoTime();
    step.run();
    System.out.printf(
        Locale.ROOT, "ok %6.1f s  %s%n", (System.nanoTime() - beganNanos) / 1e9, what);
  }

  /** Fails the case unless something holds. */
  static void require(boolean holds, String otherwise) {
    if (!holds) {
      throw new IllegalStateException(otherwise);
    }
  }

  /** In a process that a case has started: tells it something, which it can await. */
  static void tell(String event, Map<String, ?> fields) {
    System.out.println(JSON.<ObjectNode>valueToTree(fields).put("event", event));
  }

  /** In such a process: does something again and again. */
  static void every(long periodMs, Runnable task) {
    var unused =
        Executors.newSingleThreadScheduledExecutor()
            .scheduleWithFixedDelay(task, 0, periodMs, TimeUnit.MILLISECONDS);
  }

  /** In such a process: takes the words of each line that the case writes, and then exits. */
  static void obey(Consumer<String[]> command) {
    new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))
        .lines()
        .forEach(line -> command.accept(line.split(" ")));
    System.exit(0);
  }
}
