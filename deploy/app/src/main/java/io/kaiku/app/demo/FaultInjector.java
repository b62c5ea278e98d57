package io.kaiku.app.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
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
 * What people break in the demo by its page, and how it heals. All of it happens in {@link #look},
 * on the thread of the demo.
 */
final class FaultInjector {
  /** Until then it has published what it was given, and the page has its answer. */
  private static final long LAST_WORDS_MS = 300;

  private static final long DOWN_MS = 5_000;

  /** After it a subscriber that was slow has had the time to take what waits for it. */
  private static final long TROUBLE_MS = DemoPeerCommand.TROUBLE_MS + 2_000;

  private final List<DemoPeer> members;
  private final LongSupplier nextEvent;
  private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();

  /** What people did, in words. */
  final List<String> done = new ArrayList<>();

  FaultInjector(List<DemoPeer> members, LongSupplier nextEvent) {
    this.members = members;
    this.nextEvent = nextEvent;
  }

  /** Does what is to be done by now. */
  void look() {
    for (var task = tasks.poll(); task != null; task = tasks.poll()) {
      task.run();
    }
  }

  /**
   * The page of this process is asked to break something; it is told what is in the way, if any.
   */
  void asked(DemoPeerProcess page, JsonNode order) {
    tasks.add(() -> page.tell("answer " + begin(order)));
  }

  private String begin(JsonNode order) {
    var peer = find(order.path("peer").asText());
    var other = find(order.path("other").asText());
    if (peer == null) {
      return "this peer is down now, or none of the demo";
    }
    switch (order.path("action").asText()) {
      case "kill" -> kill(peer);
      case "slow" -> {
        done.add(peer.name + " was slowed down");
        trouble(peer, "slow");
      }
      case "cut" -> {
        if (other == null || other == peer) {
          return "the other end is down now, or none of the demo";
        }
        done.add(peer.name + " and " + other.name + " were cut apart");
        trouble(peer, "cut " + other.id());
        trouble(other, "cut " + peer.id());
      }
      default -> {
        return "people can kill, slow and cut here";
      }
    }
    return "";
  }

  private @Nullable DemoPeer find(String id) {
    return members.stream()
        .filter(member -> member.isTaking() && member.id().equals(id))
        .findFirst()
        .orElse(null);
  }

  private void trouble(DemoPeer member, String order) {
    member.process.tell(order);
    member.trouble();
    later(TROUBLE_MS, member::troubleOver);
  }

  private void kill(DemoPeer member) {
    done.add(member.name + " was killed");
    member.retire();
    later(LAST_WORDS_MS, member.process::kill);
    later(DOWN_MS, () -> startAgain(member));
  }

  /** At the same address, as others know it; they tell it of one another. */
  private void startAgain(DemoPeer member) {
    var more = new ArrayList<>(List.of("--listen", member.address(), "--seed"));
    members.stream().filter(other -> other != member).forEach(other -> more.add(other.address()));
    member.page().ifPresent(url -> more.addAll(List.of("--admin", "" + url.getPort())));
    try {
      member.startAgain(more);
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.FAILED, member.name + " cannot be started again: " + e.getMessage(), e);
    }
    awaitMesh(member);
  }

  /** Has a peer take part as soon as it is in the mesh. */
  void awaitMesh(DemoPeer member) {
    var unused =
        member.process.meshed.thenRun(() -> tasks.add(() -> member.take(nextEvent.getAsLong())));
  }

  private void later(long ms, Runnable task) {
    CompletableFuture.delayedExecutor(ms, TimeUnit.MILLISECONDS, tasks::add).execute(task);
  }
}
