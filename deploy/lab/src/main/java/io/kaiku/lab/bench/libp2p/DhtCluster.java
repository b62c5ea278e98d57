package io.kaiku.lab.bench.libp2p;

import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.perf.PerfPeers;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Dht;
import io.kaiku.streams.Peer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * A group of DHT servers in one process that discover each other only through the DHT. The first
 * server runs the lookups.
 */
final class DhtCluster {
  private static final String DHT_ONLY = "kaiku { peers.target-degree = 1, streams.overlay = off }";

  private static final long TIMEOUT_S = 60;
  private static final int KEY_BYTES = 32;

  private final Peer first;
  private final Dht dht;
  private final AtomicLong requests = new AtomicLong();

  /**
   * Starts servers and waits until they have joined the DHT.
   *
   * @param seed the address of an existing server, or empty to start a new DHT
   */
  static DhtCluster start(int count, String seed) {
    ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "dht");
    String bootstrap = seed;
    List<Peer> all = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      var peer =
          Peer.builder()
              .open()
              .system(system)
              .listen(CommandPeer.LOOPBACK)
              .config(DHT_ONLY)
              .dhtServer();
      if (bootstrap.isEmpty()) {
        all.add(CommandFutures.await(peer.start(), "starting a server", TIMEOUT_S));
        bootstrap = PerfPeers.address(all.getFirst());
      } else {
        Peer next =
            CommandFutures.await(peer.seeds(bootstrap).start(), "starting a server", TIMEOUT_S);
        all.add(next);
        var unused =
            CommandFutures.await(next.dht().nearest(next.id().bytes()), "joining", TIMEOUT_S);
      }
    }
    return new DhtCluster(all.getFirst());
  }

  private DhtCluster(Peer first) {
    this.first = first;
    this.dht =
        first
            .dht()
            .watchedBy(step -> requests.addAndGet(step.what() == Dht.Step.What.ASKED ? 1 : 0));
  }

  String address() {
    return PerfPeers.address(first);
  }

  /** Returns the total number of requests that the lookups have sent. */
  long requests() {
    return requests.get();
  }

  /** Runs sequential lookups for the servers closest to random keys. */
  void runLookups(int count) {
    byte[] key = new byte[KEY_BYTES];
    for (int i = 0; i < count; i++) {
      RandomGenerator.getDefault().nextBytes(key);
      var unused = CommandFutures.await(dht.nearest(Bytes.copyOf(key)), "a lookup", TIMEOUT_S);
    }
  }
}
