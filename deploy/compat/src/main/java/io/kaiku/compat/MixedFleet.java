package io.kaiku.compat;

import io.kaiku.compat.probe.FleetMember;
import io.kaiku.streams.Keys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/**
 * Runs three {@link FleetMember}s of a release and of the current build side by side, and restarts
 * them on their data directories: one is upgraded, and another is rolled back. Each version has the
 * majority of the keepers at some time. No event may be lost, and every replica must do its share.
 */
final class MixedFleet implements AutoCloseable {
  private static final List<String> CONSUMERS = List.of("durable", "group");
  private static final Duration TIMEOUT = Duration.ofSeconds(90);

  private final Path directory;
  private final String settings;
  private final SortedMap<String, ProbeProcess> replicas = new TreeMap<>();
  private final List<String> published = new ArrayList<>();
  private final List<String> faults = new ArrayList<>();
  private int rounds;

  private MixedFleet(Path directory) throws IOException {
    this.directory = directory;
    List<String> keepers = new ArrayList<>();
    for (String name : List.of("a", "b", "c")) {
      Path key = Files.createDirectories(directory.resolve(name)).resolve("key");
      keepers.add(Keys.plain(key).loadOrCreate().peerId().toString());
    }
    settings =
        "kaiku.durable.topics.orders { version = 1, delay-leases = off, keepers.eu = "
            + keepers
            + " }";
  }

  /** Returns one line for each fault. */
  static List<String> faults(Build current, Build release) throws Exception {
    try (var work = new WorkDirectory();
        var fleet = new MixedFleet(work.path())) {
      fleet.start("a", release);
      fleet.start("b", release);
      fleet.start("c", current);
      fleet.check("mixed");
      fleet.start("b", current);
      fleet.check("upgraded");
      fleet.start("c", release);
      fleet.check("rolled-back");
      return fleet.faults;
    }
  }

  /** Starts a replica, after it has stopped any running one with that name. */
  private void start(String name, Build build) throws Exception {
    try (ProbeProcess previous = replicas.remove(name)) {
      if (previous != null) {
        previous.finish();
      }
    }
    List<String> arguments =
        new ArrayList<>(List.of(name, directory.resolve(name).toString(), settings));
    for (ProbeProcess seed : replicas.values()) {
      arguments.add(seed.await("address"));
    }
    replicas.put(
        name, ProbeProcess.probe(build, FleetMember.class, arguments.toArray(String[]::new)));
  }

  private void check(String phase) throws Exception {
    for (ProbeProcess replica : replicas.values()) {
      replica.await("ready");
    }
    // Buckets move to a new replica within a few rounds.
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    while (!isShared(publishRound())) {
      if (System.nanoTime() - deadline > 0) {
        throw new IllegalStateException(phase + ": a replica gets no share of the events");
      }
      pause(Duration.ofMillis(250));
    }
    List<String> events = publishRound();
    for (var entry : replicas.entrySet()) {
      ProbeProcess replica = entry.getValue();
      execute(replica, "call " + phase);
      compare(
          phase + ", calls of " + entry.getKey(),
          List.copyOf(replicas.keySet()),
          replica.printed("response " + phase));
      execute(replica, "replay " + phase);
      compare(
          phase + ", replay of " + entry.getKey(), published, replica.printed("replayed " + phase));
    }
    for (String consumer : CONSUMERS) {
      compare(phase + ", " + consumer, events, handled(consumer, events));
    }
  }

  /** Makes every replica publish, and returns the events once both consumers have handled them. */
  private List<String> publishRound() throws Exception {
    List<String> events = new ArrayList<>();
    rounds++;
    for (var replica : replicas.entrySet()) {
      String prefix = replica.getKey() + rounds;
      execute(replica.getValue(), "publish " + prefix);
      IntStream.range(0, FleetMember.EVENTS).forEach(i -> events.add(prefix + "-" + i));
    }
    published.addAll(events);
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    for (String consumer : CONSUMERS) {
      while (!handled(consumer, events).containsAll(events)) {
        if (System.nanoTime() - deadline > 0) {
          throw new IllegalStateException(
              "the "
                  + consumer
                  + " consumers lost events: "
                  + MixedBus.differences(events, handled(consumer, events)));
        }
        pause(Duration.ofMillis(50));
      }
    }
    return events;
  }

  /**
   * Returns whether every replica has handled some of the events in both roles, and none was
   * repeated.
   */
  private boolean isShared(List<String> events) {
    return CONSUMERS.stream()
        .allMatch(
            consumer ->
                handled(consumer, events).size() == events.size()
                    && replicas.values().stream()
                        .noneMatch(
                            replica -> Collections.disjoint(events, replica.printed(consumer))));
  }

  private List<String> handled(String consumer, List<String> events) {
    return replicas.values().stream()
        .flatMap(replica -> replica.printed(consumer).stream())
        .filter(Set.copyOf(events)::contains)
        .toList();
  }

  private void compare(String what, List<String> expected, List<String> actual) {
    MixedBus.differences(expected, actual).forEach(fault -> faults.add(what + ": " + fault));
  }

  private static void execute(ProbeProcess replica, String command) throws Exception {
    replica.send(command);
    replica.await("done " + command);
  }

  private static void pause(Duration duration) {
    LockSupport.parkNanos(duration.toNanos());
  }

  @Override
  public void close() {
    replicas.values().forEach(ProbeProcess::close);
  }
}
