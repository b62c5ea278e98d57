package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.typesafe.config.ConfigUtil;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.lab.bench.bus.BusSystem;
import io.kaiku.lab.bench.bus.FileTrees;
import io.kaiku.lab.bench.durable.FreePorts;
import io.kaiku.lab.bench.soak.SoakWorker;
import io.kaiku.lab.bench.soak.WorkerRole;
import io.kaiku.streams.Keys;
import io.kaiku.streams.internal.store.StoppedKeepers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** The processes of {@code kaiku bench soak}. */
final class SoakCluster implements AutoCloseable {
  /**
   * A small JVM that needs little CPU time. Its collections leave neither dead objects nor soft
   * references, so that the heap afterwards is the live heap.
   */
  private static final List<String> JVM_OPTIONS =
      List.of(
          "-Xmx512m",
          "-XX:TieredStopAtLevel=1",
          "-XX:+UseSerialGC",
          "-XX:MarkSweepDeadRatio=0",
          "-XX:SoftRefLRUPolicyMSPerMB=0");

  /**
   * The tables that would take days to reach their default bounds. With these they are full within
   * the warm-up, so any later growth is a leak, and their eviction is tested.
   */
  private static final String SMALL_BOUNDS =
      """
      kaiku.swarm.peerstore.max-peers = 64
      kaiku.peers.max-known = 48
      kaiku.gossipsub.ordering.max-streams = 64
      kaiku.gossipsub.score.retain = 2m
      """;

  /** About six minutes of durable events, for each event or call per second. */
  private static final long STORE_BYTES_PER_RATE = 40 << 10;

  /** A place for a process. The first of each role is never restarted. */
  enum Node {
    KEEPER_EU("eu", true),
    KEEPER_US("us", false),
    KEEPER_AP("ap", false),
    SUBSCRIBER_A("us", true),
    SUBSCRIBER_B("us", false),
    SERVICE_A("eu", true),
    SERVICE_B("us", false),
    PUBLISHER_A("eu", true),
    PUBLISHER_B("us", false),
    VISITOR_HOST("any", true);

    final String dataCentre;
    final boolean isResident;

    Node(String dataCentre, boolean isResident) {
      this.dataCentre = dataCentre;
      this.isResident = isResident;
    }

    static List<Node> withRole(WorkerRole role) {
      return Stream.of(values()).filter(node -> node.role() == role).toList();
    }

    static List<Node> residents() {
      return Stream.of(values()).filter(node -> node.isResident).toList();
    }

    WorkerRole role() {
      return WorkerRole.of(label());
    }

    String label() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  private record Running(String name, WorkerProcess process) {}

  private final SoakOptions options;
  private final Path directory;
  private final Map<Node, Integer> ports = new EnumMap<>(Node.class);
  private final Map<Node, String> keepers = new EnumMap<>(Node.class);
  private final Map<Node, Running> running = new ConcurrentHashMap<>();
  private int starts;
  private double endedCpuSeconds;

  SoakCluster(SoakOptions options, Path directory) throws IOException {
    this.options = options;
    this.directory = directory;
    for (Node keeper : Node.withRole(WorkerRole.KEEPER)) {
      ports.put(keeper, FreePorts.next());
      Path key = Files.createDirectories(dataOf(keeper)).resolve("key");
      keepers.put(keeper, addressOf(keeper) + "/p2p/" + Keys.plain(key).loadOrCreate().peerId());
    }
    if (options.isOrdered) {
      List<String> members =
          keepers.entrySet().stream()
              .map(keeper -> keeper.getKey().dataCentre + "=" + keeper.getValue())
              .toList();
      var unused =
          StoppedKeepers.found(new StoppedKeepers.Place(dataOf(Node.KEEPER_EU), ""), members, "");
    }
  }

  /** Starts nodes, and waits until each does its work. Publishers are paused. */
  void start(List<Node> nodes) throws IOException {
    for (Node node : nodes) {
      launch(node);
      if (options.plantsDefects && node == Node.SUBSCRIBER_A) {
        execute(node, "plant");
      }
      send(node, "start " + node.dataCentre + " " + addressOf(node));
    }
    nodes.forEach(this::receive);
    for (Node node : nodes) {
      commandsOf(node).forEach(command -> send(node, command));
    }
    for (Node node : nodes) {
      commandsOf(node).forEach(command -> receive(node));
    }
  }

  /** Returns the name of a node's present process in the history. */
  String nameOf(Node node) {
    return on(node).name;
  }

  /** Ends a node's process, with SIGKILL or after it has closed its bus. */
  void stop(Node node, boolean kills) {
    if (!kills) {
      execute(node, "close");
    }
    try (WorkerProcess process = on(node).process) {
      endedCpuSeconds += process.cpuSeconds();
      process.kill();
    }
    running.remove(node);
  }

  /** Deletes the key and the known peers of a node that is not running. */
  void forget(Node node) throws IOException {
    FileTrees.delete(dataOf(node));
  }

  JsonNode execute(Node node, String command) {
    send(node, command);
    return receive(node);
  }

  /** Returns the CPU time of all processes so far. */
  double cpuSeconds() {
    return endedCpuSeconds
        + running.values().stream().mapToDouble(each -> each.process.cpuSeconds()).sum();
  }

  @Override
  public void close() {
    List.copyOf(running.keySet()).forEach(node -> stop(node, true));
  }

  private void send(Node node, String command) {
    try {
      on(node).process.send(command);
    } catch (CommandException e) {
      throw failureOf(node, e);
    }
  }

  private JsonNode receive(Node node) {
    try {
      return on(node).process.receive();
    } catch (CommandException e) {
      throw failureOf(node, e);
    }
  }

  private CommandException failureOf(Node node, CommandException cause) {
    return new CommandException(ExitCode.FAILED, nameOf(node) + ": " + cause.getMessage(), cause);
  }

  private Running on(Node node) {
    return Objects.requireNonNull(running.get(node));
  }

  private List<String> commandsOf(Node node) {
    return switch (node.role()) {
      case SUBSCRIBER ->
          node.isResident
              ? List.of("subscribe", "consume BILLING")
              : List.of("subscribe", "consume BILLING", "consume AUDIT");
      case SERVICE -> List.of("serve");
      case PUBLISHER -> List.of("load " + options.rate / 2.0);
      case KEEPER, VISITOR -> List.of();
    };
  }

  private void launch(Node node) throws IOException {
    starts++;
    String name = node.isResident ? node.label() : node.label() + "." + starts;
    List<String> command = WorkerProcess.plainJava();
    command.addAll(JVM_OPTIONS);
    command.addAll(options.jvmOptions);
    List<String> seeds = new ArrayList<>(keepers.values());
    seeds.remove(keepers.get(node));
    List<String> program =
        List.of(
            "-cp",
            BusClassPath.of(BusSystem.KAIKU, true),
            SoakWorker.class.getName(),
            name,
            directory.toString(),
            dataOf(node).toString(),
            settings(),
            String.join(",", seeds),
            Long.toString(31 * options.seed + starts));
    running.put(node, new Running(name, WorkerProcess.startSlowly(command, program)));
  }

  private String settings() {
    List<String> lines = new ArrayList<>(List.of(SMALL_BOUNDS));
    String topic = "kaiku.durable.topics." + SoakWorker.DURABLE_TOPIC;
    keepers.forEach(
        (keeper, address) ->
            lines.add(
                (options.isOrdered ? "kaiku.durable.topic" : topic)
                    + (".keepers." + keeper.dataCentre)
                    + (" = [" + ConfigUtil.quoteString(address) + "]")));
    lines.add(topic + ".max-bytes = " + STORE_BYTES_PER_RATE * options.rate);
    lines.add(topic + ".max-age = 1h");
    if (options.isOrdered) {
      lines.add("kaiku.durable.topic.order = topic");
    }
    lines.add(topic + ".when-full = discard-oldest");
    lines.add("kaiku.streams.topics." + SoakWorker.PLAIN_TOPIC + ".ordered = off");
    lines.addAll(options.settings);
    return String.join("\n", lines);
  }

  private String addressOf(Node node) {
    int port = ports.getOrDefault(node, 0);
    return "/ip4/127.0.0.1/" + (options.quic ? "udp/" + port + "/quic-v1" : "tcp/" + port);
  }

  private Path dataOf(Node node) {
    return directory.resolve(node.label());
  }
}
