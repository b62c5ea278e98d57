package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.streams.hostile.harness.HardeningFixture;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.HostileStream;
import io.kaiku.streams.hostile.harness.RawProtobuf;
import io.kaiku.streams.hostile.harness.RawRpc;
import io.kaiku.streams.hostile.harness.RawSocket;
import io.kaiku.streams.hostile.harness.RawYamuxFrame;
import io.kaiku.streams.hostile.harness.SmallHeapPeer;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Several peers each use all that one connection may, against a peer with a 96 MiB heap, to show
 * that the total is bounded too. The victim exits if it runs out of memory.
 */
@Tag("long")
class SmallHeapTest {
  private static final int HEAP_MIB = 96;
  private static final int PEERS = 8;
  private static final int STREAMS = 100;
  private static final int WINDOW = 250_000;
  private static final int LIMIT = (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value();

  private static Process process;
  private static BufferedReader victimOutput;
  private static OutputStream victimInput;
  private static Multiaddr address;

  @BeforeAll
  static void start() throws Exception {
    process =
        new ProcessBuilder(
                Jvm.command(
                    List.of(
                        "-Xmx" + HEAP_MIB + "m", "-XX:+ExitOnOutOfMemoryError", "-XX:+UseSerialGC"),
                    SmallHeapPeer.class,
                    "kaiku { node.access = open, netty.timeouts { linger = 200ms, keep-alive = 3m }"
                        + " }"))
            .redirectError(Redirect.INHERIT)
            .start();
    victimOutput =
        new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
    victimInput = process.getOutputStream();
    address = Multiaddr.parse(victimOutput.readLine());
  }

  @AfterAll
  static void stop() throws Exception {
    victimInput.close();
    assertThat(process.waitFor()).isZero();
  }

  @Test
  void unreadInboundDataIsBounded() throws Exception {
    long before = heap();
    List<HostilePeer> peers = new ArrayList<>();
    for (int i = 0; i < PEERS; i++) {
      HostilePeer attacker = HostilePeer.dial(address);
      peers.add(attacker);
      for (int stream = 0; stream < STREAMS; stream++) {
        fill(attacker, SmallHeapPeer.STALL);
      }
    }
    assertStillServes(peers, before);
    assertThat(peers).allMatch(attacker -> attacker.resets() > 0);
    closeAndAwaitHeap(peers, before);
  }

  @Test
  void unsentOutboundDataIsBounded() throws Exception {
    long before = heap();
    List<HostilePeer> peers = new ArrayList<>();
    for (int i = 0; i < PEERS; i++) {
      HostilePeer attacker = HostilePeer.dial(address);
      peers.add(attacker);
      attacker.stopReading();
      for (int stream = 0; stream < STREAMS; stream++) {
        fill(attacker, HardeningFixture.ECHO);
      }
    }
    assertStillServes(peers, before);
    closeAndAwaitHeap(peers, before);
  }

  @Test
  void dataBeforeNegotiationIsBounded() throws Exception {
    long before = heap();
    List<HostilePeer> peers = new ArrayList<>();
    for (int i = 0; i < PEERS; i++) {
      HostilePeer attacker = HostilePeer.dial(address);
      peers.add(attacker);
      for (int stream = 0; stream < 2 * STREAMS; stream++) {
        HostileStream silent = attacker.substream();
        attacker.flood(RawYamuxFrame.update(RawYamuxFrame.SYN, silent.id, 0).encoded());
      }
      for (int stream = 0; stream < 2 * STREAMS; stream++) {
        attacker.flood(RawYamuxFrame.data(0, 1 + 2 * stream, new byte[WINDOW]).encoded());
      }
    }
    assertStillServes(peers, before);
    closeAndAwaitHeap(peers, before);
  }

  /** Floods correctly signed events, which fill the message cache and the queues. */
  @Test
  void publishedMessagesAreBounded() throws Exception {
    long before = heap();
    Identity author = HostilePeer.identity();
    List<HostilePeer> peers = new ArrayList<>();
    List<HostileStream> streams = new ArrayList<>();
    for (int i = 0; i < PEERS; i++) {
      // The victim resets the substream of a peer that keeps refusing one in the other direction.
      peers.add(
          HostilePeer.dial(
              RawSocket.dial(address),
              HostilePeer.identity(),
              Map.of(HardeningFixture.MESHSUB, stream -> {})));
      streams.add(peers.getLast().open(HardeningFixture.MESHSUB));
    }
    byte[] data = new byte[400 << 10];
    for (int seqno = 1; seqno <= 30 * PEERS; seqno++) {
      RawProtobuf message = RawRpc.signed(author, HardeningFixture.TOPIC, seqno, data, false);
      byte[] rpc = RawProtobuf.message().message(RawRpc.PUBLISH, message).toArray();
      int sender = seqno % PEERS;
      try {
        streams.get(sender).write(RawProtobuf.delimited(rpc));
      } catch (HostilePeer.ClosedException reset) {
        // A victim that is slower than the senders reaches its limit for unprocessed messages.
        assertThat(streams.get(sender).awaitReset()).isEqualTo(LIMIT);
        streams.set(sender, peers.get(sender).open(HardeningFixture.MESHSUB));
      }
    }
    assertStillServes(peers, before);
    peers.forEach(HostilePeer::close);
  }

  /** Each peer announces more topics than are stored for it, and toggles one subscription. */
  @Test
  void theTopicsOfAHundredPeersAreBounded() throws Exception {
    long before = heap();
    List<HostilePeer> peers = new ArrayList<>();
    List<CompletableFuture<Void>> floods = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      HostilePeer attacker = HostilePeer.dial(address);
      peers.add(attacker);
      floods.add(
          CompletableFuture.runAsync(
              () -> announce(attacker), task -> Thread.ofVirtual().start(task)));
    }
    var finished =
        CompletableFuture.allOf(floods.toArray(CompletableFuture<?>[]::new)).thenApply(all -> true);
    long peak = 0;
    // Each reading stops the victim for a full collection, so it gets time to work in between.
    do {
      peak = Math.max(peak, heap() - before);
    } while (!finished.copy().completeOnTimeout(false, 250, TimeUnit.MILLISECONDS).join());
    assertThat(peak).isLessThan(64 << 20);
    assertStillServes(peers, before);
    closeAndAwaitHeap(peers, before);
  }

  private static void announce(HostilePeer attacker) {
    try {
      HostileStream stream = attacker.open(HardeningFixture.MESHSUB);
      for (int topic = 0; topic < 20_000; ) {
        RawProtobuf rpc = RawProtobuf.message();
        for (int end = topic + 4_000; topic < end; topic++) {
          RawProtobuf mine = RawProtobuf.message().number(1, 1).text(2, attacker.id + " " + topic);
          RawProtobuf shared =
              RawProtobuf.message().number(1, topic % 2).text(2, HardeningFixture.TOPIC);
          rpc.message(RawRpc.SUBSCRIPTION, mine).message(RawRpc.SUBSCRIPTION, shared);
        }
        stream.write(RawProtobuf.delimited(rpc.toArray()));
      }
    } catch (HostilePeer.ClosedException closed) {
      // The limit for unprocessed messages of all peers was reached.
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void fill(HostilePeer attacker, String protocol) {
    HostileStream stream = attacker.propose(protocol);
    attacker.flood(RawYamuxFrame.data(0, stream.id, new byte[WINDOW]).encoded());
  }

  /** Checks that a new peer is served while the attackers hold their resources. */
  private static void assertStillServes(List<HostilePeer> peers, long before) throws IOException {
    try (HostilePeer newcomer = HostilePeer.dial(address)) {
      HardeningFixture.assertPingWorks(newcomer);
      HostileStream echo = newcomer.open(HardeningFixture.ECHO);
      assertThat(echo.write(new byte[10_000]).read(10_000)).hasSize(10_000);
    }
    assertThat(process.isAlive()).isTrue();
    assertThat(peers).isNotEmpty();
    assertThat(before).isPositive();
  }

  private static void closeAndAwaitHeap(List<HostilePeer> peers, long before) {
    peers.forEach(HostilePeer::close);
    Wait.until("the memory is released", () -> heap() - before < 16 << 20);
  }

  private static long heap() {
    try {
      victimInput.write('\n');
      victimInput.flush();
      return Long.parseLong(victimOutput.readLine());
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }
}
