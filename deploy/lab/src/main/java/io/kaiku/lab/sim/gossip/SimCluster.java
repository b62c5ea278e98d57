package io.kaiku.lab.sim.gossip;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.io.ByteArrayOutputStream;
import java.net.URI;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.apache.pekko.actor.AbstractActor;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.Props;
import org.apache.pekko.cluster.Cluster;
import org.apache.pekko.pattern.Patterns;

/**
 * The processes of one simulation, as a Pekko Cluster: it finds them, notices when one is gone, and
 * carries their letters. They go in step, so at most two swaps of each wait here.
 */
final class SimCluster implements AutoCloseable {
  private static final String SYSTEM = "kaiku-sim";

  /** Below Pekko's largest frame. A shorter chunk is the last of its swap. */
  private static final int CHUNK_BYTES = 200_000;

  private static final Duration PATIENCE = Duration.ofMinutes(2);

  private final List<String> members;
  private final int place;
  private final ActorSystem system;
  private final List<BlockingQueue<byte[]>> inboxes = new ArrayList<>();

  /**
   * Listens, and waits for the others.
   *
   * @param members host:port of all, in the same order at each
   * @param place ours among them
   */
  SimCluster(List<String> members, int place) {
    this.members = members.stream().map(member -> "pekko://" + SYSTEM + "@" + member).toList();
    this.place = place;
    Scenario.require(
        members.size() <= Byte.MAX_VALUE && place >= 0 && place < members.size(),
        "--member is a place in --cluster, from 0; that has at most 127");
    Scenario.require(
        this.members.stream().allMatch(member -> URI.create(member).getPort() > 0),
        "--cluster takes HOST:PORT of each process");
    members.forEach(member -> inboxes.add(new LinkedBlockingQueue<>()));
    URI own = URI.create(this.members.get(place));
    Config where =
        ConfigFactory.parseMap(
            Map.of(
                "remote.artery.canonical.hostname",
                own.getHost(),
                "remote.artery.canonical.port",
                own.getPort(),
                "cluster.seed-nodes",
                this.members.subList(0, 1),
                "cluster.min-nr-of-members",
                members.size()));
    this.system =
        ActorSystem.create(
            SYSTEM,
            ConfigFactory.load(
                where
                    .atKey("pekko")
                    .withFallback(ConfigFactory.parseResources(SimCluster.class, "crew.conf"))));
    system.actorOf(Props.create(Inbox.class, () -> new Inbox(inboxes)), "inbox");
    var up = new CompletableFuture<Boolean>();
    Cluster.get(system).registerOnMemberUp((Runnable) () -> up.complete(true));
    if (!up.completeOnTimeout(false, PATIENCE.toSeconds(), TimeUnit.SECONDS).join()) {
      system.terminate();
      throw new IllegalStateException(
          "not all of " + members + " have come: start each with its own --member");
    }
  }

  /** Takes chunks, each behind the place of its sender, and confirms them. */
  private static final class Inbox extends AbstractActor {
    private final List<BlockingQueue<byte[]>> inboxes;

    Inbox(List<BlockingQueue<byte[]>> inboxes) {
      this.inboxes = inboxes;
    }

    @Override
    public Receive createReceive() {
      return receiveBuilder()
          .match(
              byte[].class,
              chunk -> {
                getSender().tell(true, getSelf());
                inboxes.get(chunk[0]).add(chunk);
              })
          .build();
    }
  }

  int size() {
    return members.size();
  }

  int place() {
    return place;
  }

  /** Sends each other process its bytes, and waits for theirs. */
  List<byte[]> swap(IntFunction<byte[]> outgoing) {
    var sent = others().mapToObj(other -> send(other, outgoing.apply(other), 0)).toList();
    List<byte[]> received = others().mapToObj(this::receive).toList();
    sent.forEach(confirmed -> confirmed.toCompletableFuture().join());
    return received;
  }

  @Override
  public void close() {
    system.terminate();
    system.getWhenTerminated().toCompletableFuture().join();
  }

  private IntStream others() {
    return IntStream.range(0, size()).filter(other -> other != place);
  }

  private CompletionStage<Object> send(int to, byte[] all, int from) {
    int length = Math.min(CHUNK_BYTES, all.length - from);
    byte[] chunk = ByteBuffer.allocate(1 + length).put((byte) place).put(all, from, length).array();
    CompletionStage<Object> confirmed =
        Patterns.ask(system.actorSelection(members.get(to) + "/user/inbox"), chunk, PATIENCE);
    return length < CHUNK_BYTES
        ? confirmed
        : confirmed.thenComposeAsync(yes -> send(to, all, from + length));
  }

  private byte[] receive(int from) {
    var all = new ByteArrayOutputStream();
    try {
      while (true) {
        byte[] chunk = inboxes.get(from).poll(1, TimeUnit.SECONDS);
        if (chunk == null) {
          requireWhole();
          continue;
        }
        all.write(chunk, 1, chunk.length - 1);
        if (chunk.length - 1 < CHUNK_BYTES) {
          return all.toByteArray();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted", e);
    }
  }

  private void requireWhole() {
    var state = Cluster.get(system).state();
    if (!state.getUnreachable().isEmpty() || state.members().size() < size()) {
      throw new IllegalStateException(
          "a process of the simulation is gone: see what it has said, and start all again");
    }
  }
}
