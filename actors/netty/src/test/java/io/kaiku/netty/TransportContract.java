package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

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
import io.kaiku.netty.testing.Wait;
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

/** What every transport and its connections do, whatever they stand on. */
interface TransportContract {
  /** What its connections are secured with. */
  default String security() {
    return "/noise";
  }

  /** Makes transports under test. */
  Function<Identity, Transport> transports();

  /** The transport of a peer of a network. */
  Transport transport(Identity identity, String network);

  /** An address with a free port. */
  Multiaddr anywhere();

  /** Bytes that all connections together hold now. */
  long held();

  /** Whatever a test did, every budget is at zero in the end. */
  @AfterEach
  default void nothingIsHeldInTheEnd() {
    Wait.until("nothing is held", () -> held() == 0);
  }

  /** An address that this transport does not understand. */
  default Multiaddr foreign() {
    return Multiaddr.of("/ip4/127.0.0.1/udp/1/quic-v1");
  }

  /** What carries its substreams. */
  default String muxer() {
    return "/yamux/1.0.0";
  }

  private HostPair pair() {
    return HostPair.of(transports(), anywhere());
  }

  @Test
  default void bothSidesKnowOneAnother() {
    try (HostPair pair = pair()) {
      Connection here = pair.connection();
      Connection there = pair.listener().nextInbound();
      assertThat(here.remotePeer()).isEqualTo(pair.listener().peerId());
      assertThat(there.remotePeer()).isEqualTo(pair.dialer().peerId());
      assertThat(there.facts().remoteKey()).isEqualTo(pair.dialer().identity().publicKey());
      assertThat(there.remoteAddress()).isEqualTo(here.facts().localAddress());
      assertThat(there.facts().localAddress()).isEqualTo(here.remoteAddress());
      assertThat(here.direction()).isEqualTo(Direction.OUTBOUND);
      assertThat(there.direction()).isEqualTo(Direction.INBOUND);
      assertThat(there.facts().security()).isEqualTo(security());
      assertThat(there.facts().muxer()).isEqualTo(muxer());
      assertThat(there.id()).isNotEqualTo(here.id());
    }
  }

  @Test
  default void pingsMeasureTheWay() {
    try (HostPair pair = pair()) {
      assertThat(Wait.value(pair.connection().ping())).isPositive();
      assertThat(pair.connection().stats().rttNanos()).isPositive();
    }
  }

  @Test
  default void bothSidesOpenSubstreams() {
    try (HostPair pair = pair()) {
      Connection there = pair.listener().nextInbound();
      Substream substream = Wait.value(there.open(List.of(TransportHost.ECHO)));
      HashingSubscriber reading = HashingSubscriber.all(substream.inbound());
      ChunkPublisher.of("back").subscribe(substream.outbound());
      Wait.value(reading.end());
      assertThat(reading.text()).isEqualTo("back");
    }
  }

  @Test
  default void anotherPeerThanExpectedFailsTheDial() {
    CountingGate gate = new CountingGate();
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports());
        TransportHost other = new TransportHost(3, transports())) {
      Listener at = listener.listen(anywhere(), gate, connection -> {});
      Throwable failure = Wait.failure(dial(dialer, at, Optional.of(other.peerId())).connection());
      assertThat(failure)
          .isInstanceOfSatisfying(
              TransportException.PeerIdMismatch.class,
              e -> {
                assertThat(e.expected()).isEqualTo(other.peerId());
                assertThat(e.actual()).isEqualTo(listener.peerId());
              });
      Wait.until("the permit is back", gate::isEven);
    }
  }

  @Test
  default void thePeerInTheAddressIsExpected() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anywhere());
      Multiaddr wrong = at.addresses().getFirst().withPeerId(dialer.peerId());
      assertThat(Wait.failure(dialer.transport().dial(Dial.to(wrong)).connection()))
          .isInstanceOf(TransportException.PeerIdMismatch.class);
    }
  }

  @Test
  default void theGateRefusesWithoutAWord() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at =
          listener.listen(anywhere(), (remote, giveWay) -> Optional.empty(), connection -> {});
      assertThat(Wait.failure(dial(dialer, at, Optional.empty()).connection()))
          .isInstanceOf(TransportException.HandshakeFailed.class)
          .hasMessageContaining("its log says");
    }
  }

  @Test
  default void whoIsClosedAtOnceHearsTheReason() {
    CountingGate gate = new CountingGate();
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at =
          listener.listen(
              anywhere(), gate, connection -> connection.close(ErrorCode.GATED, "not wanted"));
      Connection connection = Wait.value(dial(dialer, at, Optional.empty()).connection());
      assertThat(Wait.value(connection.closed()).code()).isEqualTo(ErrorCode.GATED);
      Wait.until("the permit is back", gate::isEven);
    }
  }

  @Test
  default void aGateThatThrowsCostsOneConnection() {
    CountingGate gate = new CountingGate();
    AtomicInteger asked = new AtomicInteger();
    AdmissionGate throwing =
        (remote, giveWay) -> {
          if (asked.getAndIncrement() == 0) {
            throw new IllegalStateException("a bug in a gate");
          }
          return gate.admit(remote, giveWay);
        };
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at =
          listener.listen(
              anywhere(), throwing, connection -> connection.accept(listener.answering()));
      assertThat(Wait.failure(dial(dialer, at, Optional.empty()).connection()))
          .isInstanceOf(TransportException.HandshakeFailed.class);
      Connection next = dialer.dial(at, listener.peerId());
      assertThat(Wait.value(next.ping())).isPositive();
    }
  }

  @Test
  default void aHandlerThatThrowsCostsOneConnection() {
    CountingGate gate = new CountingGate();
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at =
          listener.listen(
              anywhere(),
              gate,
              connection -> {
                throw new IllegalStateException("a bug in a handler");
              });
      Connection connection = Wait.value(dial(dialer, at, Optional.empty()).connection());
      assertThat(Wait.value(connection.closed()).byRemote()).isTrue();
      Wait.until("the permit is back", gate::isEven);
    }
  }

  /** A gate may take the place of a connection back, whatever has become of it. */
  @Test
  default void aConnectionGivesWay() {
    CountingGate gate = new CountingGate();
    AtomicReference<Runnable> last = new AtomicReference<>();
    AdmissionGate keeping =
        (remote, giveWay) -> {
          last.set(giveWay);
          return gate.admit(remote, giveWay);
        };
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anywhere(), keeping, connection -> {});
      Connection connection = Wait.value(dial(dialer, at, Optional.empty()).connection());
      last.get().run();
      assertThat(Wait.value(connection.closed()).byRemote()).isTrue();
      Wait.until("the permit is back", gate::isEven);
    }
  }

  @Test
  default void eachSideHearsTheNetworkOfTheOther() {
    try (TransportHost listener =
            new TransportHost(1, identity -> transport(identity, "production"));
        TransportHost dialer = new TransportHost(2, identity -> transport(identity, "staging"));
        TransportHost nameless = new TransportHost(3, transports())) {
      Listener at = listener.listen(anywhere());
      assertThat(dialer.dial(at, listener.peerId()).facts().remoteNetwork())
          .isEqualTo("production");
      assertThat(listener.nextInbound().facts().remoteNetwork()).isEqualTo("staging");
      nameless.dial(at, listener.peerId());
      assertThat(listener.nextInbound().facts().remoteNetwork()).isEmpty();
    }
  }

  @Test
  default void nobodyListens() {
    try (TransportHost dialer = new TransportHost(2, transports())) {
      Multiaddr gone;
      try (TransportHost listener = new TransportHost(1, transports())) {
        gone = listener.listen(anywhere()).addresses().getFirst();
      }
      // io_uring lets go of a port a moment after its close is done: until then it resets.
      Wait.until(
          "it is refused",
          () ->
              Wait.failure(dialer.transport().dial(Dial.to(gone)).connection())
                  instanceof TransportException.Refused);
    }
  }

  @Test
  default void anAddressIsBoundOnce() {
    try (TransportHost first = new TransportHost(1, transports());
        TransportHost second = new TransportHost(2, transports())) {
      Multiaddr taken = first.listen(anywhere()).addresses().getFirst();
      assertThat(
              Wait.failure(
                  second.transport().listen(taken, new CountingGate().then(connection -> {}))))
          .isInstanceOf(TransportException.ListenFailed.class);
    }
  }

  @Test
  default void aForeignAddressIsUnsupported() {
    try (TransportHost host = new TransportHost(1, transports())) {
      assertThat(host.transport().dials(foreign())).isFalse();
      assertThat(host.transport().listens(foreign())).isFalse();
      assertThat(Wait.failure(host.transport().dial(Dial.to(foreign())).connection()))
          .isInstanceOf(TransportException.Unsupported.class);
    }
  }

  @Test
  default void aCancelledDialLeavesNothing() {
    CountingGate gate = new CountingGate();
    List<CompletableFuture<Boolean>> dials = new ArrayList<>();
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anywhere(), gate, connection -> {});
      for (int i = 0; i < 50; i++) {
        PendingDial pending = dial(dialer, at, Optional.of(listener.peerId()));
        pending.cancel();
        pending.cancel();
        dials.add(
            pending
                .connection()
                .handle(
                    (quicker, failure) -> {
                      if (quicker != null) {
                        quicker.close(ErrorCode.NO_ERROR, "connected before");
                      }
                      return quicker != null || failure instanceof TransportException.Cancelled;
                    })
                .toCompletableFuture());
      }
      assertThat(dials).allMatch(Wait::value);
      Wait.value(dialer.transport().close());
      Wait.until("all permits are back", gate::isEven);
    }
  }

  @Test
  default void anUnknownProtocolIsRefused() {
    try (HostPair pair = pair()) {
      assertThat(Wait.failure(pair.connection().open(List.of("/nobody/1", "/speaks/2"))))
          .isInstanceOf(TransportException.NegotiationFailed.class);
      Substream second =
          Wait.value(pair.connection().open(List.of("/nobody/1", TransportHost.ECHO)));
      assertThat(second.protocol()).isEqualTo(TransportHost.ECHO);
    }
  }

  @Test
  default void closingTellsTheOtherSideWhy() {
    try (HostPair pair = pair()) {
      Connection there = pair.listener().nextInbound();
      Substream substream = pair.open(TransportHost.KEEP);
      pair.connection().close(ErrorCode.SUPPLANTED, "another one is better");
      pair.connection().close(ErrorCode.SHUTDOWN, "the first reason stands");
      assertThat(Wait.value(there.closed()).code()).isEqualTo(ErrorCode.SUPPLANTED);
      assertThat(Wait.value(there.closed()).byRemote()).isTrue();
      assertThat(Wait.value(pair.connection().closed()).byRemote()).isFalse();
      assertThat(Wait.value(substream.closed()).code()).isEqualTo(ErrorCode.SUPPLANTED);
    }
  }

  @Test
  default void closingFlushesWhatWasHandedOver() {
    try (HostPair pair = pair()) {
      Substream here = pair.open(TransportHost.KEEP);
      ChunkPublisher feed = ChunkPublisher.random(9, 200_000, 10_000);
      feed.subscribe(here.outbound());
      Wait.until("all is handed over", feed::isOver);
      pair.connection().close(ErrorCode.SHUTDOWN, "done");
      HashingSubscriber reading = HashingSubscriber.all(pair.listener().nextKept().inbound());
      assertThat(Wait.value(reading.end())).isEqualTo(ChunkPublisher.hashOf(9, 200_000, 10_000));
    }
  }

  @Test
  default void aClosedConnectionOpensNothing() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anywhere(), new CountingGate(), unanswered -> {});
      Connection connection = dialer.dial(at, listener.peerId());
      CompletionStage<Substream> under = connection.open(List.of(TransportHost.ECHO));
      connection.close(ErrorCode.NO_ERROR, "");
      Wait.value(connection.closed());
      assertThat(Wait.failure(under)).isInstanceOf(TransportException.ConnectionClosed.class);
      assertThat(Wait.failure(connection.open(List.of(TransportHost.ECHO))))
          .isInstanceOf(TransportException.ConnectionClosed.class);
      assertThat(Wait.failure(connection.ping()))
          .isInstanceOf(TransportException.ConnectionClosed.class);
    }
  }

  @Test
  default void substreamsWaitForWhoAcceptsThem() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anywhere(), new CountingGate(), connection -> {});
      Connection connection = dialer.dial(at, listener.peerId());
      CompletionStage<Substream> waiting = connection.open(List.of(TransportHost.ECHO));
      Connection there = listener.nextInbound();
      Wait.value(connection.ping());
      assertThat(waiting.toCompletableFuture().isDone()).isFalse();
      there.accept(listener.answering());
      assertThat(Wait.value(waiting).protocol()).isEqualTo(TransportHost.ECHO);
      assertThatThrownBy(() -> there.accept(listener.answering()))
          .isInstanceOf(IllegalStateException.class);
    }
  }

  @Test
  default void aListenerThatClosesKeepsItsConnections() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anywhere());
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
      Connection there = pair.listener().nextInbound();
      Wait.value(pair.dialer().transport().close());
      assertThat(Wait.value(pair.connection().closed()).code()).isEqualTo(ErrorCode.SHUTDOWN);
      assertThat(Wait.value(there.closed()).code()).isEqualTo(ErrorCode.SHUTDOWN);
      Transport closed = pair.dialer().transport();
      assertThat(Wait.failure(closed.dial(Dial.to(there.facts().localAddress())).connection()))
          .isInstanceOf(TransportException.TransportClosed.class);
      assertThat(Wait.failure(closed.listen(anywhere(), new CountingGate().then(connection -> {}))))
          .isInstanceOf(TransportException.TransportClosed.class);
    }
  }

  private static PendingDial dial(TransportHost dialer, Listener at, Optional<PeerId> expected) {
    Dial dial = Dial.to(at.addresses().getFirst());
    return dialer.transport().dial(expected.map(dial::expecting).orElse(dial));
  }
}
