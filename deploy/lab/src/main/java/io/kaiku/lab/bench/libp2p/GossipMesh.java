package io.kaiku.lab.bench.libp2p;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.perf.EagerSubscriber;
import io.kaiku.app.perf.PerfPeers;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.bench.process.Parking;
import io.kaiku.streams.Peer;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicMessage;
import io.kaiku.streams.topic.TopicRules;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/** Kaiku's peers for {@link GossipBenchmark}, started through the public API in one ActorSystem. */
final class GossipMesh implements EagerSubscriber<Received> {
  /** The number of messages in flight when publishing without a rate limit. */
  private static final int WINDOW = 32;

  private static final long TIMEOUT_S = 10;

  private final List<Peer> peers = new ArrayList<>();
  private final List<Topic> topics = new ArrayList<>();
  private final Queue<Long> latencies = new ConcurrentLinkedQueue<>();
  private final Semaphore delivered = new Semaphore(0);
  private final AtomicInteger deliveries = new AtomicInteger();

  /** Starts the peers and connects exactly the pairs given as edges, such as {@code 0-7}. */
  GossipMesh(Peer host, boolean signed, List<String> edges) {
    for (int i = 0; i < GossipBenchmark.PEERS; i++) {
      Peer peer =
          Peer.builder()
              .open()
              .system(host.system())
              .listen(CommandPeer.LOOPBACK)
              .config("kaiku { peers.target-degree = 1, gossipsub.mesh.peer-exchange = off }")
              .startBlocking();
      peers.add(peer);
      topics.add(
          peer.topic(WorkerCommand.TOPIC, signed ? TopicRules.signed() : TopicRules.unsigned()));
      var unused = topics.getLast().subscribe(Buffer.spilling().withoutOwn(), this);
    }
    for (String edge : edges) {
      List<Peer> ends =
          Stream.of(edge.split("-")).map(end -> peers.get(Integer.parseInt(end))).toList();
      CommandFutures.await(
          ends.getFirst().connect(PerfPeers.address(ends.getLast())), "connecting", TIMEOUT_S);
    }
    topics.forEach(
        topic ->
            topic
                .ready(2 * edges.size() / peers.size(), Duration.ofMinutes(1))
                .toCompletableFuture()
                .join());
  }

  /**
   * Publishes from each peer in turn, at {@code rate} messages per second, or as fast as they are
   * delivered if it is 0.
   */
  void publish(int bytes, int count, int rate, JsonFields response) {
    latencies.clear();
    deliveries.set(0);
    delivered.drainPermits();
    long duplicatesBefore = duplicates();
    long startNanos = System.nanoTime();
    int awaited = 0;
    for (int i = 0; i < count; i++) {
      if (rate > 0) {
        Parking.untilDue(startNanos, i, rate);
      } else if (i >= WINDOW) {
        await(1);
        awaited++;
      }
      var unused =
          topics
              .get(i % topics.size())
              .publish(
                  Bytes.wrap(
                      ByteBuffer.allocate(bytes).putLong(System.nanoTime()).putInt(i).array()));
    }
    await(count - awaited);
    response
        .put("deliveries", latencies.size())
        .put("duplicates", duplicates() - duplicatesBefore)
        .put("eachNanos", rate > 0 ? List.copyOf(latencies) : List.of());
  }

  private void await(int messages) {
    try {
      var unused = delivered.tryAcquire(messages, TIMEOUT_S, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private long duplicates() {
    return peers.stream().mapToLong(peer -> peer.router().duplicates()).sum();
  }

  /** Records a delivery. The publisher is woken once per message rather than once per delivery. */
  @Override
  public void onNext(Received received) {
    if (received instanceof TopicMessage message) {
      latencies.add(System.nanoTime() - message.data().beLong(0));
      if (deliveries.incrementAndGet() % (peers.size() - 1) == 0) {
        delivered.release();
      }
    }
  }
}
