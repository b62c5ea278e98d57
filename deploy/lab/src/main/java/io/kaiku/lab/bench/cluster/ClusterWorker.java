package io.kaiku.lab.bench.cluster;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.process.Parking;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import io.kaiku.lab.bench.worker.WordReader;
import io.kaiku.lab.bench.worker.WorkerLoop;
import io.kaiku.node.config.PekkoSettings;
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
  public static void serve(WordReader arguments) throws Exception {
    WorkerLoop.serve("", new ClusterWorker(arguments.integer(), arguments.integer())::execute);
  }

  private void execute(String command, WordReader words, JsonFields response) {
    switch (command) {
      case "load-classes" -> new ClusterMember(system, 0, 1, "", "").close();
      case "seed" -> response.put("address", start(0, "").address());
      case "start" -> {
        String seed = words.text();
        while (words.hasMore()) {
          start(words.integer(), seed);
        }
      }
      case "subscribed" -> members.values().forEach(ClusterMember::awaitSubscription);
      case "publish" -> members.values().forEach(ClusterMember::publish);
      case "run" -> run(words.integer(), words.integer());
      case "await" ->
          await(words.integer(), words.rest().stream().map(Long::valueOf).toList()).addTo(response);
      case "sample" ->
          response.put("members", members.values().stream().map(ClusterMember::sample).toList());
      case "heap" -> response.put("heapBytes", WorkerLoop.liveHeapBytes(1));
      case "watch" -> last().watch();
      case "census" ->
          response.put("reporting", last().reportingMembers()).put("responding", last().callAll());
      default -> throw WorkerLoop.unknown(command);
    }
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
        Parking.untilDue(startNanos, turn, eventsPerSecond);
        publisher.publish();
      }
    }
    Parking.until(startNanos + TimeUnit.SECONDS.toNanos(seconds));
  }

  /** Waits until no event is missing or the time is up, and returns the faults of all members. */
  private DeliveryFaults await(int seconds, List<Long> published) {
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    while (true) {
      DeliveryFaults faults =
          DeliveryFaults.sum(members.values().stream().map(member -> member.faults(published)));
      if (faults.missed() == 0 || System.nanoTime() - endNanos >= 0) {
        return faults;
      }
      LockSupport.parkNanos(POLL_NANOS);
    }
  }
}
