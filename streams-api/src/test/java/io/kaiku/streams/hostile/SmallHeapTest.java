package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.streams.hostile.bad.HardeningFixture;
import io.kaiku.streams.hostile.bad.HostilePeer;
import io.kaiku.streams.hostile.bad.HostileStream;
import io.kaiku.streams.hostile.bad.RawProtobuf;
import io.kaiku.streams.hostile.bad.RawRpc;
import io.kaiku.streams.hostile.bad.RawSocket;
import io.kaiku.streams.hostile.bad.RawYamuxFrame;
import io.kaiku.streams.hostile.bad.SmallHeapPeer;
import io.kaiku.streams.testing.Poll;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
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
 * A peer with a heap of 96 MiB, and several that each do what one connection is allowed to, all at
 * once: what all may hold together is bounded, too. A peer that runs out of memory exits.
 */
@Tag("system")
class SmallHeapTest {
  private static final int HEAP_MIB = 96;
  private static final int PEERS = 8;
  private static final int STREAMS = 100;
  private static final int WINDOW = 250_000;
  private static final int LIMIT = (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value();

  private static Process process;
  private static BufferedReader said;
  private static OutputStream asks;
  private static Multiaddr address;

  @BeforeAll
  static void start() throws Exception {
    process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx" + HEAP_MIB + "m",
                "-XX:+ExitOnOutOfMemoryError",
                "-XX:+UseSerialGC",
                "-cp",
                System.getProperty("java.class.path"),
                SmallHeapPeer.class.getName(),
                "kaiku.netty.deadlines { linger = 200ms, keep-alive = 3m }")
            .redirectError(Redirect.INHERIT)
            .start();
    said =
        new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
    asks = process.getOutputStream();
    address = Multiaddr.parse(said.readLine());
  }

  @AfterAll
  static void stop() throws Exception {
    asks.close();
    assertThat(process.waitFor()).isZero();
  }

  @Test
  void whatAllPeersTogetherLeaveUnreadIsBounded() throws Exception {
    long before = heap();
    List<HostilePeer> peers = new ArrayList<>();
    for (int i = 0; i < PEERS; i++) {
      HostilePeer bad = HostilePeer.dial(address);
      peers.add(bad);
      for (int stream = 0; stream < STREAMS; stream++) {
        fill(bad, SmallHeapPeer.STALL);
      }
    }
    staysUp(peers, before);
    assertThat(peers).allMatch(bad -> bad.resets() > 0);
    ended(peers, before);
  }

  @Test
  void whatAllPeersTogetherWillNotTakeIsBounded() throws Exception {
    long before = heap();
    List<HostilePeer> peers = new ArrayList<>();
    for (int i = 0; i < PEERS; i++) {
      HostilePeer bad = HostilePeer.dial(address);
      peers.add(bad);
      bad.stopReading();
      for (int stream = 0; stream < STREAMS; stream++) {
        fill(bad, HardeningFixture.ECHO);
      }
    }
    staysUp(peers, before);
    ended(peers, before);
  }

  @Test
  void whatComesBeforeAProtocolIsBounded() throws Exception {
    long before = heap();
    List<HostilePeer> peers = new ArrayList<>();
    for (int i = 0; i < PEERS; i++) {
      HostilePeer bad = HostilePeer.dial(address);
      peers.add(bad);
      for (int stream = 0; stream < 2 * STREAMS; stream++) {
        HostileStream silent = bad.substream();
        bad.flood(RawYamuxFrame.update(RawYamuxFrame.SYN, silent.id, 0).encoded());
      }
      for (int stream = 0; stream < 2 * STREAMS; stream++) {
        bad.flood(RawYamuxFrame.data(0, 1 + 2 * stream, new byte[WINDOW]).encoded());
      }
    }
    staysUp(peers, before);
    ended(peers, before);
  }

  /** Events of sound signature, as fast as they come: what is cached and waits is bounded. */
  @Test
  void whatIsPublishedIsKeptWithinBounds() throws Exception {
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
      } catch (HostilePeer.GoneException reset) {
        // A victim that is slower than the senders reaches its limit for unprocessed messages.
        assertThat(streams.get(sender).awaitReset()).isEqualTo(LIMIT);
        streams.set(sender, peers.get(sender).open(HardeningFixture.MESHSUB));
      }
    }
    staysUp(peers, before);
    peers.forEach(HostilePeer::close);
  }

  /** GS2: more topics than are remembered of each, and one that comes and goes. */
  @Test
  void theTopicsOfAHundredPeersAreBounded() throws Exception {
    long before = heap();
    List<HostilePeer> peers = new ArrayList<>();
    List<CompletableFuture<Void>> floods = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      HostilePeer bad = HostilePeer.dial(address);
      peers.add(bad);
      floods.add(
          CompletableFuture.runAsync(() -> announce(bad), task -> Thread.ofVirtual().start(task)));
    }
    var finished =
        CompletableFuture.allOf(floods.toArray(CompletableFuture<?>[]::new)).thenApply(all -> true);
    long most = 0;
    // Each reading stops the victim for a full collection, so it gets time to work in between.
    do {
      most = Math.max(most, heap() - before);
    } while (!finished.copy().completeOnTimeout(false, 250, TimeUnit.MILLISECONDS).join());
    assertThat(most).isLessThan(64 << 20);
    staysUp(peers, before);
    ended(peers, before);
  }

  private static void announce(HostilePeer bad) {
    try {
      HostileStream stream = bad.open(HardeningFixture.MESHSUB);
      for (int topic = 0; topic < 20_000; ) {
        RawProtobuf rpc = RawProtobuf.message();
        for (int end = topic + 4_000; topic < end; topic++) {
          RawProtobuf mine = RawProtobuf.message().number(1, 1).text(2, bad.id + " " + topic);
          RawProtobuf shared =
              RawProtobuf.message().number(1, topic % 2).text(2, HardeningFixture.TOPIC);
          rpc.message(RawRpc.SUBSCRIPTION, mine).message(RawRpc.SUBSCRIPTION, shared);
        }
        stream.write(RawProtobuf.delimited(rpc.toArray()));
      }
    } catch (HostilePeer.GoneException refused) {
      // What all of them may have in flight is bounded, too.
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void fill(HostilePeer bad, String protocol) {
    HostileStream stream = bad.propose(protocol);
    bad.flood(RawYamuxFrame.data(0, stream.id, new byte[WINDOW]).encoded());
  }

  /** A newcomer is served while all of it is held. */
  private static void staysUp(List<HostilePeer> peers, long before) throws IOException {
    try (HostilePeer newcomer = HostilePeer.dial(address)) {
      HardeningFixture.pings(newcomer);
      HostileStream echo = newcomer.open(HardeningFixture.ECHO);
      assertThat(echo.write(new byte[10_000]).read(10_000)).hasSize(10_000);
    }
    assertThat(process.isAlive()).isTrue();
    assertThat(peers).isNotEmpty();
    assertThat(before).isPositive();
  }

  private static void ended(List<HostilePeer> peers, long before) {
    peers.forEach(HostilePeer::close);
    Poll.until("the heap is back", () -> heap() - before < 16 << 20);
  }

  private static long heap() {
    try {
      asks.write('\n');
      asks.flush();
      return Long.parseLong(said.readLine());
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }
}
