package io.kaiku.leaf;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** The full peers of a test, on loopback. */
final class Backend implements AutoCloseable {
  static final Duration MINUTE = Duration.ofMinutes(1);

  private static final ActorSystem<Void> SYSTEM = ActorSystem.create(Behaviors.empty(), "backend");

  private final List<Peer> peers = new ArrayList<>();

  static PeerBuilder peer() {
    return Peer.builder()
        .open()
        .system(SYSTEM)
        .listen("127.0.0.1:0")
        .config("gossipsub.publish.min-ack-timeout = 15s, streams.overlay = off");
  }

  static PeerBuilder server() {
    return peer().uplinkRelay(true);
  }

  static PeerBuilder keeper(Path store, String... topics) {
    return server().keep(topics).config(storeIn(store));
  }

  static String storeIn(Path store) {
    return "durable.directory = " + ConfigUtil.quoteString(store.toString());
  }

  /** Returns a leaf whose timeout outlasts a busy machine. */
  static LeafBuilder leaf(Path directory, Peer... servers) {
    return Leaf.builder(directory)
        .timeout(MINUTE)
        .gateways(Stream.of(servers).map(Backend::address).toArray(String[]::new));
  }

  static String address(Peer peer) {
    return peer.addresses().getFirst().withPeerId(peer.id()).toString();
  }

  /** Subscribes, and waits until the router has joined the topic. */
  static BlockingQueue<String> subscribe(Peer peer, String topic) {
    var inbox = new LinkedBlockingQueue<String>();
    var unused =
        EventBus.of(peer).topic(topic, Codec.utf8()).subscribe(event -> inbox.add(event.value()));
    Wait.value(peer.topic(topic).ready(0, MINUTE));
    return inbox;
  }

  static List<String> take(BlockingQueue<String> inbox, int count) throws InterruptedException {
    List<String> taken = new ArrayList<>();
    while (taken.size() < count) {
      String next = inbox.poll(1, TimeUnit.MINUTES);
      if (next == null) {
        throw new AssertionError("only " + taken + " have arrived");
      }
      taken.add(next);
    }
    return taken;
  }

  Peer start(PeerBuilder builder) {
    peers.add(builder.startBlocking());
    return peers.getLast();
  }

  @Override
  public void close() {
    peers.stream().map(Peer::stop).toList().forEach(Wait::value);
  }
}
