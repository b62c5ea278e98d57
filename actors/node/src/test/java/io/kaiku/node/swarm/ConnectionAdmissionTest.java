package io.kaiku.node.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Inbound.Permit;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PipedSubstream;
import io.kaiku.node.testing.StubConnection;
import io.kaiku.node.testing.TestSwarm;
import io.kaiku.swarm.limits.RefusedException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ConnectionAdmissionTest {

  private static final Identity ALICE = Keys.of(1);
  private static final Multiaddr FROM = Multiaddr.of("/ip4/192.0.2.1/tcp/4001");

  private final TestSwarm swarm =
      new TestSwarm(
          "kaiku.swarm.limits { transient.connections.inbound = 3, peer.connections.total = 2,"
              + " protocol-peer.streams { inbound = 2, outbound = 1 } }");

  @Test
  void halfOpenConnectionsAreBoundedAndTheOldestGivesWay() {
    AtomicInteger gone = new AtomicInteger();
    Permit first = swarm.admission.admit(FROM, gone::incrementAndGet).orElseThrow();
    first.release();
    first.release();
    for (int i = 0; i < 5; i++) {
      assertThat(swarm.admission.admit(FROM, gone::incrementAndGet)).isPresent();
    }
    assertThat(gone).hasValue(2);
    assertThat(swarm.tools.count("gate.gave_way")).isEqualTo(2);
  }

  /** It may give way in the moment in which its handshake ends; its socket is closed then. */
  @Test
  void whatHasGivenWayHoldsNothing() {
    Permit early = swarm.admission.admit(FROM, () -> {}).orElseThrow();
    for (int i = 0; i < 3; i++) {
      swarm.admission.admit(FROM, () -> {});
    }
    StubConnection late = StubConnection.from(ALICE);
    swarm.admission.connected(late, early);
    swarm.state.swarmFor("user").handle(List.of("/echo"), substream -> {});

    assertThat(late.inbound("/echo").ended()).isNull();
    late.close(ErrorCode.NO_ERROR, "");
    assertThat(swarm.connections.peers()).isEmpty();
  }

  @Test
  void aConnectionIsNoLongerHalfOpenOnceItsPeerIsKnown() {
    for (int i = 1; i < 8; i++) {
      assertThat(swarm.connect(Keys.of(i)).ended()).isNull();
    }
    assertThat(swarm.connections.peers()).hasSize(7);
  }

  @Test
  void connectionsOfOnePeerAreBounded() {
    StubConnection first = swarm.connect(ALICE);
    swarm.connect(ALICE);
    StubConnection third = swarm.connect(ALICE);
    assertThat(third.ended().code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    assertThat(swarm.connections.peer(ALICE.peerId()).orElseThrow().connections()).hasSize(2);

    first.close(ErrorCode.NO_ERROR, "");

    assertThat(swarm.connect(ALICE).ended()).isNull();
  }

  @Test
  void inboundSubstreamsOfOneProtocolAreBoundedPerPeer() {
    List<Substream> taken = new ArrayList<>();
    swarm.state.swarmFor("user").handle(List.of("/echo"), taken::add);
    StubConnection way = swarm.connect(ALICE);

    PipedSubstream first = way.inbound("/echo");
    way.inbound("/echo");
    PipedSubstream third = way.inbound("/echo");

    assertThat(taken).hasSize(2);
    assertThat(third.ended().code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    first.reset(ErrorCode.NO_ERROR);
    assertThat(way.inbound("/echo").ended()).isNull();
  }

  @Test
  void outboundSubstreamsOfOneProtocolAreBoundedPerPeer() throws InterruptedException {
    StubConnection way = swarm.connect(ALICE);

    PipedSubstream first = PipedSubstream.pair("/echo", way, way).ours();
    assertThat(open(way, first)).isCompletedWithValue(first);
    PipedSubstream second = PipedSubstream.pair("/echo", way, way).ours();
    assertThat(open(way, second))
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .withCauseInstanceOf(SwarmException.NotAllowed.class)
        .withMessageContaining("kaiku.swarm.limits.protocol-peer.streams.outbound");
    assertThat(second.ended().code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);

    first.reset(ErrorCode.NO_ERROR);
    PipedSubstream third = PipedSubstream.pair("/echo", way, way).ours();
    assertThat(open(way, third)).isCompletedWithValue(third);
  }

  private CompletableFuture<Substream> open(StubConnection way, Substream answer)
      throws InterruptedException {
    var opened = swarm.state.swarmFor("user").openConnected(ALICE.peerId(), List.of("/echo"));
    way.nextOpening().answer().complete(answer);
    return opened.toCompletableFuture();
  }

  @Test
  void onlyKnownProtocolsAreSupportedAndTheOthersCounted() {
    swarm.state.swarmFor("user").handle(List.of("/echo"), substream -> {});
    StubConnection way = swarm.connect(ALICE);

    assertThat(way.handler().supports("/echo")).isTrue();
    assertThat(way.handler().supports("/nope")).isFalse();
    assertThat(swarm.tools.count("substream.unknown_protocol")).isEqualTo(1);
  }

  @Test
  void whoIsDeniedIsDisconnectedAndStaysOut() {
    StubConnection way = swarm.connect(ALICE);

    swarm.state.swarmFor("user").gate(gater -> gater.deny(ALICE.peerId()));

    assertThat(way.ended().code()).isEqualTo(ErrorCode.GATED);
    assertThat(swarm.connect(ALICE).ended().code()).isEqualTo(ErrorCode.GATED);
    assertThatThrownBy(() -> swarm.admission.checkAllowed(FROM, Optional.of(ALICE.peerId())))
        .isInstanceOf(RefusedException.class);
  }

  @Test
  void whoeverHasOurOwnIdentityIsRefusedAndCounted() {
    assertThat(swarm.connect(swarm.self).ended().code()).isEqualTo(ErrorCode.GATED);
    assertThat(swarm.tools.count("connection.refused.kaiku.node.self")).isEqualTo(1);
    assertThat(swarm.connections.peers()).isEmpty();
  }

  @Test
  void nothingComesInAfterItIsClosed() {
    swarm.admission.close();

    assertThat(swarm.admission.admit(FROM, () -> {})).isEmpty();
    assertThatThrownBy(() -> swarm.admission.checkAllowed(FROM, Optional.empty()))
        .isInstanceOf(RefusedException.class);
  }

  @Test
  void tenThousandConnectionsLeaveNothingBehind() {
    for (int i = 0; i < 10_000; i++) {
      swarm.connect(ALICE).close(ErrorCode.NO_ERROR, "");
      swarm.tools.advanceMs(10_000);
    }

    assertThat(swarm.connections.all()).isEmpty();
    assertThat(swarm.connections.peers()).isEmpty();
  }
}
