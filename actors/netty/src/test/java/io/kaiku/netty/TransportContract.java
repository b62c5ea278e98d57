package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.testing.AdmissionGate;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.HostPair;
import io.kaiku.netty.testing.TransportHost;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The behaviour of every transport and its connections. */
public interface TransportContract {
  /** Returns the expected security protocol. */
  default String security() {
    return "/noise";
  }

  /** Returns the factory of the transports under test. */
  Function<Identity, Transport> transports();

  /** Creates a transport for a peer with a network name. */
  Transport transport(Identity identity, String network);

  /** Returns a listen address with an ephemeral port. */
  Multiaddr anyAddress();

  /** Returns the bytes that all connections currently buffer. */
  long bufferedBytes();

  @AfterEach
  default void allMemoryIsReleased() {
    Wait.until("nothing is buffered", () -> bufferedBytes() == 0);
  }

  /** Returns an address that this transport does not support. */
  default Multiaddr unsupportedAddress() {
    return Multiaddr.of("/ip4/127.0.0.1/udp/1/quic-v1");
  }

  /** Returns the expected muxer. */
  default String muxer() {
    return "/yamux/1.0.0";
  }

  private HostPair pair() {
    return HostPair.of(transports(), anyAddress());
  }

  @Test
  default void bothSidesAreAuthenticated() {
    try (HostPair pair = pair()) {
      Connection local = pair.connection();
      Connection remote = pair.listener().nextInbound();
      assertThat(local.remotePeer()).isEqualTo(pair.listener().peerId());
      assertThat(remote.remotePeer()).isEqualTo(pair.dialer().peerId());
      assertThat(remote.facts().remoteKey()).isEqualTo(pair.dialer().identity().publicKey());
      assertThat(remote.remoteAddress()).isEqualTo(local.facts().localAddress());
      assertThat(remote.facts().localAddress()).isEqualTo(local.remoteAddress());
      assertThat(local.direction()).isEqualTo(Direction.OUTBOUND);
      assertThat(remote.direction()).isEqualTo(Direction.INBOUND);
      assertThat(remote.facts().security()).isEqualTo(security());
      assertThat(remote.facts().muxer()).isEqualTo(muxer());
      assertThat(remote.id()).isNotEqualTo(local.id());
    }
  }

  @Test
  default void pingMeasuresTheRoundTripTime() {
    try (HostPair pair = pair()) {
      assertThat(Wait.value(pair.connection().ping())).isPositive();
      assertThat(pair.connection().stats().rttNanos()).isPositive();
    }
  }

  @Test
  default void bothSidesOpenSubstreams() {
    try (HostPair pair = pair()) {
      Connection remote = pair.listener().nextInbound();
      Substream substream = Wait.value(remote.open(List.of(TransportHost.ECHO)));
      HashingSubscriber reader = HashingSubscriber.all(substream.inbound());
      ChunkPublisher.of("back").subscribe(substream.outbound());
      Wait.value(reader.hash());
      assertThat(reader.text()).isEqualTo("back");
    }
  }

  @Test
  default void unexpectedPeerFailsTheDial() {
    CountingGate gate = new CountingGate();
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports());
        TransportHost other = new TransportHost(3, transports())) {
      Listener at = listener.listen(anyAddress(), gate, connection -> {});
      Throwable failure = Wait.failure(dial(dialer, at, Optional.of(other.peerId())).connection());
      assertThat(failure)
          .isInstanceOfSatisfying(
              TransportException.PeerIdMismatch.class,
              e -> {
                assertThat(e.expected()).isEqualTo(other.peerId());
                assertThat(e.actual()).isEqualTo(listener.peerId());
              });
      Wait.until("the permit is released", gate::allReleased);
    }
  }

  @Test
  default void thePeerInTheAddressIsExpected() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anyAddress());
      Multiaddr wrong = at.addresses().getFirst().withPeerId(dialer.peerId());
      assertThat(Wait.failure(dialer.transport().dial(Dial.to(wrong)).connection()))
          .isInstanceOf(TransportException.PeerIdMismatch.class);
    }
  }

  @Test
  default void refusedAdmissionFailsTheHandshake() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at =
          listener.listen(anyAddress(), (remote, onEvicted) -> Optional.empty(), connection -> {});
      assertThat(Wait.failure(dial(dialer, at, Optional.empty()).connection()))
          .isInstanceOf(TransportException.HandshakeFailed.class)
          .hasMessageContaining("check the remote peer's log");
    }
  }

  @Test
  default void immediateCloseDeliversItsErrorCode() {
    CountingGate gate = new CountingGate();
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at =
          listener.listen(
              anyAddress(), gate, connection -> connection.close(ErrorCode.GATED, "not wanted"));
      Connection connection = Wait.value(dial(dialer, at, Optional.empty()).connection());
      assertThat(Wait.value(connection.closed()).code()).isEqualTo(ErrorCode.GATED);
      Wait.until("the permit is released", gate::allReleased);
    }
  }

  @Test
  default void throwingGateFailsOnlyOneConnection() {
    CountingGate gate = new CountingGate();
    AtomicInteger calls = new AtomicInteger();
    AdmissionGate throwing =
        (remote, onEvicted) -> {
          if (calls.getAndIncrement() == 0) {
            throw new IllegalStateException("a bug in a gate");
          }
          return gate.admit(remote, onEvicted);
        };
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at =
          listener.listen(
              anyAddress(), throwing, connection -> connection.accept(listener.handler()));
      assertThat(Wait.failure(dial(dialer, at, Optional.empty()).connection()))
          .isInstanceOf(TransportException.HandshakeFailed.class);
      Connection next = dialer.dial(at, listener.peerId());
      assertThat(Wait.value(next.ping())).isPositive();
    }
  }

  @Test
  default void throwingHandlerClosesItsConnection() {
    CountingGate gate = new CountingGate();
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at =
          listener.listen(
              anyAddress(),
              gate,
              connection -> {
                throw new IllegalStateException("a bug in a handler");
              });
      Connection connection = Wait.value(dial(dialer, at, Optional.empty()).connection());
      assertThat(Wait.value(connection.closed()).byRemote()).isTrue();
      Wait.until("the permit is released", gate::allReleased);
    }
  }

  /** Admission control may evict a connection at any point, even after its upgrade. */
  @Test
  default void evictionClosesTheConnection() {
    CountingGate gate = new CountingGate();
    AtomicReference<Runnable> last = new AtomicReference<>();
    AdmissionGate keeping =
        (remote, onEvicted) -> {
          last.set(onEvicted);
          return gate.admit(remote, onEvicted);
        };
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anyAddress(), keeping, connection -> {});
      Connection connection = Wait.value(dial(dialer, at, Optional.empty()).connection());
      last.get().run();
      assertThat(Wait.value(connection.closed()).byRemote()).isTrue();
      Wait.until("the permit is released", gate::allReleased);
    }
  }

  @Test
  default void networkNamesAreExchanged() {
    try (TransportHost listener =
            new TransportHost(1, identity -> transport(identity, "production"));
        TransportHost dialer = new TransportHost(2, identity -> transport(identity, "staging"));
        TransportHost nameless = new TransportHost(3, transports())) {
      Listener at = listener.listen(anyAddress());
      assertThat(dialer.dial(at, listener.peerId()).facts().remoteNetwork())
          .isEqualTo("production");
      assertThat(listener.nextInbound().facts().remoteNetwork()).isEqualTo("staging");
      nameless.dial(at, listener.peerId());
      assertThat(listener.nextInbound().facts().remoteNetwork()).isEmpty();
    }
  }

  @Test
  default void dialToAClosedPortIsRefused() {
    try (TransportHost dialer = new TransportHost(2, transports())) {
      Multiaddr closedAddress;
      try (TransportHost listener = new TransportHost(1, transports())) {
        closedAddress = listener.listen(anyAddress()).addresses().getFirst();
      }
      // io_uring releases a port shortly after the close completes, and resets connections until
      // then.
      Wait.until(
          "the dial is refused",
          () ->
              Wait.failure(dialer.transport().dial(Dial.to(closedAddress)).connection())
                  instanceof TransportException.Refused);
    }
  }

  @Test
  default void listenOnAnAddressInUseFails() {
    try (TransportHost first = new TransportHost(1, transports());
        TransportHost second = new TransportHost(2, transports())) {
      Multiaddr taken = first.listen(anyAddress()).addresses().getFirst();
      assertThat(
              Wait.failure(
                  second.transport().listen(taken, new CountingGate().toInbound(connection -> {}))))
          .isInstanceOf(TransportException.ListenFailed.class);
    }
  }

  @Test
  default void addressOfAnotherTransportIsUnsupported() {
    try (TransportHost host = new TransportHost(1, transports())) {
      assertThat(host.transport().dials(unsupportedAddress())).isFalse();
      assertThat(host.transport().listens(unsupportedAddress())).isFalse();
      assertThat(Wait.failure(host.transport().dial(Dial.to(unsupportedAddress())).connection()))
          .isInstanceOf(TransportException.Unsupported.class);
    }
  }

  @Test
  default void cancelledDialsReleaseTheirPermits() {
    cancelDialsTo(transports());
  }

  /** Cancels dials to a listener of these transports, and waits until it holds no permit. */
  default void cancelDialsTo(Function<Identity, Transport> listening) {
    CountingGate gate = new CountingGate();
    List<CompletableFuture<Boolean>> dials = new ArrayList<>();
    try (TransportHost listener = new TransportHost(1, listening);
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anyAddress(), gate, connection -> {});
      for (int i = 0; i < 50; i++) {
        PendingDial pending = dial(dialer, at, Optional.of(listener.peerId()));
        pending.cancel();
        pending.cancel();
        dials.add(
            pending
                .connection()
                .handle(
                    (connected, failure) -> {
                      if (connected != null) {
                        connected.close(ErrorCode.NO_ERROR, "connected before");
                      }
                      return connected != null || failure instanceof TransportException.Cancelled;
                    })
                .toCompletableFuture());
      }
      assertThat(dials).allMatch(Wait::value);
      Wait.value(dialer.transport().close());
      Wait.until("all permits are released", gate::allReleased);
    }
  }

  @Test
  default void anUnknownProtocolIsRefused() {
    try (HostPair pair = pair()) {
      assertThat(Wait.failure(pair.connection().open(List.of("/unknown/1", "/unknown/2"))))
          .isInstanceOf(TransportException.NegotiationFailed.class);
      Substream second =
          Wait.value(pair.connection().open(List.of("/unknown/1", TransportHost.ECHO)));
      assertThat(second.protocol()).isEqualTo(TransportHost.ECHO);
    }
  }

  @Test
  default void closeSendsItsErrorCode() {
    try (HostPair pair = pair()) {
      Connection remote = pair.listener().nextInbound();
      Substream substream = pair.open(TransportHost.KEEP);
      pair.connection().close(ErrorCode.SUPPLANTED, "another one is better");
      pair.connection().close(ErrorCode.SHUTDOWN, "the first reason wins");
      assertThat(Wait.value(remote.closed()).code()).isEqualTo(ErrorCode.SUPPLANTED);
      assertThat(Wait.value(remote.closed()).byRemote()).isTrue();
      assertThat(Wait.value(pair.connection().closed()).byRemote()).isFalse();
      assertThat(Wait.value(substream.closed()).code()).isEqualTo(ErrorCode.SUPPLANTED);
    }
  }

  @Test
  default void closeFlushesQueuedData() {
    try (HostPair pair = pair()) {
      Substream local = pair.open(TransportHost.KEEP);
      ChunkPublisher publisher = ChunkPublisher.random(9, 200_000, 10_000);
      publisher.subscribe(local.outbound());
      Wait.until("all data is queued", publisher::isDone);
      pair.connection().close(ErrorCode.SHUTDOWN, "done");
      HashingSubscriber reader = HashingSubscriber.all(pair.listener().nextKept().inbound());
      assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(9, 200_000, 10_000));
    }
  }

  @Test
  default void closedConnectionFailsOpensAndPings() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anyAddress(), new CountingGate(), ignored -> {});
      Connection connection = dialer.dial(at, listener.peerId());
      CompletionStage<Substream> pending = connection.open(List.of(TransportHost.ECHO));
      connection.close(ErrorCode.NO_ERROR, "");
      Wait.value(connection.closed());
      assertThat(Wait.failure(pending)).isInstanceOf(TransportException.ConnectionClosed.class);
      assertThat(Wait.failure(connection.open(List.of(TransportHost.ECHO))))
          .isInstanceOf(TransportException.ConnectionClosed.class);
      assertThat(Wait.failure(connection.ping()))
          .isInstanceOf(TransportException.ConnectionClosed.class);
    }
  }

  @Test
  default void inboundSubstreamsWaitForAHandler() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anyAddress(), new CountingGate(), connection -> {});
      Connection connection = dialer.dial(at, listener.peerId());
      CompletionStage<Substream> waiting = connection.open(List.of(TransportHost.ECHO));
      Connection remote = listener.nextInbound();
      Wait.value(connection.ping());
      assertThat(waiting.toCompletableFuture().isDone()).isFalse();
      remote.accept(listener.handler());
      assertThat(Wait.value(waiting).protocol()).isEqualTo(TransportHost.ECHO);
      assertThatThrownBy(() -> remote.accept(listener.handler()))
          .isInstanceOf(IllegalStateException.class);
    }
  }

  @Test
  default void aListenerThatClosesKeepsItsConnections() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anyAddress());
      Connection connection = dialer.dial(at, listener.peerId());
      listener.nextInbound();
      Multiaddr address = at.addresses().getFirst();
      Wait.value(at.close());
      assertThat(Wait.failure(dialer.transport().dial(Dial.to(address)).connection()))
          .isInstanceOf(TransportException.class)
          .isNotInstanceOf(TransportException.DialTimeout.class);
      assertThat(Wait.value(connection.ping())).isPositive();
    }
  }

  @Test
  default void closingTheTransportClosesEverything() {
    try (HostPair pair = pair()) {
      Connection remote = pair.listener().nextInbound();
      Wait.value(pair.dialer().transport().close());
      assertThat(Wait.value(pair.connection().closed()).code()).isEqualTo(ErrorCode.SHUTDOWN);
      assertThat(Wait.value(remote.closed()).code()).isEqualTo(ErrorCode.SHUTDOWN);
      Transport closed = pair.dialer().transport();
      assertThat(Wait.failure(closed.dial(Dial.to(remote.facts().localAddress())).connection()))
          .isInstanceOf(TransportException.TransportClosed.class);
      assertThat(
              Wait.failure(
                  closed.listen(anyAddress(), new CountingGate().toInbound(connection -> {}))))
          .isInstanceOf(TransportException.TransportClosed.class);
    }
  }

  private static PendingDial dial(TransportHost dialer, Listener at, Optional<PeerId> expected) {
    Dial dial = Dial.to(at.addresses().getFirst());
    return dialer.transport().dial(expected.map(dial::expecting).orElse(dial));
  }
}
