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
  void oldestHandshakeIsEvictedAtTheLimit() {
    AtomicInteger evicted = new AtomicInteger();
    Permit first = swarm.admission.admit(FROM, evicted::incrementAndGet).orElseThrow();
    first.release();
    first.release();
    for (int i = 0; i < 5; i++) {
      assertThat(swarm.admission.admit(FROM, evicted::incrementAndGet)).isPresent();
    }
    assertThat(evicted).hasValue(2);
    assertThat(swarm.tools.count("gate.gave_way")).isEqualTo(2);
  }

  /** A connection may be evicted just as its handshake completes; its socket is then closed. */
  @Test
  void evictedConnectionHoldsNoResources() {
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
    List<Substream> accepted = new ArrayList<>();
    swarm.state.swarmFor("user").handle(List.of("/echo"), accepted::add);
    StubConnection connection = swarm.connect(ALICE);

    PipedSubstream first = connection.inbound("/echo");
    connection.inbound("/echo");
    PipedSubstream third = connection.inbound("/echo");

    assertThat(accepted).hasSize(2);
    assertThat(third.ended().code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    first.reset(ErrorCode.NO_ERROR);
    assertThat(connection.inbound("/echo").ended()).isNull();
  }

  @Test
  void outboundSubstreamsOfOneProtocolAreBoundedPerPeer() throws InterruptedException {
    StubConnection connection = swarm.connect(ALICE);

    PipedSubstream first = PipedSubstream.pair("/echo", connection, connection).ours();
    assertThat(open(connection, first)).isCompletedWithValue(first);
    PipedSubstream second = PipedSubstream.pair("/echo", connection, connection).ours();
    assertThat(open(connection, second))
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .withCauseInstanceOf(SwarmException.NotAllowed.class)
        .withMessageContaining("kaiku.swarm.limits.protocol-peer.streams.outbound");
    assertThat(second.ended().code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);

    first.reset(ErrorCode.NO_ERROR);
    PipedSubstream third = PipedSubstream.pair("/echo", connection, connection).ours();
    assertThat(open(connection, third)).isCompletedWithValue(third);
  }

  private CompletableFuture<Substream> open(StubConnection connection, Substream answer)
      throws InterruptedException {
    var opened = swarm.state.swarmFor("user").openConnected(ALICE.peerId(), List.of("/echo"));
    connection.nextOpen().result().complete(answer);
    return opened.toCompletableFuture();
  }

  @Test
  void unsupportedProtocolsAreCounted() {
    swarm.state.swarmFor("user").handle(List.of("/echo"), substream -> {});
    StubConnection connection = swarm.connect(ALICE);

    assertThat(connection.handler().supports("/echo")).isTrue();
    assertThat(connection.handler().supports("/nope")).isFalse();
    assertThat(swarm.tools.count("substream.unknown_protocol")).isEqualTo(1);
  }

  @Test
  void deniedPeerIsDisconnectedAndRejected() {
    StubConnection connection = swarm.connect(ALICE);

    swarm.state.swarmFor("user").gate(gater -> gater.deny(ALICE.peerId()));

    assertThat(connection.ended().code()).isEqualTo(ErrorCode.GATED);
    assertThat(swarm.connect(ALICE).ended().code()).isEqualTo(ErrorCode.GATED);
    assertThatThrownBy(() -> swarm.admission.checkAllowed(FROM, Optional.of(ALICE.peerId())))
        .isInstanceOf(RefusedException.class);
  }

  @Test
  void connectionWithOurOwnIdentityIsRejectedAndCounted() {
    assertThat(swarm.connect(swarm.self).ended().code()).isEqualTo(ErrorCode.GATED);
    assertThat(swarm.tools.count("connection.refused.kaiku.node.self")).isEqualTo(1);
    assertThat(swarm.connections.peers()).isEmpty();
  }

  @Test
  void rejectsAllConnectionsAfterClose() {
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
