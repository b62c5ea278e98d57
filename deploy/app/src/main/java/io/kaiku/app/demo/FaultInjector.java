package io.kaiku.app.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.error.Causes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Injects the faults that a user requests in the demo's web console, and ends them again. All work
 * runs in {@link #runDueTasks}, on the demo's main thread.
 */
final class FaultInjector {
  /** The delay before a kill, in which the web console gets its response. */
  private static final long KILL_DELAY_MS = 300;

  /** How often a kill may be delayed again for a peer that is still publishing. */
  private static final int MAX_KILL_DELAYS = 50;

  private static final long DOWNTIME_MS = 5_000;

  /** The duration of a fault, plus time for a slowed subscriber to drain its buffer. */
  private static final long RECOVERY_MS = DemoPeerCommand.FAULT_MS + 2_000;

  private final List<DemoPeer> members;
  private final LongSupplier nextEvent;
  private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();

  /** Descriptions of the injected faults, for the summary. */
  final List<String> injected = new ArrayList<>();

  FaultInjector(List<DemoPeer> members, LongSupplier nextEvent) {
    this.members = members;
    this.nextEvent = nextEvent;
  }

  /** Runs the tasks that are due. */
  void runDueTasks() {
    for (var task = tasks.poll(); task != null; task = tasks.poll()) {
      task.run();
    }
  }

  /**
   * Queues a fault request from a peer's web console. The peer is sent the reason for a rejection,
   * or an empty string.
   */
  void request(DemoPeerProcess requester, JsonNode request) {
    tasks.add(() -> requester.send("answer " + inject(request)));
  }

  private String inject(JsonNode request) {
    var peer = find(request.path("peer").asText());
    var other = find(request.path("other").asText());
    if (peer == null) {
      return "this peer is down, or does not exchange the demo's orders";
    }
    switch (request.path("action").asText()) {
      case "kill" -> kill(peer);
      case "slow" -> {
        injected.add(peer.name + " was slowed down");
        startFault(peer, "slow", false);
      }
      case "cut" -> {
        if (other == null || other == peer) {
          return "the other peer is down, or does not exchange the demo's orders";
        }
        injected.add(peer.name + " and " + other.name + " were disconnected");
        startFault(peer, "cut " + other.id(), peer.border == other);
        startFault(other, "cut " + peer.id(), other.border == peer);
      }
      default -> {
        return "unknown action; use kill, slow or cut";
      }
    }
    return "";
  }

  private @Nullable DemoPeer find(String id) {
    return members.stream()
        .filter(member -> member.isActive() && member.id().equals(id))
        .findFirst()
        .orElse(null);
  }

  private void startFault(DemoPeer member, String request, boolean cutsBorder) {
    member.process.send(request);
    member.beginFault(cutsBorder);
    schedule(RECOVERY_MS, () -> member.endFault(cutsBorder));
  }

  private void kill(DemoPeer member) {
    injected.add(member.name + " was killed");
    member.deactivate();
    schedule(KILL_DELAY_MS, () -> killWhenIdle(member, MAX_KILL_DELAYS));
  }

  /** Kills a peer once it has published its events, because the other peers expect all of them. */
  private void killWhenIdle(DemoPeer member, int delaysLeft) {
    if (member.isPublishing() && delaysLeft > 0) {
      schedule(KILL_DELAY_MS, () -> killWhenIdle(member, delaysLeft - 1));
    } else {
      member.process.kill();
      schedule(DOWNTIME_MS, () -> restart(member));
    }
  }

  /**
   * Restarts a peer at its previous address, which the other peers still know. A border node has
   * the other border nodes as its seeds.
   */
  private void restart(DemoPeer member) {
    var arguments = new ArrayList<>(List.of("--listen", member.address()));
    if (member.border == null) {
      members.stream()
          .filter(other -> other != member && other.border == null)
          .forEach(other -> arguments.addAll(List.of("--seed", other.address())));
    }
    member.consoleUrl().ifPresent(url -> arguments.addAll(List.of("--admin", "" + url.getPort())));
    try {
      member.restart(arguments);
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.FAILED, member.name + " could not be restarted: " + Causes.describe(e), e);
    }
    awaitMesh(member);
  }

  /** Activates a peer as soon as it has joined the mesh. */
  void awaitMesh(DemoPeer member) {
    var unused =
        member.process.meshed.thenRun(
            () -> tasks.add(() -> member.activate(nextEvent.getAsLong())));
  }

  private void schedule(long ms, Runnable task) {
    CompletableFuture.delayedExecutor(ms, TimeUnit.MILLISECONDS, tasks::add).execute(task);
  }
}
