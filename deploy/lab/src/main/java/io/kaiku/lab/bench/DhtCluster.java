package io.kaiku.lab.bench;

import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.perf.LoopbackPeers;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Dht;
import io.kaiku.streams.Peer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** Servers of a DHT in one process, which know one another by it alone; the first one searches. */
final class DhtCluster {
  private static final String DHT_ONLY = "kaiku { peers.target-degree = 1, streams.overlay = off }";

  private static final long WAIT_S = 60;
  private static final int KEY_BYTES = 32;

  private final Peer first;
  private final Dht dht;
  private final AtomicLong questions = new AtomicLong();

  /**
   * Starts so many.
   *
   * @param seed a server that is there already; empty: the first one is the first of all
   */
  static DhtCluster start(int count, String seed) {
    ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "dht");
    String known = seed;
    List<Peer> all = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      var peer =
          Peer.builder().system(system).listen(CommandPeer.LOOPBACK).config(DHT_ONLY).dht(true);
      if (known.isEmpty()) {
        all.add(CommandFutures.await(peer.start(), "starting a server", WAIT_S));
        known = LoopbackPeers.address(all.getFirst());
      } else {
        Peer next = CommandFutures.await(peer.seeds(known).start(), "starting a server", WAIT_S);
        all.add(next);
        var unused = CommandFutures.await(next.dht().nearest(next.id().bytes()), "joining", WAIT_S);
      }
    }
    return new DhtCluster(all.getFirst());
  }

  private DhtCluster(Peer first) {
    this.first = first;
    this.dht =
        first
            .dht()
            .watchedBy(step -> questions.addAndGet(step.what() == Dht.Step.What.ASKED ? 1 : 0));
  }

  String address() {
    return LoopbackPeers.address(first);
  }

  /** How many questions all searches have taken. */
  long questions() {
    return questions.get();
  }

  /** Searches for the servers nearest to so many random keys, one after the other. */
  void search(int count) {
    byte[] key = new byte[KEY_BYTES];
    for (int i = 0; i < count; i++) {
      RandomGenerator.getDefault().nextBytes(key);
      var unused = CommandFutures.await(dht.nearest(Bytes.copyOf(key)), "a lookup", WAIT_S);
    }
  }
}
