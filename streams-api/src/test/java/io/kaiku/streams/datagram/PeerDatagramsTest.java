package io.kaiku.streams.datagram;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.swarm.dial.DialPlan;
import io.kaiku.swarm.dial.DialPolicy;
import io.kaiku.swarm.peers.Provenance;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Datagrams between two peers, natively over QUIC and in a substream over TCP. */
class PeerDatagramsTest {
  private static final String QUIC = "/ip4/127.0.0.1/udp/0/quic-v1";
  private static final String TCP = "/ip4/127.0.0.1/tcp/0";

  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "datagrams");
  }

  @ParameterizedTest
  @ValueSource(strings = {QUIC, TCP})
  void echoRespondsToEachDatagram(String listen) {
    try (Peer alice = peer(listen);
        Peer bob = peer(listen)) {
      bob.acceptDatagrams(
          datagrams ->
              datagrams.source().map(PeerDatagramsTest::twice).runWith(datagrams.sink(), system),
          "/echo");
      Wait.value(alice.connect(bob.addresses().getFirst()));
      PeerDatagrams datagrams = Wait.value(alice.openDatagrams(bob.id(), "/echo"));
      List<String> responses =
          Wait.value(
              Source.range(1, 5)
                  .map(i -> ByteString.fromString("ping" + i))
                  .via(datagrams.flow())
                  .map(ByteString::utf8String)
                  .runWith(Sink.seq(), system));
      assertThat(responses)
          .containsExactly("ping1ping1", "ping2ping2", "ping3ping3", "ping4ping4", "ping5ping5");
      assertThat(datagrams.counts()).isEqualTo(new PeerDatagrams.Counts(5, 0, 5, 0));
      assertThat(datagrams.peer()).isEqualTo(bob.id());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {QUIC, TCP})
  void slowReaderGetsTheNewestWithoutSlowingTheSender(String listen) {
    try (Peer alice = peer(listen);
        Peer bob = peer(listen)) {
      CompletableFuture<PeerDatagrams> accepted = new CompletableFuture<>();
      bob.acceptDatagrams(accepted::complete, "/live");
      Wait.value(alice.connect(bob.addresses().getFirst()));
      PeerDatagrams sender = Wait.value(alice.openDatagrams(bob.id(), "/live"));
      PeerDatagrams reader = Wait.value(accepted);
      int last = 0;
      while (reader.counts().unread() < 10) {
        sender.send(numbered(last++));
      }
      sender.send(numbered(last));
      sender.close();
      List<Integer> read =
          Wait.value(reader.source().map(PeerDatagramsTest::numberOf).runWith(Sink.seq(), system));
      assertThat(read).isSorted().hasSizeLessThan(last);
      assertThat(read.getFirst()).isPositive();
      Wait.until("all are accounted for", () -> addsUp(reader.counts(), read.size()));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {QUIC, TCP})
  void unsupportedProtocolResetsTheFlow(String listen) {
    try (Peer alice = peer(listen);
        Peer bob = peer(listen)) {
      Registration other = bob.acceptDatagrams(datagrams -> {}, "/other");
      Wait.value(alice.connect(bob.addresses().getFirst()));
      PeerDatagrams datagrams = Wait.value(alice.openDatagrams(bob.id(), "/live"));
      Throwable end = failure(datagrams.source().runWith(Sink.ignore(), system));
      assertThat(((SubstreamResetException) end).code())
          .isEqualTo(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
      assertThatThrownBy(() -> bob.acceptDatagrams(duplicate -> {}, "/other"))
          .isInstanceOf(KaikuException.AlreadyServed.class);
      other.close();
      bob.acceptDatagrams(again -> {}, "/other").close();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {QUIC, TCP})
  void cancellingTheSourceEndsTheRemoteSink(String listen) {
    try (Peer alice = peer(listen);
        Peer bob = peer(listen)) {
      CompletableFuture<Done> sinkDone = new CompletableFuture<>();
      bob.acceptDatagrams(
          datagrams ->
              Source.repeat(numbered(1))
                  .throttle(1_000, Duration.ofSeconds(1))
                  .runWith(datagrams.sink(), system)
                  .thenAccept(sinkDone::complete),
          "/live");
      Wait.value(alice.connect(bob.addresses().getFirst()));
      PeerDatagrams datagrams = Wait.value(alice.openDatagrams(bob.id(), "/live"));
      Wait.value(datagrams.source().take(3).runWith(Sink.ignore(), system));
      Wait.value(datagrams.closed());
      Wait.value(sinkDone);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {QUIC, TCP})
  void idlePeerIsNotifiedOfTheClose(String listen) {
    try (Peer alice = peer(listen);
        Peer bob = peer(listen)) {
      bob.acceptDatagrams(PeerDatagrams::close, "/live");
      Wait.value(alice.connect(bob.addresses().getFirst()));
      PeerDatagrams datagrams = Wait.value(alice.openDatagrams(bob.id(), "/live"));
      assertThat(Wait.value(datagrams.source().runWith(Sink.seq(), system))).isEmpty();
      Wait.value(datagrams.closed());
      datagrams.send(numbered(1));
      assertThat(datagrams.counts()).isEqualTo(new PeerDatagrams.Counts(0, 1, 0, 0));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {QUIC, TCP})
  void datagramSentBeforeCloseArrives(String listen) {
    try (Peer alice = peer(listen);
        Peer bob = peer(listen)) {
      CompletableFuture<PeerDatagrams> accepted = new CompletableFuture<>();
      bob.acceptDatagrams(accepted::complete, "/live");
      Wait.value(alice.connect(bob.addresses().getFirst()));
      try (PeerDatagrams datagrams = Wait.value(alice.openDatagrams(bob.id(), "/live"))) {
        datagrams.send(numbered(7));
      }
      assertThat(Wait.value(Wait.value(accepted).source().runWith(Sink.seq(), system)))
          .containsExactly(numbered(7));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {QUIC, TCP})
  void datagramsArriveUpToTheLimitAndALargerOneIsRejected(String listen) {
    try (Peer alice = peer(listen);
        Peer bob = peer(listen)) {
      CompletableFuture<PeerDatagrams> accepted = new CompletableFuture<>();
      bob.acceptDatagrams(accepted::complete, "/live");
      Wait.value(alice.connect(bob.addresses().getFirst()));
      PeerDatagrams datagrams = Wait.value(alice.openDatagrams(bob.id(), "/live"));
      assertThat(datagrams.largest()).isEqualTo(listen.equals(QUIC) ? 1_148 : 64 * 1_024);
      datagrams.send(ByteString.fromArray(new byte[datagrams.largest()]));
      datagrams.send(ByteString.fromArray(new byte[64 << 10]));
      assertThat(
              Wait.value(
                  Wait.value(accepted)
                      .source()
                      .take(2)
                      .map(ByteString::size)
                      .runWith(Sink.seq(), system)))
          .containsExactlyInAnyOrder(datagrams.largest(), 64 << 10);
      assertThatThrownBy(() -> datagrams.send(ByteString.fromArray(new byte[(64 << 10) + 1])))
          .isInstanceOf(KaikuException.DatagramTooLarge.class);
    }
  }

  /**
   * Returns the size limit of a flow that is opened after a dial of {@code host:port}, which uses
   * TCP.
   */
  private static int largestAfterTcp(PeerBuilder dialer, PeerBuilder listener) {
    try (Peer alice = dialer.system(system).listen().startBlocking();
        Peer bob = listener.system(system).listen(TCP, QUIC).startBlocking()) {
      bob.acceptDatagrams(flow -> flow.source().runWith(flow.sink(), system), "/echo");
      connectOverTcp(alice, bob);
      PeerDatagrams flow = Wait.value(alice.openDatagrams(bob.id(), "/echo"));
      assertThat(
              Wait.value(Source.single(numbered(1)).via(flow.flow()).runWith(Sink.head(), system)))
          .isEqualTo(numbered(1));
      return flow.largest();
    }
  }

  /** Opens the control substream of a flow to a peer that is identified already. */
  private static boolean opensOnQuic(DatagramPaths paths, PeerId peer) {
    Substream control = Wait.value(paths.open(peer, () -> CompletableFuture.completedStage(peer)));
    control.reset(ErrorCode.NO_ERROR);
    return control.connection().remoteAddress().has(Protocol.QUIC_V1);
  }

  private static void connectOverTcp(Peer dialer, Peer listener) {
    int port =
        listener.addresses().stream()
            .flatMapToInt(address -> address.port(Protocol.TCP).stream())
            .findFirst()
            .orElseThrow();
    Wait.value(dialer.connect("127.0.0.1:" + port));
  }

  @Test
  void aFlowUsesQuicAfterADialOverTcp() {
    try (Peer alice = Peer.builder().system(system).listen().startBlocking();
        Peer bob = Peer.builder().system(system).listen(TCP, QUIC).startBlocking()) {
      bob.acceptDatagrams(flow -> {}, "/echo");
      connectOverTcp(alice, bob);

      // On a busy machine, the first flow stops waiting before the handshake has ended.
      Wait.until(
          "a flow uses QUIC",
          () -> {
            try (PeerDatagrams flow = Wait.value(alice.openDatagrams(bob.id(), "/echo"))) {
              return flow.largest() < 1_500;
            }
          });
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void theFirstFlowUsesQuicIfItWaitsLongEnoughAndLaterOnesAnyway(boolean isPatient) {
    try (Peer alice = Peer.builder().system(system).listen().startBlocking();
        Peer bob = Peer.builder().system(system).listen(TCP, QUIC).startBlocking()) {
      bob.acceptDatagrams(flow -> {}, "/echo");
      connectOverTcp(alice, bob);
      PeerHandle handle = alice.runtime().handle();
      Wait.until(
          "bob is identified",
          () -> handle.swarm().peer(bob.id()).filter(PeerState::identified).isPresent());
      var paths = new DatagramPaths(handle, isPatient ? Wait.TIMEOUT.toMillis() : 0);

      assertThat(opensOnQuic(paths, bob.id()) || !isPatient).isTrue();
      Wait.until("QUIC is connected", () -> handle.swarm().connections(bob.id()).size() == 2);
      assertThat(opensOnQuic(paths, bob.id())).isTrue();
    }
  }

  @Test
  void aFlowStaysOnTcpIfQuicIsBlockedOrForbiddenOrThePeerIsForeign() throws IOException {
    var onlyTcp =
        new DialPolicy() {
          @Override
          public List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
            return DialPolicy.super.rank(candidates).stream()
                .filter(step -> step.address().has(Protocol.TCP))
                .toList();
          }
        };
    assertThat(largestAfterTcp(Peer.builder().dialPolicy(onlyTcp), Peer.builder()))
        .isEqualTo(64 << 10);
    assertThat(
            largestAfterTcp(
                Peer.builder(),
                Peer.builder().config("identify.agent-version = \"go-libp2p/0.36\"")))
        .isEqualTo(64 << 10);

    try (var silent = new DatagramSocket(0, InetAddress.getLoopbackAddress());
        Peer alice = peer(TCP);
        Peer bob = peer(TCP)) {
      bob.acceptDatagrams(flow -> {}, "/echo");
      Wait.value(alice.connect(bob.addresses().getFirst()));
      var quic = Multiaddr.of("/ip4/127.0.0.1/udp/" + silent.getLocalPort() + "/quic-v1");
      alice
          .runtime()
          .handle()
          .peerstore()
          .update(
              (store, nowMs) ->
                  store.add(bob.id(), List.of(quic), Provenance.PEER_EXCHANGE, nowMs));

      assertThat(Wait.value(alice.openDatagrams(bob.id(), "/echo")).largest()).isEqualTo(64 << 10);
    }
  }

  private static boolean addsUp(PeerDatagrams.Counts counts, int read) {
    return counts.received() == read + counts.unread();
  }

  private static Throwable failure(CompletionStage<?> stage) {
    return Wait.value(stage.handle((value, failure) -> ApiFutures.cause(failure)));
  }

  private static ByteString numbered(int number) {
    return ByteString.fromInts(number >> 24, number >> 16, number >> 8, number)
        .concat(ByteString.fromArray(new byte[1_000]));
  }

  private static int numberOf(ByteString datagram) {
    return datagram.iterator().getInt(java.nio.ByteOrder.BIG_ENDIAN);
  }

  private static ByteString twice(ByteString datagram) {
    return datagram.concat(datagram);
  }

  private static Peer peer(String listen) {
    return Peer.builder().system(system).listen(listen).startBlocking();
  }
}
