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
 * Connects the processes of a distributed simulation with Pekko Cluster, which handles membership
 * and failure detection. The processes run in lockstep, so the data of at most two rounds per
 * process is queued here.
 */
final class SimCluster implements AutoCloseable {
  private static final String SYSTEM = "kaiku-sim";

  /**
   * The size of the chunks in which data is sent, which is below Pekko's maximum frame size. A
   * shorter chunk marks the end of the data of one {@link #exchange}.
   */
  private static final int CHUNK_BYTES = 200_000;

  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private final List<String> members;
  private final int index;
  private final ActorSystem system;
  private final List<BlockingQueue<byte[]>> inboxes = new ArrayList<>();

  /**
   * Joins the cluster and waits until all processes have joined.
   *
   * @param members the host:port of each process, in the same order in all processes
   * @param index the index of this process in {@code members}
   */
  SimCluster(List<String> members, int index) {
    this.members = members.stream().map(member -> "pekko://" + SYSTEM + "@" + member).toList();
    this.index = index;
    Scenario.require(
        members.size() <= Byte.MAX_VALUE && index >= 0 && index < members.size(),
        "--member must be a zero-based index into --cluster, which may list at most 127 processes");
    Scenario.require(
        this.members.stream().allMatch(member -> URI.create(member).getPort() > 0),
        "--cluster must list the HOST:PORT of each process");
    members.forEach(member -> inboxes.add(new LinkedBlockingQueue<>()));
    URI own = URI.create(this.members.get(index));
    Config addresses =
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
                addresses
                    .atKey("pekko")
                    .withFallback(ConfigFactory.parseResources(SimCluster.class, "cluster.conf"))));
    system.actorOf(Props.create(Inbox.class, () -> new Inbox(inboxes)), "inbox");
    var up = new CompletableFuture<Boolean>();
    Cluster.get(system).registerOnMemberUp((Runnable) () -> up.complete(true));
    if (!up.completeOnTimeout(false, TIMEOUT.toSeconds(), TimeUnit.SECONDS).join()) {
      system.terminate();
      throw new IllegalStateException(
          "not all of " + members + " have joined; start each process with its own --member");
    }
  }

  /** Receives and acknowledges chunks. The first byte of a chunk is the index of its sender. */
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

  int index() {
    return index;
  }

  /** Sends each other process its bytes, and waits for the bytes from each of them. */
  List<byte[]> exchange(IntFunction<byte[]> outgoing) {
    var sent = others().mapToObj(other -> send(other, outgoing.apply(other), 0)).toList();
    List<byte[]> received = others().mapToObj(this::receive).toList();
    sent.forEach(ack -> ack.toCompletableFuture().join());
    return received;
  }

  @Override
  public void close() {
    system.terminate();
    system.getWhenTerminated().toCompletableFuture().join();
  }

  private IntStream others() {
    return IntStream.range(0, size()).filter(other -> other != index);
  }

  private CompletionStage<Object> send(int to, byte[] all, int from) {
    int length = Math.min(CHUNK_BYTES, all.length - from);
    byte[] chunk = ByteBuffer.allocate(1 + length).put((byte) index).put(all, from, length).array();
    CompletionStage<Object> ack =
        Patterns.ask(system.actorSelection(members.get(to) + "/user/inbox"), chunk, TIMEOUT);
    return length < CHUNK_BYTES
        ? ack
        : ack.thenComposeAsync(ignored -> send(to, all, from + length));
  }

  private byte[] receive(int from) {
    var all = new ByteArrayOutputStream();
    try {
      while (true) {
        byte[] chunk = inboxes.get(from).poll(1, TimeUnit.SECONDS);
        if (chunk == null) {
          requireAllReachable();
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

  private void requireAllReachable() {
    var state = Cluster.get(system).state();
    if (!state.getUnreachable().isEmpty() || state.members().size() < size()) {
      throw new IllegalStateException(
          "a process of the simulation has failed; check its output and restart all processes");
    }
  }
}
