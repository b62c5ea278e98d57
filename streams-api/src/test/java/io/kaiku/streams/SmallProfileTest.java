package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.io.BufferedReader;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The profile {@code small}. {@code -Dsoak.rounds} lengthens the soak. */
class SmallProfileTest {
  private static final String ECHO = "/echo/1.0.0";
  private static final int COUNT = 'c';
  private static final int USE_DHT = 'd';
  private static final int NEIGHBOURS = 12;
  private static final int EVENTS_PER_ROUND = 2_000;
  private static final int ECHO_CHUNKS = 128;
  private static final Bytes EVENT = Bytes.wrap(new byte[1_000]);
  private static final ByteString CHUNK = ByteString.fromArray(new byte[64 << 10]);

  /** Republishes each event, echoes substreams, and reports on each byte of its input. */
  static final class SmallPeer {
    private SmallPeer() {}

    public static void main(String[] seeds) throws IOException {
      Peer peer = peer().config("node.profile = small").seeds(seeds).startBlocking();
      var unusedEcho =
          peer.accept(stream -> stream.publisherInPlace().subscribe(stream.subscriber()), ECHO);
      EventTopic<Bytes> replies = topic(peer, "replies");
      var unusedLoad = topic(peer, "load").subscribe(event -> replies.publish(event.value()));
      Wait.value(replies.ready());
      System.out.println("small " + peer.addresses().getFirst());
      for (int command = System.in.read(); command >= 0; command = System.in.read()) {
        System.out.println(
            "small "
                + (command == COUNT
                    ? Wait.value(peer.peers()).stream().filter(RemotePeer::connected).count()
                    : useDht(peer)));
      }
      peer.close();
    }

    /** Writes and reads a value, and returns the live heap. */
    private static long useDht(Peer peer) {
      Bytes key = Dht.valueKey("/text/" + System.nanoTime());
      Wait.value(peer.dht().put(key, EVENT));
      assertThat(Wait.value(peer.dht().get(key))).contains(EVENT);
      System.gc();
      return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }
  }

  @Test
  void theProfileChangesOnlyWhatTheUserHasNotSet() {
    try (Peer peer =
        peer().config("node.profile = small, swarm.connections.high = 10").startBlocking()) {
      assertThat(peer.settings())
          .containsEntry("kaiku.netty.threads.count", "1")
          .containsEntry("kaiku.dht.mode", "\"client\"")
          .containsEntry("kaiku.swarm.connections.high", "10");
      assertThat(peer.reload()).isEmpty();
    }
    assertThatThrownBy(peer().config("node.profile = tiny")::startBlocking)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("use default or small");
  }

  @Test
  @Tag("long")
  void aProcessWithFortyEightMebibytesOfHeapLosesNothingUnderLoadAndChurn() throws Exception {
    List<Peer> peers = new ArrayList<>(List.of(peer().dhtServer().startBlocking()));
    Peer hub = peers.getFirst();
    var replies = new AtomicInteger();
    var unused = topic(hub, "replies").subscribe(event -> replies.incrementAndGet());
    while (peers.size() <= NEIGHBOURS) {
      peers.add(neighbour(hub));
    }
    Process small = start(hub);
    try (var output = small.inputReader(StandardCharsets.UTF_8)) {
      String address = nextReport(output);
      EventTopic<Bytes> load = topic(hub, "load");
      Wait.value(hub.topic("load").ready(1, Wait.TIMEOUT));
      List<Long> heaps = new ArrayList<>();
      for (int round = 1; round <= Integer.getInteger("soak.rounds", 10); round++) {
        Wait.value(peers.remove(1).stop());
        peers.add(neighbour(hub));
        peers.subList(1, peers.size()).forEach(peer -> peer.connect(address));
        var echoed = Wait.value(hub.connect(address).thenCompose(id -> hub.open(id, ECHO))).flow();
        var bytes =
            Source.from(Collections.nCopies(ECHO_CHUNKS, CHUNK))
                .via(echoed)
                .runFold(0L, (sum, chunk) -> sum + chunk.size(), hub.system());
        for (int event = 0; event < EVENTS_PER_ROUND; event++) {
          var unusedResult = load.publish(EVENT);
        }
        small.getOutputStream().write(USE_DHT);
        small.getOutputStream().flush();
        int expected = round * EVENTS_PER_ROUND;
        Wait.until(expected + " replies", () -> replies.get() == expected);
        assertThat(Wait.value(bytes)).isEqualTo((long) ECHO_CHUNKS * CHUNK.size());
        heaps.add(Long.parseLong(nextReport(output)));
      }

      System.out.println("live heap after each round: " + heaps);
      assertThat(Collections.max(heaps)).isLessThan(40L << 20);
      Wait.until("the surplus connections are pruned", () -> connections(small, output) <= 8);
    } finally {
      small.destroyForcibly();
      peers.reversed().forEach(Peer::close);
    }
  }

  private static int connections(Process small, BufferedReader output) {
    try {
      small.getOutputStream().write(COUNT);
      small.getOutputStream().flush();
      return Integer.parseInt(nextReport(output));
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private static Process start(Peer seed) throws IOException {
    return new ProcessBuilder(
            Jvm.command(
                Jvm.shortLived("-Xmx48m", "-XX:+ExitOnOutOfMemoryError"),
                SmallPeer.class,
                seed.addresses().getFirst().toString()))
        .redirectErrorStream(true)
        .start();
  }

  /** Returns the next report, and passes the log of the process on. */
  private static String nextReport(BufferedReader output) throws IOException {
    for (String line = output.readLine(); line != null; line = output.readLine()) {
      if (line.startsWith("small ")) {
        return line.substring("small ".length());
      }
      System.out.println(line);
    }
    throw new AssertionError("the small peer has exited");
  }

  private static Peer neighbour(Peer hub) {
    return peer()
        .system(hub.system())
        .dhtServer()
        .seeds(hub.addresses().getFirst().toString())
        .startBlocking();
  }

  private static PeerBuilder peer() {
    return Peer.builder().listen("127.0.0.1:0").openNamespaces(List.of("text"));
  }

  private static EventTopic<Bytes> topic(Peer peer, String name) {
    return EventBus.of(peer).topic(name, Codec.bytes());
  }
}
