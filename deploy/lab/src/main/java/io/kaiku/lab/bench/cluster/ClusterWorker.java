package io.kaiku.lab.bench.cluster;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import io.kaiku.lab.bench.worker.WorkerLoop;
import io.kaiku.node.config.PekkoSettings;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * A process with some members of a cluster, which share an actor system and its event loops. It
 * runs a {@link WorkerLoop}.
 */
public final class ClusterWorker {
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final ActorSystem<Void> system =
      ActorSystem.create(Behaviors.empty(), "cluster", PekkoSettings.config());
  private final NavigableMap<Integer, ClusterMember> members = new TreeMap<>();
  private final int size;
  private final int dataCentres;

  private ClusterWorker(int size, int dataCentres) {
    this.size = size;
    this.dataCentres = dataCentres;
  }

  /** Runs a worker. The arguments are the numbers of members and of data centres in the cluster. */
  public static void main(String[] arguments) {
    WorkerLoop.runAndExit(
        () -> {
          var worker =
              new ClusterWorker(Integer.parseInt(arguments[0]), Integer.parseInt(arguments[1]));
          WorkerLoop.serve(
              JsonFields.event("ready"),
              words -> worker.execute(words.getFirst(), words.subList(1, words.size())));
        });
  }

  private JsonFields execute(String command, List<String> words) {
    JsonFields response = JsonFields.event(command);
    switch (command) {
      case "load-classes" -> new ClusterMember(system, 0, 1, "", "").close();
      case "seed" -> response.put("address", start(0, "").address());
      case "start" ->
          numbers(words.subList(1, words.size()))
              .forEach(index -> start(index.intValue(), words.getFirst()));
      case "subscribed" -> members.values().forEach(ClusterMember::awaitSubscription);
      case "publish" -> members.values().forEach(ClusterMember::publish);
      case "run" -> run(Integer.parseInt(words.get(0)), Integer.parseInt(words.get(1)));
      case "await" ->
          await(Integer.parseInt(words.getFirst()), numbers(words.subList(1, words.size())))
              .addTo(response);
      case "sample" ->
          response.put("members", members.values().stream().map(ClusterMember::sample).toList());
      case "heap" -> response.put("heapBytes", liveHeapBytes());
      case "watch" -> last().watch();
      case "census" ->
          response.put("reporting", last().reportingMembers()).put("responding", last().callAll());
      default -> throw new IllegalArgumentException("unknown worker command '" + command + "'");
    }
    return response;
  }

  private ClusterMember start(int index, String seed) {
    var member = new ClusterMember(system, index, size, "dc-" + index % dataCentres, seed);
    members.put(index, member);
    return member;
  }

  private ClusterMember last() {
    return members.lastEntry().getValue();
  }

  /** Lets some time pass, in which the members of the cluster take turns to publish at a rate. */
  private void run(int seconds, int eventsPerSecond) {
    long startNanos = System.nanoTime();
    for (long turn = 0; turn < (long) seconds * eventsPerSecond; turn++) {
      ClusterMember publisher = members.get((int) (turn % size));
      if (publisher != null) {
        parkUntil(startNanos + TimeUnit.SECONDS.toNanos(turn) / eventsPerSecond);
        publisher.publish();
      }
    }
    parkUntil(startNanos + TimeUnit.SECONDS.toNanos(seconds));
  }

  /** Waits until no event is missing or the time is up, and returns the faults of all members. */
  private DeliveryFaults await(int seconds, List<Long> published) {
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    while (true) {
      DeliveryFaults faults =
          members.values().stream()
              .map(member -> member.faults(published))
              .reduce(DeliveryFaults.NONE, DeliveryFaults::plus);
      if (faults.missed() == 0 || System.nanoTime() - endNanos >= 0) {
        return faults;
      }
      LockSupport.parkNanos(POLL_NANOS);
    }
  }

  private static void parkUntil(long endNanos) {
    while (endNanos - System.nanoTime() > 0) {
      LockSupport.parkNanos(endNanos - System.nanoTime());
    }
  }

  private static long liveHeapBytes() {
    var memory = ManagementFactory.getMemoryMXBean();
    memory.gc();
    return memory.getHeapMemoryUsage().getUsed();
  }

  private static List<Long> numbers(List<String> words) {
    return words.stream().map(Long::valueOf).toList();
  }
}
