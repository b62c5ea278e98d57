package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.harness.Jvm;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.Participant;
import io.kaiku.natlab.HostLayout.Addresses;
import io.kaiku.natlab.HostLayout.Host;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.streams.Keys;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The hosts, disks and processes of {@link DurableCase}. */
final class DurableCluster extends LabCluster<DurableNode> {

  private static final List<String> DATA_CENTRES = List.of("eu", "us", "ap");
  private static final int SLOW_RATE = 2_000;
  private static final List<String> JVM_OPTIONS =
      Jvm.shortLived("-Xmx512m", "-XX:+ExitOnOutOfMemoryError");

  /** How long a replay may be without progress. */
  private static final Duration STALL = Duration.ofSeconds(15);

  /** With this window, no event ID is forgotten during a run. */
  private static final String ORDERED = "kaiku.durable.topic { deduplication-window = 1d }\n";

  private static final String CATALOGUE =
      "kaiku.durable { catalogue.enabled = on, keep = [" + Participant.DURABLE_TOPIC + "] }\n";

  final DurableLayout layout;

  /** The keepers that the topic has, or is about to have. */
  final List<DurableNode> keepers = new ArrayList<>();

  final DurableHistory history;

  private final String overrides;
  private final int eventBytes;
  private final Map<String, Integer> hostCounts = new HashMap<>();
  private final Map<DurableNode, Host> hosts = new EnumMap<>(DurableNode.class);
  private final Map<DurableNode, LoopDisk> disks = new EnumMap<>(DurableNode.class);

  private final Map<DurableNode, String> listedAddresses = new EnumMap<>(DurableNode.class);
  private int rate;
  private boolean usesIds = true;
  private long slowDownAt = Long.MAX_VALUE;

  /**
   * Creates the hosts and the disks.
   *
   * @param directory the directory for disk images, the history and the logs
   * @param timeout the longest wait for a condition
   * @param overrides further settings, in HOCON
   */
  DurableCluster(
      DurableLayout layout, int eventBytes, Path directory, Duration timeout, String overrides)
      throws IOException {
    super(directory, timeout);
    this.layout = layout;

    this.eventBytes = eventBytes;
    this.history = new DurableHistory(new HistoryRing(historyFile()));
    this.overrides = overrides;
    layout.keepers().forEach(this::addKeeper);
    DurableNode.CLIENTS.forEach(this::giveNewHost);
  }

  /**
   * Creates a keeper's host and disk, and lists it in the settings of the nodes that start later.
   */
  void addKeeper(DurableNode keeper) {
    giveNewHost(keeper);
    disks.put(keeper, new LoopDisk(directory, keeper.toString(), layout.diskMib()));
    listedAddresses.put(keeper, addressOf(keeper));
    keepers.add(keeper);
  }

  List<DurableNode> nodes() {
    return Stream.concat(keepers.stream(), DurableNode.CLIENTS.stream()).toList();
  }

  /**
   * Moves the next start of a node to a new host in its data centre. The manifest stays as it is.
   */
  void giveNewHost(DurableNode node) {
    String place = node.dataCentre();
    int number = 1 + hostCounts.merge(place, 1, Integer::sum);
    hosts.put(
        node,
        HostLayout.host(
            Addresses.PRIVATE, node.toString(), place, 1 + DATA_CENTRES.indexOf(place), number));
  }

  List<Host> hostsOf(List<DurableNode> nodes) {
    return nodes.stream().map(node -> Objects.requireNonNull(hosts.get(node))).toList();
  }

  LoopDisk diskOf(DurableNode keeper) {
    return Objects.requireNonNull(disks.get(keeper));
  }

  /** Returns the directory of a keeper's event store. */
  Path storeOf(DurableNode keeper) {
    return dataOf(keeper).resolve("events");
  }

  /** Returns the directory of a member's Raft log. */
  Path groupLogOf(DurableNode keeper) {
    return dataOf(keeper).resolve("group-log");
  }

  /** Returns the directories that hold a keeper's events. */
  List<Path> volumeOf(DurableNode keeper) {
    return layout.startsAsGroup()
        ? List.of(storeOf(keeper), groupLogOf(keeper))
        : List.of(storeOf(keeper));
  }

  /** Starts all nodes for the first time. */
  void install() {
    // The clients' JVMs start meanwhile, but use the topic only once the group exists.
    launchAll(nodes());
    putToWork(keepers);
    if (layout.startsAsGroup()) {
      reachPlan(membersCommand());
    }
    putToWork(DurableNode.CLIENTS);
  }

  /** Returns the command that makes the {@link #keepers} the members of a group. */
  String membersCommand() {
    return keepers.stream()
        .map(keeper -> keeper.dataCentre() + " " + idOf(keeper))
        .collect(Collectors.joining(" ", "keeper members ", ""));
  }

  /** Makes a keeper the leader of the group, if there is one, until the next election. */
  void moveLeaderTo(DurableNode keeper) {
    if (layout.startsAsGroup()) {
      reachPlan("keeper prefer " + keeper.dataCentre());
      awaitWholeGroup();
    }
  }

  /** Waits until each member of the group, if there is one, has a vote and all events. */
  void awaitWholeGroup() {
    if (layout.startsAsGroup()) {
      reachPlan("keeper prefer");
    }
  }

  private void reachPlan(String command) {

    executeAll(List.of(DurableNode.KEEPER_AP), command);
  }

  /** Begins a new history. Its events have no IDs, which could repeat those of forgotten events. */
  void forgetHistory() {
    usesIds = false;
    history.forget();
  }

  /**
   * Starts nodes with their earlier keys, and waits until their buses run.
   *
   * @param wrapper a command that runs the JVM, such as {@code env} with variables
   */
  void start(List<DurableNode> nodes, String... wrapper) {
    launchAll(nodes, wrapper);
    putToWork(nodes);
  }

  private void launchAll(List<DurableNode> nodes, String... wrapper) {
    for (DurableNode node : nodes) {
      String namespace = hostsOf(List.of(node)).getFirst().namespace();
      List<String> java = new ArrayList<>(List.of(wrapper));
      List<String> options = new ArrayList<>(JVM_OPTIONS);
      options.add("-Dkaiku.trust.home-service=keeper"); // Clients also act as the operator.
      java.addAll(Lab.javaCommand(namespace, options, Service.class));
      var bus =
          new BusSetup(
              node.dataCentre(), "0.0.0.0:4001", List.of(), dataOf(node), settingsOf(node));
      launch(node, java, new Service.Setup(Service.Recording.RING, eventBytes, List.of(bus)));
    }
  }

  private void putToWork(List<DurableNode> nodes) {
    nodes.forEach(node -> node.commands().forEach(on(node)::send));
    awaitStarted(nodes);
    setRate(rate);
  }

  /** Stops nodes gracefully, and starts them again. */
  void restart(List<DurableNode> nodes, String... wrapper) {
    nodes.forEach(this::stop);
    start(nodes, wrapper);
  }

  /** Sets the events per second of all publishers together. */
  void setRate(int eventsPerSecond) {
    rate = eventsPerSecond;
    List<String> commands =
        List.of("ids " + usesIds, "rate DURABLE " + rate / DurableNode.PUBLISHERS.size());
    DurableNode.PUBLISHERS.stream()
        .filter(this::isRunning)
        .forEach(publisher -> commands.forEach(on(publisher)::send));
  }

  /**
   * Lowers the rate once this many events are acknowledged, so that a long recovery adds few more.
   */
  void slowDownAt(long acknowledged) {
    slowDownAt = acknowledged;
  }

  /** Returns the status of the topic, as a publisher has last read it. */
  JsonNode statusAt(DurableNode publisher) {
    return on(publisher).state().path("status");
  }

  /**
   * Replays the topic from the beginning in the process of each keeper, until the replays have
   * ended or stalled. Returns their verdicts.
   */
  List<Verdict> replay(List<DurableNode> keepers) {
    long ended = total("replays") + keepers.size();
    keepers.forEach(keeper -> on(keeper).send("replay"));
    for (boolean progresses = true; progresses && total("replays") < ended; ) {
      long before = total("replayedEvents");
      progresses =
          follow(STALL, () -> total("replayedEvents") > before || total("replays") == ended);
    }
    return keepers.stream().map(keeper -> history.judgeReplay(on(keeper).number)).toList();
  }

  @Override
  protected void onPoll() {
    if (total("acknowledged") >= slowDownAt) {
      slowDownAt = Long.MAX_VALUE;
      setRate(Math.min(rate, SLOW_RATE));
    }
  }

  private Path dataOf(DurableNode node) {
    return disks.containsKey(node)
        ? diskOf(node).root.resolve("data")
        : directory.resolve(node.toString());
  }

  private String addressOf(DurableNode keeper) {
    return "/ip4/"
        + hostsOf(List.of(keeper)).getFirst().address()
        + "/tcp/4001/p2p/"
        + idOf(keeper);
  }

  private String idOf(DurableNode keeper) {
    return Keys.plain(dataOf(keeper).resolve("key")).loadOrCreate().peerId().toString();
  }

  private String settingsOf(DurableNode node) {
    String settings =
        keepers.stream()
            .map(keeper -> keeper.dataCentre() + " = [\"" + listedAddresses.get(keeper) + "\"]")
            .collect(
                Collectors.joining(", ", "kaiku.durable.topic.keepers { ", " }\n" + overrides));
    return node.isKeeper() ? ORDERED + CATALOGUE + settings : settings;
  }
}
