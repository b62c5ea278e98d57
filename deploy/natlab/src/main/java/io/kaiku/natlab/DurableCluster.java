package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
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
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The hosts, disks and processes of {@link DurableCase}. */
final class DurableCluster implements AutoCloseable {
  static final String TOPIC = "orders";

  private static final List<String> DATA_CENTRES = List.of("eu", "us", "ap");
  private static final int SLOW_RATE = 2_000;
  private static final Duration START_TIMEOUT = Duration.ofMinutes(2);

  /** How long a replay may be without progress. */
  private static final Duration STALL = Duration.ofSeconds(15);

  /** With this window, no event ID is forgotten during a run. */
  private static final String ORDERED =
      "kaiku.durable.topic { order = topic, deduplication-window = 1d }\n";

  private static final String CATALOGUE =
      "kaiku.durable { catalogue.enabled = on, keep = [" + TOPIC + "] }\n";

  final DurableLayout layout;
  final List<DurableNode> keepers;
  final List<DurableNode> nodes;
  final Path directory;
  final DurableHistory histories;

  private final Duration timeout;
  private final String settings;
  private final int eventBytes;
  private final Map<String, Integer> hostCounts = new HashMap<>();
  private final Map<DurableNode, Host> hosts = new EnumMap<>(DurableNode.class);
  private final Map<DurableNode, LoopDisk> disks = new EnumMap<>(DurableNode.class);
  private final Map<DurableNode, ReportingProcess> latest = new EnumMap<>(DurableNode.class);
  private final List<ReportingProcess> started = new ArrayList<>();
  private int rate;
  private boolean usesIds;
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
    this.layout = layout;
    this.keepers = layout.keepers();
    this.nodes = Stream.concat(keepers.stream(), DurableNode.CLIENTS.stream()).toList();
    this.eventBytes = eventBytes;
    this.usesIds = layout.isOrdered();
    this.directory = directory;
    this.timeout = timeout;
    this.histories =
        new DurableHistory(new SharedHistory(directory.resolve("history")), layout.isOrdered());
    nodes.forEach(this::giveNewHost);
    keepers.forEach(keeper -> disks.put(keeper, new LoopDisk(directory, keeper.toString())));
    this.settings =
        keepers.stream()
            .map(keeper -> keeper.dataCentre() + " = [\"" + addressOf(keeper) + "\"]")
            .collect(
                Collectors.joining(
                    ", ",
                    "kaiku.durable."
                        + (layout.isOrdered() ? "topic" : "topics." + TOPIC)
                        + ".keepers { ",
                    " }\n" + overrides));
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
    return layout == DurableLayout.GROUP
        ? List.of(storeOf(keeper), groupLogOf(keeper))
        : List.of(storeOf(keeper));
  }

  /** Returns all processes of a node so far. */
  List<ReportingProcess> processesOf(DurableNode node) {
    return started.stream().filter(process -> process.name.startsWith(node + ".")).toList();
  }

  /** Starts all nodes for the first time. */
  void install() {
    start(keepers);
    if (layout == DurableLayout.GROUP) {
      reachPlan(keepers.stream().map(this::idOf).collect(Collectors.joining(" ", "found ", "")));
    }
    start(DurableNode.CLIENTS);
  }

  /** Makes a keeper the leader of the group, if there is one, until the next election. */
  void moveLeaderTo(DurableNode keeper) {
    if (layout == DurableLayout.GROUP) {
      reachPlan("prefer " + keeper.dataCentre());
      awaitWholeGroup();
    }
  }

  /** Waits until each member of the group, if there is one, has a vote and all events. */
  void awaitWholeGroup() {
    if (layout == DurableLayout.GROUP) {
      reachPlan("prefer");
    }
  }

  private void reachPlan(String command) {
    long before = total("plans");
    on(DurableNode.KEEPER_AP).command(command);
    await("the group has completed '" + command + "'", () -> total("plans") > before);
  }

  /** Begins a new history. Its events have no IDs, which could repeat those of forgotten events. */
  void forgetHistory() {
    usesIds = false;
    histories.forget();
  }

  /** Returns the latest process of a node. */
  ReportingProcess on(DurableNode node) {
    return Objects.requireNonNull(latest.get(node));
  }

  /**
   * Starts nodes with their earlier keys, and waits until their buses run.
   *
   * @param wrapper a command that runs the JVM, such as {@code env} with variables
   */
  void start(List<DurableNode> nodes, String... wrapper) {
    for (DurableNode node : nodes) {
      String number = Integer.toString(started.size() + 1);
      List<String> command = new ArrayList<>(List.of(wrapper));
      command.addAll(
          Lab.javaCommand(
              hostsOf(List.of(node)).getFirst().namespace(),
              List.of(
                  "-Xmx512m",
                  "-XX:+UseSerialGC",
                  "-XX:TieredStopAtLevel=1",
                  "-XX:+ExitOnOutOfMemoryError"),
              DurableProcess.class));
      String history = directory.resolve("history").toString();
      command.addAll(
          List.of(
              node.name(),
              number,
              history,
              dataOf(node).toString(),
              settingsOf(node),
              Integer.toString(eventBytes)));
      started.add(new ReportingProcess(node + "." + number, directory, command));
      latest.put(node, started.getLast());
    }
    Lab.require(
        follow(START_TIMEOUT, () -> nodes.stream().allMatch(node -> on(node).get("clockMs") != 0)),
        nodes + " did not start");
    setRate(rate);
  }

  /** Stops nodes gracefully, and starts them again. */
  void restart(List<DurableNode> nodes, String... wrapper) {
    nodes.forEach(node -> on(node).stop());
    start(nodes, wrapper);
  }

  /** Sends SIGKILL to all nodes at once. */
  void kill(List<DurableNode> nodes) {
    signal("KILL", nodes);
    nodes.forEach(node -> on(node).kill());
  }

  void signal(String signal, List<DurableNode> nodes) {
    Lab.sh(
        nodes.stream()
            .map(node -> Long.toString(on(node).pid()))
            .collect(Collectors.joining(" ", "kill -" + signal + " ", "")));
  }

  /** Sets the events per second of all publishers together. */
  void setRate(int eventsPerSecond) {
    rate = eventsPerSecond;
    DurableNode.PUBLISHERS.stream()
        .filter(latest::containsKey)
        .map(this::on)
        .filter(publisher -> !publisher.isKilled())
        .forEach(
            publisher ->
                publisher.command(
                    "rate " + (rate / DurableNode.PUBLISHERS.size()) + " " + usesIds));
  }

  /**
   * Lowers the rate once this many events are acknowledged, so that a long recovery adds few more.
   */
  void slowDownAt(long acknowledged) {
    slowDownAt = acknowledged;
  }

  /** Returns the sum of a counter over all processes so far. */
  long total(String counter) {
    return started.stream().mapToLong(process -> process.get(counter)).sum();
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
    keepers.forEach(keeper -> on(keeper).command("replay"));
    for (boolean progresses = true; progresses && total("replays") < ended; ) {
      long before = total("replayed");
      progresses = follow(STALL, () -> total("replayed") > before || total("replays") == ended);
    }
    return keepers.stream()
        .map(keeper -> histories.judgeReplay(1 + started.indexOf(on(keeper))))
        .toList();
  }

  /** Waits for a condition, and fails with the state of all nodes after the timeout. */
  void await(String description, BooleanSupplier condition) {
    if (!follow(timeout, condition)) {
      throw new IllegalStateException(
          latest.values().stream()
              .map(process -> "\n    " + process.name + ": " + process.state())
              .collect(Collectors.joining("", "timed out until " + description, "")));
    }
  }

  /**
   * Follows the states of the processes until a condition holds, and returns false after a time.
   * The states of the newest running process set the pace.
   */
  private boolean follow(Duration limit, BooleanSupplier condition) {
    long startNanos = System.nanoTime();
    do {
      started.reversed().stream()
          .filter(process -> !process.isKilled())
          .findFirst()
          .orElseThrow()
          .update(Duration.ofMillis(200));
      started.forEach(process -> process.update(Duration.ZERO));
      if (total("acknowledged") >= slowDownAt) {
        slowDownAt = Long.MAX_VALUE;
        setRate(Math.min(rate, SLOW_RATE));
      }
      if (condition.getAsBoolean()) {
        return true;
      }
    } while (System.nanoTime() - startNanos < limit.toNanos());
    return false;
  }

  @Override
  public void close() {
    started.forEach(ReportingProcess::kill);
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
    return layout.isOrdered() && keepers.contains(node) ? ORDERED + CATALOGUE + settings : settings;
  }
}
