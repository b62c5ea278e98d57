package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.faults.WorkerHandle;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * One fault on a running {@link DurableCluster}. The publishers run from before the fault until all
 * nodes have recovered, and then pause so that the history can be judged.
 */
final class DurableTrial {
  /** The publisher whose status counts. No fault separates it from the majority of the keepers. */
  private static final DurableNode OBSERVER = DurableNode.PUBLISHER_US;

  final DurableCluster cluster;

  private final long events;

  /** The failed publishes of each process before the trial. */
  private final Map<WorkerHandle, Long> failedBefore = new HashMap<>();

  /** The processes of the publishers that have ended before the trial. */
  private final List<WorkerHandle> ended;

  /** The publishers that can reach a healthy majority of the keepers throughout. */
  private final Set<DurableNode> spared = EnumSet.copyOf(DurableNode.PUBLISHERS);

  private int rate;
  private long acknowledgedBefore;
  private boolean mayRepeat;
  private boolean mayPause;
  private int lateCalls;
  private boolean paused;

  /** Prepares a trial in which this many events are acknowledged from the start of the fault. */
  DurableTrial(DurableCluster cluster, long events) {
    this.cluster = cluster;
    this.events = events;
    processesOf(spared).forEach(process -> failedBefore.put(process, process.get("failed")));
    this.ended = processesOf(spared).filter(WorkerHandle::hasEnded).toList();
  }

  /** Runs the trial. Throws if the fault has no effect, or if the nodes do not recover. */
  void run(DurableFault fault, int rate, DurableNode leader) throws IOException {
    warmUp(rate);
    cluster.moveLeaderTo(leader);
    spared.forEach(publisher -> cluster.on(publisher).send("reset-pause"));
    acknowledgedBefore = cluster.total("acknowledged");
    cluster.slowDownAt(acknowledgedBefore + events);
    fault.inject(this);
    finishPublishing();
    awaitSettled();
    cluster.awaitWholeGroup();
  }

  /** Starts the publishers once they reach all keepers, and waits until all nodes work. */
  void warmUp(int rate) {
    this.rate = rate;
    awaitAllKeepers();
    cluster.setRate(rate);
    awaitAllWorking();
  }

  /** Returns the publishes that have failed. */
  long failed() {
    return failedAt(DurableNode.PUBLISHERS);
  }

  /**
   * Returns the longest time between two acknowledgements of a spared publisher, or of any if the
   * fault spares none.
   */
  Duration longestPause() {
    return Duration.ofMillis(
        processesOf(isOutage() ? DurableNode.PUBLISHERS : spared)
            .filter(process -> !ended.contains(process))
            .mapToLong(process -> process.get("pauseMs"))
            .max()
            .orElseThrow());
  }

  /** Returns whether the fault leaves no publisher a healthy majority. */
  boolean isOutage() {
    return mayPause || spared.isEmpty();
  }

  private long failedAt(Collection<DurableNode> publishers) {
    return processesOf(publishers)
        .mapToLong(process -> process.get("failed") - failedBefore.getOrDefault(process, 0L))
        .sum();
  }

  private Stream<WorkerHandle> processesOf(Collection<DurableNode> nodes) {
    return nodes.stream().flatMap(node -> cluster.processesOf(node).stream());
  }

  /** Throws if the verdict on this trial has a fault that the documentation does not allow. */
  void check(Verdict verdict) {
    Lab.require(verdict.isAtLeastOnce(), "the subscription has faults: " + verdict);
    Lab.require(verdict.fenced() <= lateCalls, "a handler has run with an outdated token");
    // A consumer that had lost its position would repeat all events.
    Lab.require(
        verdict.repeated() <= (mayRepeat ? verdict.acknowledged() / 2 : 0),
        "too many events were repeated");
    Lab.require(
        failedAt(spared) == 0,
        "publishes have failed: "
            + DurableNode.PUBLISHERS.stream()
                .map(publisher -> cluster.on(publisher).text("lastFailure"))
                .toList());
  }

  /** Declares that the fault keeps the publishers among these nodes from storing their events. */
  void allowFailedPublishes(List<DurableNode> nodes) {
    nodes.forEach(spared::remove);
  }

  /** Declares that no majority of the keepers works for some time. */
  void allowOutage() {
    allowFailedPublishes(DurableNode.PUBLISHERS);
    allowRepeats();
  }

  /** Declares that publishing may pause for lack of a majority, but that no publish may fail. */
  void allowPause() {
    mayPause = true;
  }

  /** Declares that the fault kills a consumer or lets its leases lapse. */
  void allowRepeats() {
    mayRepeat = true;
  }

  /** Declares that a frozen consumer may wake in a call of its handler, after its lease. */
  void allowOneLateCall() {
    lateCalls = 1;
  }

  /**
   * Waits until this share of the trial's events has been acknowledged, and some since the call.
   */
  void publishUntil(double share) {
    long target =
        Math.max(cluster.total("acknowledged") + 1, acknowledgedBefore + (long) (share * events));
    cluster.await("events are acknowledged", () -> cluster.total("acknowledged") >= target);
  }

  /** Waits until a status from after the call shows a problem of a keeper. */
  void awaitProblem(DurableNode keeper, String text) {
    awaitStatus(
        "the status of " + keeper + " says '" + text + "'",
        status -> problemOf(keeper, status).contains(text));
  }

  /** Waits until no publisher has had an acknowledgement for a time. */
  void awaitStall(Duration time) {
    cluster.await(
        "publishing has stalled",
        () ->
            cluster.all(
                DurableNode.PUBLISHERS,
                publisher ->
                    System.nanoTime() - publisher.get("acknowledgedNanos") > time.toNanos()));
  }

  /** Waits until the latest process of any of these nodes has logged a text. */
  void awaitLogged(List<DurableNode> nodes, String text) {
    cluster.await(
        nodes + " logs '" + text + "'",
        () -> nodes.stream().anyMatch(node -> Lab.contains(cluster.on(node).log, text)));
  }

  /** Waits until a keeper reports events of which no copy is left. */
  void awaitUnavailable(DurableNode keeper) {
    awaitStatus(
        keeper + " reports unavailable events",
        status -> status.path(keeper.dataCentre()).path("unavailable").asLong() > 0);
  }

  /** Waits until only one consumer is left, and has caught up with the keys of the other. */
  void awaitTakeOver() {
    awaitStatus("one consumer is left", status -> status.path("consumers").asInt() == 1);
    awaitCommitted();
  }

  /** Waits until the subscription has committed all events up to a second after the call. */
  void awaitCommitted() {
    long untilMs = System.currentTimeMillis() + 1_000;
    awaitStatus(
        "the subscription has committed newer events",
        status -> status.path("handledUntilMs").asLong() > untilMs);
  }

  /** Waits until both publishers reach all keepers, and these take events. */
  void awaitAllKeepers() {
    long startNanos = System.nanoTime();
    cluster.await(
        "all keepers are in service",
        () ->
            DurableNode.PUBLISHERS.stream()
                .map(cluster::statusAt)
                .allMatch(
                    status ->
                        isLater(status, startNanos)
                            && cluster.keepers.stream()
                                .allMatch(keeper -> problemOf(keeper, status).isEmpty())));
  }

  /** Waits until a counter of each node has grown. */
  void awaitGrowth(String counter, List<DurableNode> nodes) {
    Map<DurableNode, Long> before = new EnumMap<>(DurableNode.class);
    nodes.forEach(node -> before.put(node, cluster.on(node).get(counter)));
    cluster.await(
        "the counter '" + counter + "' of " + nodes + " grows",
        () ->
            before.entrySet().stream()
                .allMatch(each -> cluster.on(each.getKey()).get(counter) > each.getValue()));
  }

  /** Publishes the remaining events, until all nodes work again, and then pauses. Idempotent. */
  void finishPublishing() {
    if (!paused) {
      awaitAllKeepers();
      awaitAllWorking();
      publishUntil(1);
      pause();
    }
  }

  /** Stops the publishers, and waits for their results. */
  void pause() {
    paused = true;
    cluster.setRate(0);
    cluster.await(
        "all events have a result",
        () ->
            cluster.all(
                DurableNode.PUBLISHERS,
                publisher -> publisher.isIdle() && publisher.get("open") == 0));
  }

  /** Starts the publishers again after a {@link #pause}. */
  void resume() {
    paused = false;
    cluster.setRate(rate);
  }

  /** Waits until the keepers hold the same events, and report that the subscription has no lag. */
  void awaitSettled() {
    awaitStatus(
        "the keepers agree and there is no lag",
        status -> {
          List<JsonNode> keepers =
              cluster.keepers.stream().map(keeper -> status.path(keeper.dataCentre())).toList();
          return status.path("lag").asLong() == 0
              && keepers.getFirst().path("settled").asBoolean()
              && keepers.stream().allMatch(keepers.getFirst()::equals);
        });
  }

  /** Waits until each publisher and each consumer has made progress. */
  void awaitAllWorking() {
    awaitGrowth("acknowledged", DurableNode.PUBLISHERS);
    awaitGrowth("handled", DurableNode.CONSUMERS);
  }

  private void awaitStatus(String description, Predicate<JsonNode> condition) {
    long startNanos = System.nanoTime();
    cluster.await(
        description,
        () ->
            isLater(cluster.statusAt(OBSERVER), startNanos)
                && condition.test(cluster.statusAt(OBSERVER)));
  }

  /** On Linux, all processes share the clock of {@link System#nanoTime}. */
  private static boolean isLater(JsonNode status, long nanos) {
    return status.has("askedNanos") && status.path("askedNanos").asLong() - nanos > 0;
  }

  private static String problemOf(DurableNode keeper, JsonNode status) {
    return status.path(keeper.dataCentre()).path("problem").asText();
  }
}
