package io.kaiku.lab.bench;

import com.typesafe.config.ConfigUtil;
import io.kaiku.lab.bench.bus.BusSystem;
import io.kaiku.lab.bench.bus.FileTrees;
import io.kaiku.lab.bench.durable.FreePorts;
import io.kaiku.lab.bench.soak.SoakWorker;
import io.kaiku.lab.bench.soak.WorkerRole;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.WorkerCluster;
import io.kaiku.lab.faults.WorkerHandle;
import io.kaiku.streams.Keys;
import io.kaiku.streams.internal.spi.StoppedKeepers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/** The processes of {@code kaiku bench soak}. */
final class SoakCluster extends WorkerCluster<SoakCluster.Node> {
  /** The machine may be so busy that a start takes minutes. */
  private static final Duration TIMEOUT = Duration.ofMinutes(15);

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
      return WorkerRole.of(toString());
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  private final SoakOptions options;
  private final Map<Node, Integer> ports = new EnumMap<>(Node.class);
  private final Map<Node, String> keepers = new EnumMap<>(Node.class);

  SoakCluster(SoakOptions options, Path directory) throws IOException {
    super(directory, TIMEOUT);
    this.options = options;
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
  void start(List<Node> nodes) {
    for (Node node : nodes) {
      List<String> java = WorkerProcess.plainJava();
      java.addAll(JVM_OPTIONS);
      java.addAll(options.jvmOptions);
      java.addAll(
          List.of("-cp", BusClassPath.of(BusSystem.KAIKU, true), SoakWorker.class.getName()));
      launch(node, java, setupOf(node));
    }
    awaitStarted(nodes);
    nodes.forEach(node -> on(node).send("work"));
    awaitStarted(nodes);
  }

  /** Deletes the key and the known peers of a node that is not running. */
  void forget(Node node) throws IOException {
    FileTrees.delete(dataOf(node));
  }

  /** Returns the CPU time of all processes so far. */
  double cpuSeconds() {
    return processes().stream().mapToDouble(WorkerHandle::cpuSeconds).sum();
  }

  private SoakWorker.Setup setupOf(Node node) {
    List<String> seeds = new ArrayList<>(keepers.values());
    seeds.remove(keepers.get(node));
    Path data = node == Node.VISITOR_HOST ? null : dataOf(node);
    return new SoakWorker.Setup(
        new BusSetup(node.dataCentre, addressOf(node), seeds, data, settings()),
        node.isResident,
        options.plantsDefects && node == Node.SUBSCRIBER_A,
        options.rate / 2.0,
        31 * options.seed + processes().size() + 1);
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
    return directory.resolve(node.toString());
  }
}
