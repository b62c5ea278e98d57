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

/** The hosts, disks and processes of {@link DurableCase}. */
final class DurableCluster implements AutoCloseable {
  static final String TOPIC = "orders";

  private static final List<String> DATA_CENTRES = List.of("eu", "us", "ap");
  private static final int SLOW_RATE = 2_000;
  private static final Duration START_TIMEOUT = Duration.ofMinutes(2);

  /** How long a replay may be without progress. */
  private static final Duration STALL = Duration.ofSeconds(15);

  final Path directory;
  final DurableHistories histories;

  private final Duration timeout;
  private final String settings;
  private final Map<String, Integer> hostCounts = new HashMap<>();
  private final Map<DurableNode, Host> hosts = new EnumMap<>(DurableNode.class);
  private final Map<DurableNode, LoopDisk> disks = new EnumMap<>(DurableNode.class);
  private final Map<DurableNode, ReportingProcess> latest = new EnumMap<>(DurableNode.class);
  private final List<ReportingProcess> started = new ArrayList<>();
  private int rate;
  private long slowDownAt = Long.MAX_VALUE;

  /**
   * Creates the hosts and the disks.
   *
   * @param directory the directory for disk images, the history and the logs
   * @param timeout the longest wait for a condition
   * @param overrides further settings, in HOCON
   */
  DurableCluster(Path directory, Duration timeout, String overrides) throws IOException {
    this.directory = directory;
    this.timeout = timeout;
    this.histories = new DurableHistories(new SharedHistory(directory.resolve("history")));
    DurableNode.ALL.forEach(this::giveNewHost);
    DurableNode.KEEPERS.forEach(
        keeper -> disks.put(keeper, new LoopDisk(directory, keeper.toString())));
    this.settings =
        DurableNode.KEEPERS.stream()
            .map(keeper -> keeper.dataCentre() + " = [\"" + addressOf(keeper) + "\"]")
            .collect(
                Collectors.joining(
                    ", ", "kaiku.durable.topics." + TOPIC + ".keepers { ", " }\n" + overrides));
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
      command.addAll(List.of(node.name(), number, history, dataOf(node).toString(), settings));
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
        .map(this::on)
        .filter(publisher -> !publisher.isKilled())
        .forEach(publisher -> publisher.command("rate " + (rate / DurableNode.PUBLISHERS.size())));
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
   * The states of keeper-ap, which is never frozen, set the pace.
   */
  private boolean follow(Duration limit, BooleanSupplier condition) {
    long startNanos = System.nanoTime();
    do {
      on(DurableNode.KEEPER_AP).update(Duration.ofMillis(200));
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
        + Keys.plain(dataOf(keeper).resolve("key")).loadOrCreate().peerId();
  }
}
