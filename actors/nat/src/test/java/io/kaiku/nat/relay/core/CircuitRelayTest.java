package io.kaiku.nat.relay.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.nat.StateMachineDriver;
import io.kaiku.nat.relay.core.RelayMessage.HopConnect;
import io.kaiku.nat.relay.core.RelayMessage.Refused;
import io.kaiku.nat.relay.core.RelayMessage.Reserve;
import io.kaiku.nat.relay.core.RelayMessage.Reserved;
import io.kaiku.nat.relay.core.RelayMessage.Status;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests the admission of reservations and circuits. */
class CircuitRelayTest {
  private static final CircuitLimit LIMIT = new CircuitLimit(120, 131_072);
  private static final List<PeerId> PEERS =
      Stream.generate(StateMachineDriver::newPeer).limit(200).toList();
  private static final int TRUSTED = 198;
  private static final PeerId SELF = PEERS.get(199);

  private boolean isDraining;
  private final StateMachineDriver<Void, RelayMessage, Void, Void> relay =
      new StateMachineDriver<>(
          new CircuitRelay(
              SELF,
              new CircuitRelay.Resources(128, 8, 128, 16, 3_600, LIMIT, Set.of(PEERS.get(TRUSTED))),
              () -> isDraining));
  private long requestId;

  /** The id of the Splice request of the newest circuit. */
  private long spliceId;

  @Test
  void reservationsAreLimitedPerIpAddress() {
    IntStream.range(0, 100)
        .forEach(i -> relay.peerUp(PEERS.get(i), "/ip4/192.0.2.1/tcp/" + (1_000 + i)));

    Set<Integer> granted = new TreeSet<>();
    for (int round = 0; round < 100; round++) {
      for (int i = 0; i < 100; i++) {
        if (request(i, new Reserve()) instanceof Reserved) {
          granted.add(i);
        }
      }
    }

    assertThat(granted).as("the first peers can renew, and the rest are refused").hasSize(8);
  }

  @Test
  void reservationsAreLimitedInTotal() {
    IntStream.range(0, 198).forEach(this::connect);

    assertThat(IntStream.range(0, 198).filter(i -> request(i, new Reserve()) instanceof Reserved))
        .hasSize(128);

    disconnect(0);
    assertThat(request(197, new Reserve())).isInstanceOf(Reserved.class);
    assertThat(request(196, new Reserve())).isEqualTo(new Refused(Status.RESERVATION_REFUSED));
    relay.advance(3_600_000);
    assertThat(request(196, new Reserve()))
        .as("the other reservations have expired")
        .isInstanceOf(Reserved.class);
  }

  @Test
  void circuitsAreLimitedPerPeer() {
    connect(0);
    connect(1);
    request(0, new Reserve());

    for (int i = 0; i < 16; i++) {
      assertThat(openCircuit(1, 0)).isEqualTo(LIMIT);
    }
    assertThat(request(1, new HopConnect(PEERS.get(0))))
        .isEqualTo(new Refused(Status.RESOURCE_LIMIT_EXCEEDED));

    relay.handle(new In.Answered<>(spliceId, new RelayMessage.CircuitClosed()));
    assertThat(openCircuit(1, 0)).as("after a circuit has closed").isEqualTo(LIMIT);
    assertThat(request(1, new HopConnect(PEERS.get(0)))).isInstanceOf(Refused.class);
    relay.handle(new In.Failed<>(spliceId, new Reason(ErrorCode.NO_ERROR, "the source has left")));
    assertThat(openCircuit(1, 0)).as("after a splice has failed").isEqualTo(LIMIT);
  }

  @Test
  void aCircuitNeedsAnotherPeerWithAReservation() {
    connect(0);
    connect(1);

    assertThat(request(1, new HopConnect(PEERS.get(0))))
        .isEqualTo(new Refused(Status.NO_RESERVATION));
    assertThat(request(1, new HopConnect(SELF))).isEqualTo(new Refused(Status.PERMISSION_DENIED));
    request(1, new Reserve());
    assertThat(request(1, new HopConnect(PEERS.get(1))))
        .isEqualTo(new Refused(Status.PERMISSION_DENIED));
    assertThat(request(1, new RelayMessage.StopConnect(SELF, LIMIT)))
        .isEqualTo(new Refused(Status.UNEXPECTED_MESSAGE));
    request(0, new Reserve());
    disconnect(0);
    assertThat(request(1, new HopConnect(PEERS.get(0))))
        .as("a reservation ends with the connection")
        .isEqualTo(new Refused(Status.NO_RESERVATION));
  }

  @Test
  void aFailedStopRequestIsReportedToTheSource() {
    connect(0);
    connect(1);
    request(0, new Reserve());

    var stop = (Out.Ask<?, ?, ?>) send(1, new HopConnect(PEERS.get(0)));

    assertThat(
            relay.handle(
                new In.Failed<>(stop.exchange(), new Reason(ErrorCode.NO_ERROR, "timeout"))))
        .containsExactly(new Out.Reply<>(requestId, new Refused(Status.CONNECTION_FAILED)));
  }

  @Test
  void theCircuitOfATrustedPeerIsUnlimited() {
    connect(0);
    connect(TRUSTED);
    request(0, new Reserve());

    assertThat(openCircuit(TRUSTED, 0)).isEqualTo(CircuitLimit.NONE);
  }

  @Test
  void aDrainingRelayGrantsNoReservationButHonoursExistingOnes() {
    connect(0);
    connect(1);
    request(0, new Reserve());
    isDraining = true;

    assertThat(request(0, new Reserve())).isEqualTo(new Refused(Status.RESERVATION_REFUSED));
    assertThat(request(1, new Reserve())).isEqualTo(new Refused(Status.RESERVATION_REFUSED));
    assertThat(openCircuit(1, 0)).isEqualTo(LIMIT);
  }

  /** Connects a peer from its own IP address. */
  private void connect(int peer) {
    relay.peerUp(PEERS.get(peer), "/ip4/192.0.2." + peer + "/tcp/1");
  }

  private void disconnect(int peer) {
    relay.handle(new In.PeerDown<>(PEERS.get(peer)));
  }

  /** Sends a request and returns the first effect. */
  private Out<RelayMessage, Void, Void> send(int from, RelayMessage request) {
    return relay.handle(new In.Asked<>(PEERS.get(from), ++requestId, request)).getFirst();
  }

  /** Sends a request and returns the immediate response. */
  private RelayMessage request(int from, RelayMessage request) {
    return ((Out.Reply<RelayMessage, Void, Void>) send(from, request)).answer();
  }

  /** Opens a circuit that the destination accepts, and returns its limit. */
  private CircuitLimit openCircuit(int source, int destination) {
    var stop = (Out.Ask<?, ?, ?>) send(source, new HopConnect(PEERS.get(destination)));
    assertThat(stop.to()).isEqualTo(PEERS.get(destination));
    var accepted = new RelayMessage.Connected(CircuitLimit.NONE, 7);
    var next =
        (Out.Ask<?, ?, ?>) relay.handle(new In.Answered<>(stop.exchange(), accepted)).getFirst();
    spliceId = next.exchange();
    var splice = (RelayMessage.Splice) next.question();
    assertThat(splice.requestId()).isEqualTo(requestId);
    assertThat(splice.streamId()).isEqualTo(7);
    return splice.limit();
  }
}
