package io.kaiku.examples;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.datagram.PeerDatagrams;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * Streams a machine's load average to other peers. It uses datagrams, because an outdated value is
 * not worth retransmitting.
 */
public final class LiveLoad {
  static final String PROTOCOL = "/load/1.0.0";

  private LiveLoad() {}

  /** Sends the load ten times per second to each peer that opens the protocol. */
  static Registration show(Peer peer) {
    return peer.acceptDatagrams(
        follower ->
            Source.tick(Duration.ZERO, Duration.ofMillis(100), "now")
                .map(now -> ByteString.fromString(load()))
                .runWith(follower.sink(), peer.system()),
        PROTOCOL);
  }

  /** Returns the load values of a remote peer. A slow consumer skips older values. */
  static Source<String, ?> follow(Peer peer, Multiaddr address) {
    return Source.completionStageSource(
            peer.connect(address)
                .thenCompose(server -> peer.openDatagrams(server, PROTOCOL))
                .thenApply(PeerDatagrams::source))
        .map(ByteString::utf8String);
  }

  private static String load() {
    return "load " + ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage();
  }

  /**
   * Without arguments, serves this machine's load. With a multiaddr, prints the load of that peer.
   */
  public static void main(String[] args) {
    Peer peer = Peer.builder().listen("/ip4/0.0.0.0/udp/0/quic-v1").startBlocking();
    if (args.length == 0) {
      show(peer);
      peer.addresses().forEach(System.out::println);
    } else {
      follow(peer, Multiaddr.of(args[0])).runForeach(System.out::println, peer.system());
    }
  }
}
