package io.kaiku.lab.bench;

import com.typesafe.config.ConfigUtil;
import io.kaiku.lab.bench.process.FileTrees;
import io.kaiku.lab.bench.process.FreePorts;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.lab.bench.soak.SoakWorker;
import io.kaiku.lab.bench.soak.WorkerRole;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.Participant;
import io.kaiku.lab.faults.Traffic;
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
import java.util.TreeMap;
import java.util.stream.Collectors;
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

  /** Makes the open segment of a Raft log, which is on the heap, smaller than a leak. */
  private static final String SMALL_SEGMENTS = "-Dio.kaiku.keepergroup.segmentBytes=65536";

  /** A place for a process. The first of each role is never restarted. */
  enum Node {
    BORDER_EU("eu", true),
    BORDER_EU2("eu", true),
    BORDER_US("us", true),
    BORDER_US2("us", true),
    BORDER_AP("ap", true),
    BORDER_AP2("ap", true),
    KEEPER_EU("eu", false),
    KEEPER_EU2("eu", true),
    KEEPER_EU3("eu", true),
    KEEPER_US("us", false),
    KEEPER_AP("ap", false),
    SUBSCRIBER_A("us", false),
    SUBSCRIBER_B("us", false),
    SUBSCRIBER_C("ap", true),
    SERVICE_A("eu", false),
    SERVICE_B("us", false),
    PUBLISHER_A("eu", false),
    PUBLISHER_B("us", false),
    VISITOR_HOST("any", false);

    final String dataCentre;
    private final boolean needsSites;

    Node(String dataCentre, boolean needsSites) {
      this.dataCentre = dataCentre;
      this.needsSites = needsSites;
    }

    boolean isResident() {
      return Stream.of(values()).filter(node -> node.role() == role()).findFirst().orElseThrow()
          == this;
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

  /** The addresses of the keepers and the border nodes, with their PeerIds. */
  private final Map<Node, String> servers = new EnumMap<>(Node.class);

  SoakCluster(SoakOptions options, Path directory) throws IOException {
    super(directory, TIMEOUT);
    this.options = options;
    for (Node node : nodes()) {
      if (node.role() == WorkerRole.KEEPER || node.role() == WorkerRole.BORDER) {
        ports.put(node, FreePorts.next());
        Path key = Files.createDirectories(dataOf(node)).resolve("key");
        servers.put(node, addressOf(node) + "/p2p/" + Keys.plain(key).loadOrCreate().peerId());
      }
    }
    List<String> members =
        groupMembers().stream()
            .map(keeper -> keeper.dataCentre + "=" + servers.get(keeper))
            .toList();
    var unused =
        StoppedKeepers.found(new StoppedKeepers.Place(dataOf(Node.KEEPER_EU), ""), members, "");
  }

  List<Node> nodes() {
    return Stream.of(Node.values()).filter(node -> options.hasSites || !node.needsSites).toList();
  }

  List<Node> withRole(WorkerRole role) {
    return nodes().stream().filter(node -> node.role() == role).toList();
  }

  List<Node> residents() {
    return nodes().stream().filter(Node::isResident).toList();
  }

  /** Returns whether a node is the only keeper of its site. */
  boolean isLoneKeeper(Node node) {
    return options.hasSites && node.role() == WorkerRole.KEEPER && !node.dataCentre.equals("eu");
  }

  private List<Node> groupMembers() {
    return withRole(WorkerRole.KEEPER).stream().filter(keeper -> !isLoneKeeper(keeper)).toList();
  }

  /** Starts all nodes, and waits until each does its work. Publishers are paused. */
  void startAll() {
    launchAll(nodes());
    if (options.hasSites) {
      await(
          "the replicated topic and the tables exist",
          () -> execute(Node.PUBLISHER_A, "declare " + storeBytes()).path("declared").asBoolean());
    }
    putToWork(nodes());
    if (options.hasSites) {
      await(
          "the services share the entities",
          () ->
              total("buckets") == Long.SIZE
                  && all(withRole(WorkerRole.SERVICE), service -> service.get("buckets") > 0));
    }
  }

  /** Starts a node again, and waits until it does its work. A publisher is paused. */
  void start(Node node) {
    launchAll(List.of(node));
    putToWork(List.of(node));
  }

  private void launchAll(List<Node> nodes) {
    for (Node node : nodes) {
      List<String> java = WorkerProcess.plainJava();
      java.addAll(JVM_OPTIONS);
      java.add(SMALL_SEGMENTS);
      java.addAll(options.jvmOptions);
      java.addAll(List.of("-cp", WorkerClassPath.kaiku(true), SoakWorker.class.getName()));
      launch(node, java, setupOf(node));
    }
    awaitStarted(nodes);
  }

  private void putToWork(List<Node> nodes) {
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
    Map<String, List<String>> borders = new TreeMap<>();
    for (Node border : withRole(WorkerRole.BORDER)) {
      borders
          .computeIfAbsent(border.dataCentre, site -> new ArrayList<>())
          .add(servers.get(border));
    }
    Path data = node == Node.VISITOR_HOST ? null : dataOf(node);
    return new SoakWorker.Setup(
        new BusSetup(node.dataCentre, addressOf(node), seedsOf(node), data, settingsOf(node)),
        subscriptionsOf(node),
        borders,
        options.plantsDefects && node == Node.SUBSCRIBER_A,
        options.rate / 2.0,
        31 * options.seed + processes().size() + 1);
  }

  /** With sites, only a border node knows an address in another site. */
  private List<String> seedsOf(Node node) {
    return withRole(options.hasSites ? WorkerRole.BORDER : WorkerRole.KEEPER).stream()
        .filter(seed -> seed != node)
        .filter(
            seed ->
                !options.hasSites
                    || node.role() == WorkerRole.BORDER
                    || seed.dataCentre.equals(node.dataCentre))
        .map(servers::get)
        .toList();
  }

  private List<Traffic> subscriptionsOf(Node node) {
    return switch (node) {
      case SUBSCRIBER_A -> List.of(Traffic.BILLING);
      case SUBSCRIBER_B ->
          options.hasSites ? List.of(Traffic.BILLING) : List.of(Traffic.BILLING, Traffic.AUDIT);
      case SUBSCRIBER_C -> List.of(Traffic.AUDIT);
      default -> List.of();
    };
  }

  private String settingsOf(Node node) {
    List<String> lines = new ArrayList<>(List.of(SMALL_BOUNDS));
    if (!options.hasSites) {
      lines.addAll(topicSettings());
    } else if (node.role() == WorkerRole.BORDER) {
      lines.add("kaiku.border.enabled = on");
    } else if (node.role() == WorkerRole.KEEPER) {
      lines.add("kaiku.durable.catalogue { enabled = on, managers = all }");
      if (!isLoneKeeper(node)) {
        lines.add(
            groupMembers().stream()
                .map(keeper -> ConfigUtil.quoteString(servers.get(keeper)))
                .collect(Collectors.joining(",", "kaiku.durable.topic.keepers.eu = [", "]")));
      }
    }
    if (options.hasSites && node.role() != WorkerRole.BORDER && node.role() != WorkerRole.KEEPER) {
      lines.add("kaiku.trust.home-service = admin"); // It creates the replicated topic.
    }
    lines.add("kaiku.streams.topics." + Participant.PLAIN_TOPIC + ".ordered = off");
    lines.addAll(options.settings);
    return String.join("\n", lines);
  }

  private List<String> topicSettings() {
    List<String> lines = new ArrayList<>();
    String topic = "kaiku.durable.topics." + Participant.DURABLE_TOPIC;
    servers.forEach(
        (keeper, address) ->
            lines.add(
                "kaiku.durable.topic"
                    + (".keepers." + keeper.dataCentre)
                    + (" = [" + ConfigUtil.quoteString(address) + "]")));
    lines.add(
        topic + " { max-age = 1h, when-full = discard-oldest, max-bytes = " + storeBytes() + " }");
    return lines;
  }

  /** An imported event takes more space, because few events share a record. */
  private long storeBytes() {
    return STORE_BYTES_PER_RATE * options.rate * (options.hasSites ? 2 : 1);
  }

  private String addressOf(Node node) {
    int port = ports.getOrDefault(node, 0);
    return "/ip4/127.0.0.1/" + (options.quic ? "udp/" + port + "/quic-v1" : "tcp/" + port);
  }

  private Path dataOf(Node node) {
    return directory.resolve(node.toString());
  }
}
