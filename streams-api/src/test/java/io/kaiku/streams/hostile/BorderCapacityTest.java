package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.border.core.BorderStatus;
import io.kaiku.border.core.CircuitPath;
import io.kaiku.border.core.Hop;
import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.streams.Peer;
import io.kaiku.streams.hostile.harness.SmallHeapPeer;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Loads a border node that runs in a process with a small heap. */
@Tag("system")
class BorderCapacityTest {
  private static final int SOURCES = 50;
  private static final int DESTINATIONS = 60;
  private static final int STALLED = 100;
  private static final int CHUNK_BYTES = 16 << 10;
  private static final String ECHO = "/echo/1.0.0";

  /** The test makes all connections itself. A busy machine must not close a link. */
  private static final String COMMON =
      """
      kaiku { peers.enabled = off, streams.overlay = off, border.link-timeout = 60s }
      kaiku.netty.timeouts.keep-alive = 5m
      """;

  private static final String BORDER = "kaiku.border { enabled = on, allow-open-network = on }\n";

  private final ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "capacity");
  private final List<Peer> peers = new ArrayList<>();

  @AfterEach
  void stop() {
    peers.stream().map(Peer::stop).toList().forEach(Wait::value);
    system.terminate();
  }

  @Test
  void carries3000CircuitsBeside100StalledOnesInAHeapOf256MiB() throws IOException {
    List<String> command =
        Jvm.command(
            List.of(
                "-Xmx256m",
                "-XX:+ExitOnOutOfMemoryError",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1"),
            SmallHeapPeer.class,
            COMMON + BORDER + "kaiku.peers.data-centre = eu");
    Process process =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    try (BufferedReader output = process.inputReader(StandardCharsets.UTF_8)) {
      load(output.readLine());

      process.getOutputStream().write('\n');
      process.getOutputStream().flush();
      long usedMib = Long.parseLong(output.readLine()) >> 20;
      System.out.println("the border node uses " + usedMib + " MiB of heap and direct memory");
      assertThat(usedMib).isLessThan(192);
    } finally {
      process.destroyForcibly();
    }
  }

  private void load(String euBorder) {
    Peer usBorder = start("us", BORDER, euBorder);
    String usSeed = usBorder.addresses().getFirst().toString();
    List<Peer> sources =
        IntStream.range(0, SOURCES).mapToObj(i -> start("us", "", usSeed)).toList();
    List<Peer> destinations =
        IntStream.range(0, DESTINATIONS).mapToObj(i -> start("eu", "", euBorder)).toList();
    for (Peer peer : peers) {
      Wait.until("the sites are linked", () -> !statusOf(peer).paths().isEmpty());
    }
    List<Connection> circuits = new ArrayList<>();
    for (Peer source : sources) {
      destinations.stream()
          .map(to -> swarmOf(source).dial(SiteAddress.of("eu").withPeerId(to.id())))
          .toList()
          .forEach(dial -> circuits.add(Wait.value(dial)));
    }

    List<Substream> stalled = stall(sources, usBorder, euBorder);

    circuits.stream().map(Connection::ping).toList().forEach(Wait::value);
    Peer echo = destinations.getFirst();
    var unused =
        echo.accept(stream -> stream.publisherInPlace().subscribe(stream.subscriber()), ECHO);
    long echoed =
        Wait.value(
            Source.repeat(ByteString.fromArray(new byte[CHUNK_BYTES]))
                .take(2_000)
                .via(Wait.value(sources.getFirst().open(echo.id(), ECHO)).flow())
                .runWith(
                    Sink.fold(0L, (Long sum, ByteString chunk) -> sum + chunk.size()), system));
    assertThat(echoed).isEqualTo(2_000L * CHUNK_BYTES);
    assertThat(circuits).noneMatch(Connection::isClosed);
    assertThat(stalled)
        .hasSize(STALLED)
        .noneMatch(one -> one.closed().toCompletableFuture().isDone());
    assertThat(statusOf(usBorder).circuits()).isGreaterThanOrEqualTo(3_000 + STALLED);
  }

  /**
   * Floods circuits whose destinations never read them. An application that stalls would hold
   * nothing at a border node, because its connection still reads.
   */
  private List<Substream> stall(List<Peer> sources, Peer usBorder, String euBorder) {
    Hop border = new Hop(statusOf(usBorder).links().getFirst().border(), "eu");
    List<BooleanSupplier> isFull = new ArrayList<>();
    List<Substream> stalled = new ArrayList<>();
    for (int destination = 0; destination < STALLED / 10; destination++) {
      Peer frozen = start("eu", "kaiku.border.use = off", euBorder);
      var unused = swarmOf(frozen).handle(List.of(CircuitPath.PROTOCOL), unread -> {});
      Wait.value(frozen.connect(border.peer()));
      for (Peer source : sources.subList(0, 10)) {
        Substream substream =
            Wait.value(swarmOf(source).open(usBorder.id(), List.of(CircuitPath.PROTOCOL)));
        var stream = new FramedStream(substream, CircuitPath.MAX_BYTES);
        List<Hop> hops =
            List.of(
                new Hop(source.id(), "us"),
                new Hop(usBorder.id(), "us"),
                border,
                new Hop(frozen.id(), "eu"));
        stream.write(new CircuitPath(hops).encode());
        stalled.add(stream);
        AtomicLong written = flood(stream.outbound());
        // More than the windows of all three connections of a circuit, so it has reached the end.
        isFull.add(() -> written.get() > 1 << 20 || stream.closed().toCompletableFuture().isDone());
      }
    }
    Wait.until(
        "the windows are full", () -> isFull.stream().allMatch(BooleanSupplier::getAsBoolean));
    return stalled;
  }

  private static AtomicLong flood(Flow.Subscriber<Bytes> sink) {
    var written = new AtomicLong();
    Bytes chunk = Bytes.wrap(new byte[CHUNK_BYTES]);
    sink.onSubscribe(
        new Flow.Subscription() {
          @Override
          public void request(long n) {
            for (long i = 0; i < n; i++) {
              written.addAndGet(CHUNK_BYTES);
              sink.onNext(chunk);
            }
          }

          @Override
          public void cancel() {}
        });
    return written;
  }

  private Peer start(String site, String settings, String seed) {
    Peer peer =
        Peer.builder()
            .system(system)
            .dataCentre(site)
            .listen("127.0.0.1:0")
            .seeds(seed)
            .config(COMMON + settings)
            .startBlocking();
    peers.add(peer);
    Wait.value(peer.seeded());
    return peer;
  }

  private static Swarm swarmOf(Peer peer) {
    return peer.runtime().handle().swarm();
  }

  private static BorderStatus statusOf(Peer peer) {
    return peer.runtime().borderStatus();
  }
}
