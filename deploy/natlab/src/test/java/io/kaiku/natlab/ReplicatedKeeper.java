package io.kaiku.natlab;

import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.Workload;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.internal.spi.KeeperGroups;
import java.util.List;

/** A keeper of a {@link ReplicatedCluster}, which also manages its group and the topics. */
public final class ReplicatedKeeper implements Workload {
  private final Worker worker;
  private final EventBus bus;

  private ReplicatedKeeper(Worker worker, BusSetup setup) {
    this.worker = worker;
    bus = setup.start();
    worker.put("peerId", bus.id());
  }

  /** Runs until its input ends. */
  public static void main(String[] arguments) {
    Worker.run(arguments, BusSetup.class, ReplicatedKeeper::new);
  }

  @Override
  public void execute(String command, List<String> arguments) {
    var groups = new KeeperGroups(bus.peer());
    switch (command) {
      case "keepers" ->
          worker.put(
              "keepers",
              groups.status("").stream().mapToInt(group -> group.members().size()).sum());
      case "found" -> worker.put("members", groups.found(arguments, "").members().size());
      case "health" -> worker.put("healthy", groups.status(bus.id()).getFirst().isHealthy());
      case "declare" -> declare(arguments.getFirst(), arguments.subList(1, arguments.size()));
      case "tables" ->
          arguments.forEach(
              name ->
                  bus.catalogue()
                      .declare(TopicDefinition.table(name))
                      .toCompletableFuture()
                      .join());
      case "force-sites" -> groups.forceSites(ReplicatedService.TOPIC, arguments);
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  private void declare(String name, List<String> sites) {
    TopicDefinition topic = TopicDefinition.of(name);
    bus.catalogue()
        .declare(sites.isEmpty() ? topic : topic.withSites(sites.toArray(String[]::new)))
        .toCompletableFuture()
        .join();
  }
}
