package io.kaiku.natlab;

import static io.kaiku.natlab.Service.await;

import io.kaiku.kernel.error.Causes;
import io.kaiku.lab.faults.Owners;
import io.kaiku.lab.faults.Participant;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.Workload;
import io.kaiku.streams.cluster.Replicas;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryMXBean;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import java.util.function.IntFunction;

/** The commands of a {@link Service} that is a replica or the caller of {@link OwnersCase}. */
final class OwnerPart implements Workload {
  private static final int WINDOW = 256;

  private final Service service;
  private final Worker worker;
  private final Owners owners;
  private int dueTimers;

  OwnerPart(Service service) {
    this.service = service;
    worker = service.worker;
    owners = new Owners(service.first());
  }

  @Override
  public void execute(String command, List<String> arguments) throws InterruptedException {
    switch (command) {
      case "own" -> owners.own().forEach(owner -> await(owner.ready()));
      case "call" -> startCalls();
      case "write-late" ->
          worker.put(
              "lateWrite",
              await(
                  owners
                      .state
                      .guardedBy(owners.latestTerm())
                      .put("leader", "late")
                      .handle(
                          (version, failure) ->
                              failure == null ? "stored" : Causes.describe(failure))));
      case "activate" ->
          repeat(
              arguments,
              i ->
                  CompletableFuture.runAsync(
                      () -> owners.counters.apply("customer-" + i).add(""),
                      Thread::startVirtualThread));
      case "wait" ->
          repeat(arguments, i -> owners.timers.schedule("waiting-" + i, Duration.ofDays(1), ""));
      case "due" ->
          repeat(
              arguments,
              i ->
                  owners.timers.schedule(
                      "due-" + ++dueTimers, Duration.ofMillis(2_000 + 5L * i), ""));
      case "measure" -> {
        MemoryMXBean memory = ManagementFactory.getMemoryMXBean();
        memory.gc();
        worker.put("heapMiB", memory.getHeapMemoryUsage().getUsed() >> 20);
      }
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  @Override
  public void updateState() {
    owners.report(worker);
  }

  private void startCalls() {
    Participant caller = service.first();
    Replicas replicas = caller.bus.replicas(Owners.SERVICE);
    worker.every(20, () -> worker.put("reachable", replicas.reachable().size()));
    await(owners.timers.repeat("periodic", Duration.ofMillis(500), ""));
    Owners.ENTITIES.forEach(route -> service.send(caller, route, 1, 3));
    service.repeat(10, () -> await(caller.send(Traffic.TIMER, 1)));
  }

  private void repeat(List<String> count, IntFunction<CompletionStage<?>> operation)
      throws InterruptedException {
    var window = new Semaphore(WINDOW);
    for (int i = 0; i < Integer.parseInt(count.getFirst()); i++) {
      window.acquire();
      service.watch(operation.apply(i).whenComplete((result, failure) -> window.release()));
    }
    window.acquire(WINDOW);
  }
}
