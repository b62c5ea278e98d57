package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.harness.Jvm;
import io.kaiku.interop.PeerProcess;
import io.kaiku.trust.NetworkDirectory;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/**
 * The entry point of the NAT lab. Runs one case, and provides the helpers with which cases create
 * sites and start peers.
 */
@Command(
    name = "deploy/natlab/run",
    description = "Tests peers behind NATs, in network namespaces.",
    mixinStandardHelpOptions = true,
    scope = CommandLine.ScopeType.INHERIT,
    subcommands = {
      ClosedCase.class,
      HolePunchMatrix.class,
      CallMatrix.class,
      PersonaDemo.class,
      VoiceCase.class,
      EventBusCases.DataCentres.class,
      EventBusCases.Faults.class,
      EventBusCases.Cable.class,
      DeliveryCase.class,
      DurableCase.class,
      SitesCase.class,
      ReplicatedCase.class,
      OwnersCase.class,
      LongLinkCases.Throughput.class,
      LongLinkCases.Sharing.class,
      LongLinkCases.StalledNeighbours.class,
      LongLinkCases.SlowStart.class,
      ThirdPartyCases.Stun.class,
      ThirdPartyCases.Mapping.class,
      BrowserCase.class,
      DialRankingCase.class,
      RoamingCase.class,
      SelfHealingCase.class,
      ProxyCases.Socks.class,
      ProxyCases.Tor.class,
      LeafCase.class,
      UplinkCase.class
    })
public final class Lab {
  static final List<String> SMALL_JVM =
      List.of("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m");

  private static final JsonMapper JSON = new JsonMapper();

  private Lab() {}

  /** Exits with 0 if the case passes. Its processes are stopped with the lab. */
  public static void main(String[] arguments) throws IOException {
    // All hosts share one home directory, whose network admits other hosts once it has a ticket.
    Path home = Path.of(System.getenv("KAIKU_TRUST_HOME"));
    var unused = NetworkDirectory.findOrCreate(home, "").issue("member", List.of());
    System.exit(
        new CommandLine(new Lab())
            .setExecutionExceptionHandler(
                (failure, line, parsed) -> {
                  System.out.println("\nFAILED: " + failure);
                  return 1;
                })
            .execute(arguments));
  }

  /**
   * Creates a site behind a NAT of the given kind, and returns the network namespace of its host.
   */
  static String site(int number, String kind) {
    sh("\"$LAB\" site " + number + " " + kind);
    return "host" + number;
  }

  /** Starts a relay at a new public site, listening on TCP and QUIC port 4001. */
  static PeerProcess relay(int site) {
    return kaiku(site(site, "public"), "relay --json");
  }

  /** Waits until a peer at a public site is ready, and returns its address on TCP port 4001. */
  static String tcp(int site, PeerProcess peer) {
    return "/ip4/45." + site + ".0.2/tcp/4001/p2p/" + peer.peerId();
  }

  /** Runs a shell script in the lab's core namespace, and throws if it fails. */
  static void sh(String script) {
    PeerProcess.start("sh", List.of("sh", "-ec"), script).awaitSuccess();
  }

  /** Runs commands of nftables in a namespace. */
  static void nft(String namespace, String commands) {
    sh("ip netns exec " + namespace + " nft '" + commands + "'");
  }

  /** Returns an object of nftables in a namespace, such as {@code counter TABLE NAME}. */
  static JsonNode nftList(String namespace, String object) {
    return PeerProcess.start(
            "nft", List.of("ip", "netns", "exec", namespace, "nft", "--json", "list"), object)
        .await(object, output -> output.has("nftables"));
  }

  /** Starts the {@code kaiku} command in a namespace. Spaces separate the arguments. */
  static PeerProcess kaiku(String namespace, String line) {
    return java(namespace, io.kaiku.app.Main.class, line.split(" "));
  }

  /**
   * Starts a main class in a namespace, in a JVM that is tuned for fast startup and low memory use.
   */
  static PeerProcess java(String namespace, Class<?> main, String... arguments) {
    return PeerProcess.start(namespace, javaCommand(namespace, SMALL_JVM, main), arguments);
  }

  /** Returns the command that runs a main class in a namespace, with the given JVM options. */
  static List<String> javaCommand(String namespace, List<String> options, Class<?> main) {
    List<String> all = new ArrayList<>(options);
    String cache = System.getProperty("kaiku.aot-cache", "");
    if (!cache.isEmpty()) {
      all.addAll(List.of("-XX:AOTCache=" + cache, "-Xlog:aot=off", "-Xlog:cds=off"));
    }
    return javaCommand(namespace, all, System.getProperty("java.class.path"), main);
  }

  /** Returns such a command with another class path, to which the AOT cache does not apply. */
  static List<String> javaCommand(
      String namespace, List<String> options, String classPath, Class<?> main) {
    List<String> command = new ArrayList<>(List.of("ip", "netns", "exec", namespace));
    command.addAll(Jvm.command(options));
    command.add("-XX:-UsePerfData");
    command.addAll(List.of("-cp", classPath, main.getName()));
    return command;
  }

  /** Waits until the latest {@code state} event of a process matches, and returns that event. */
  static JsonNode awaitState(PeerProcess process, String description, Predicate<JsonNode> matcher) {
    long newest = process.events(PeerProcess.is("state")).size() - 1L;
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(90);
    JsonNode state =
        process.await(
            description,
            event ->
                event.path("number").asLong(-2) >= newest
                    && (matcher.test(event) || System.nanoTime() - endNanos > 0));
    if (!matcher.test(state)) {
      throw process.failed("did not reach the state: " + description);
    }
    return state;
  }

  /** Runs a step and prints its duration. */
  static void step(String description, Runnable step) {
    long startNanos = System.nanoTime();
    step.run();
    System.out.printf(
        Locale.ROOT, "ok %6.1f s  %s%n", (System.nanoTime() - startNanos) / 1e9, description);
  }

  /** Returns whether a file exists and contains a text. */
  static boolean contains(Path file, String text) {
    try {
      return Files.exists(file)
          && Files.readString(file, StandardCharsets.ISO_8859_1).contains(text);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read " + file, e);
    }
  }

  /** Fails the case unless the condition is true. */
  static void require(boolean condition, String message) {
    if (!condition) {
      throw new IllegalStateException(message);
    }
  }

  /** Prints an event that the case can await. For use in a child process. */
  static void emit(String event, Map<String, ?> fields) {
    System.out.println(JSON.<ObjectNode>valueToTree(fields).put("event", event));
  }

  /** Prints a numbered state ten times a second. For use in a child process. */
  static void emitStates(Supplier<Map<String, ?>> fields) {
    var number = new AtomicLong();
    every(
        100,
        () -> {
          Map<String, Object> state = new HashMap<>(fields.get());

          state.put("number", number.getAndIncrement());
          emit("state", state);
        });
  }

  /** Prints each different state once. For use in a child process. */
  static void emitChanges(String event, Supplier<List<Map<String, ?>>> states) {
    Set<Map<String, ?>> reported = new HashSet<>();
    every(
        200,
        () -> states.get().stream().filter(reported::add).forEach(state -> emit(event, state)));
  }

  /** Runs a task periodically. For use in a child process. */
  static void every(long periodMs, Runnable task) {
    var unused =
        Executors.newSingleThreadScheduledExecutor()
            .scheduleWithFixedDelay(task, 0, periodMs, TimeUnit.MILLISECONDS);
  }

  /**
   * Passes the words of each input line to the handler, and exits at the end of the input. For use
   * in a child process.
   */
  static void handleCommands(Consumer<String[]> command) {
    new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))
        .lines()
        .forEach(line -> command.accept(line.split(" ")));
    System.exit(0);
  }
}
