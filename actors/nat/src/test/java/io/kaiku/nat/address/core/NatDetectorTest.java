package io.kaiku.nat.address.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.net.Dial;
import io.kaiku.nat.StateMachineDriver;
import io.kaiku.nat.address.core.NatDetector.ExternalAddresses;
import io.kaiku.nat.address.core.NatDetector.Probe;
import io.kaiku.reach.Port;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.Nat.Filtering;
import io.kaiku.reach.nat.Nat.Mapping;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the detector behind simulated NATs, with probes that complete at once. */
class NatDetectorTest {
  private static final Multiaddr LISTENER = Multiaddr.of("/ip4/192.168.1.2/tcp/4001");
  private static final Multiaddr EXTERNAL = Multiaddr.of("/ip4/5.5.5.5/tcp/4001");
  private static final Multiaddr OBSERVER = Multiaddr.of("/ip4/9.9.9.9/tcp/4001");

  private final StateMachineDriver<NatDetector.Command, Void, NatDetector.Timer, NatDetector.Event>
      machine = new StateMachineDriver<>(new NatDetector(4, false, 0));
  private int flows;

  @Test
  void threeObserversRevealAConeNatAndAutonatItsFiltering() {
    startBehind(() -> 4001, 20);
    assertThat(machine.events(Probe.class))
        .hasSize(3)
        .allMatch(probe -> probe.dial().fromPort() == 4001);
    assertThat(external().unconfirmed()).containsExactly(EXTERNAL);
    assertThat(external().confirmed()).isEmpty();
    assertThat(port().confidence()).isEqualTo(0.8);

    machine.command(
        new NatDetector.SelfChanged(List.of(LISTENER), List.of(), Map.of(EXTERNAL, false)));
    assertThat(port().nat())
        .isEqualTo(new Nat(Mapping.ENDPOINT_INDEPENDENT, Filtering.PORT_DEPENDENT));
  }

  @Test
  void aNatIsReportedOnceWhenItsFilteringIsKnown() {
    startBehind(() -> 4001, 3);
    assertThat(machine.events(NatDetector.NatDetected.class)).isEmpty();

    machine.command(
        new NatDetector.SelfChanged(List.of(LISTENER), List.of(), Map.of(EXTERNAL, false)));
    machine.command(new NatDetector.Observation(99, OBSERVER, LISTENER, EXTERNAL));

    assertThat(external().confirmed()).containsExactly(EXTERNAL);
    assertThat(machine.events(NatDetector.NatDetected.class)).hasSize(1);
  }

  @Test
  void aLiarIsOutvotedAndShown() {
    startBehind(() -> ++flows == 1 ? 666 : 4001, 3);
    assertThat(port().address()).isEqualTo(EXTERNAL);
    assertThat(port().toString())
        .contains("2 of 3 observers", "other observers report [/ip4/5.5.5.5/tcp/666]");
  }

  @Test
  void aRefreshSamplesTheCounterOfASequentialNat() {
    startBehind(() -> 50_000 + flows++, 3);
    assertThat(port().nat().mapping()).isEqualTo(Mapping.SEQUENTIAL);
    flows += 500;
    machine.command(new NatDetector.Refresh());
    assertThat(port().next()).isEqualTo(50_000 + flows);
    assertThat(machine.events.getLast()).isEqualTo(new NatDetector.Refreshed());

    IntStream.range(0, 10_000).forEach(i -> machine.command(new NatDetector.Refresh()));
    assertThat(machine.events(Probe.class))
        .as("probes are rate-limited")
        .hasSizeLessThanOrEqualTo(32);
  }

  @Test
  void randomPortsYieldNoAddress() {
    startBehind(() -> 2_000 + 997 * flows++, 3);
    assertThat(port().nat().mapping()).isEqualTo(Mapping.ENDPOINT_DEPENDENT);
    assertThat(external().unconfirmed()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3, 4, 5})
  void twoRandomPortsThatAreCloseByChanceAreNotSequential(int closeFlow) {
    startBehind(
        () -> {
          int flow = flows++;
          return 2_000 + 997 * flow - (flow == closeFlow ? 992 : 0);
        },
        3);
    assertThat(port().nat().mapping()).isEqualTo(Mapping.ENDPOINT_DEPENDENT);
  }

  @Test
  void oneObserverOfATranslatedPortLeavesTheMappingUnknown() {
    startBehind(() -> 2_000 + 997 * flows++, 1);
    assertThat(port().nat().mapping()).isEqualTo(Mapping.UNKNOWN);
  }

  @Test
  void aPeerIsProbedOnlyOnTheHostThatItIsConnectedFrom() {
    startBehind(() -> 4001, 0);

    addPeer(Port.withNumber(OBSERVER, 50_000), Multiaddr.of("/ip4/6.6.6.6/tcp/4001"), OBSERVER);

    assertThat(machine.events(Probe.class))
        .extracting(probe -> probe.dial().address())
        .containsExactly(OBSERVER);
  }

  @Test
  void privateUnidentifiedAndDisconnectedPeersAreNotProbed() {
    startBehind(() -> 4001, 0);
    Multiaddr neighbor = Multiaddr.of("/ip4/192.168.1.3/tcp/4001");
    PeerId peer = StateMachineDriver.newPeer();

    addPeer(neighbor, neighbor);
    machine.command(new NatDetector.PeerChanged(peer, false, List.of(OBSERVER)));
    assertThat(machine.events).isEmpty();
    machine.command(new NatDetector.PeerChanged(peer, true, List.of(OBSERVER)));
    machine.command(new NatDetector.PeerChanged(peer, true, List.of()));
    machine.command(new NatDetector.PeerAddresses(peer, List.of(OBSERVER)));

    assertThat(machine.events).containsExactly(new NatDetector.LookUpAddresses(peer));
  }

  @Test
  void aProbeKeepsItsConnectionOnlyIfItsObservationCounts() {
    Probe probe = new Probe(1, Dial.to(OBSERVER).from(4001), 0);

    assertThat(probe.keepsConnection(EXTERNAL, false)).isTrue();
    assertThat(probe.keepsConnection(LISTENER, false)).isFalse();
    assertThat(probe.keepsConnection(Multiaddr.of("/ip4/5.5.5.5/udp/1/quic-v1"), false)).isFalse();
    assertThat(
            new Probe(2, Dial.to(OBSERVER).from(Dial.FRESH_PORT), 0)
                .keepsConnection(EXTERNAL, false))
        .isFalse();
  }

  @Test
  void aStunServerHasOneVoteThatExpires() {
    Multiaddr listener = Multiaddr.of("/ip4/192.168.1.2/udp/4001/quic-v1");
    var response =
        new NatDetector.StunResponse(
            Multiaddr.of("/ip4/9.9.9.9/udp/3478"), listener, Multiaddr.of("/ip4/5.5.5.5/udp/4001"));
    machine.command(new NatDetector.SelfChanged(List.of(listener), List.of(), Map.of()));
    assertThat(machine.events).containsExactly(new NatDetector.QueryStunServers(listener));

    machine.command(response);
    machine.command(response);
    assertThat(port().sightings()).containsExactly(Multiaddr.of("/ip4/5.5.5.5/udp/4001/quic-v1"));
    assertThat(machine.events)
        .contains(new NatDetector.ObservationHandled(ObservedAddresses.Result.REPEATED));

    machine.advance(45_000);
    assertThat(external().ports()).isEmpty();
  }

  /** Starts the detector behind a NAT that takes the external port of each flow from a supplier. */
  private void startBehind(IntSupplier nat, int observers) {
    machine.environment =
        effect -> {
          if (effect instanceof Out.Emit<?, ?, ?> emit && emit.event() instanceof Probe probe) {
            Multiaddr reported = Port.withNumber(EXTERNAL, nat.getAsInt());
            if (!probe.isFresh()) {
              machine.command(
                  new NatDetector.Observation(
                      probe.id(), probe.dial().address(), LISTENER, reported));
            }
            machine.command(new NatDetector.ProbeResult(probe, Optional.of(reported)));
          }
        };
    machine.command(new NatDetector.SelfChanged(List.of(LISTENER), List.of(), Map.of()));
    for (int i = 1; i <= observers; i++) {
      Multiaddr address = Multiaddr.of("/ip4/9.9." + i + ".1/tcp/4001");
      addPeer(address, address);
    }
  }

  private void addPeer(Multiaddr connectedFrom, Multiaddr... advertised) {
    PeerId peer = StateMachineDriver.newPeer();
    machine.command(new NatDetector.PeerChanged(peer, true, List.of(connectedFrom)));
    machine.command(new NatDetector.PeerAddresses(peer, List.of(advertised)));
  }

  private ExternalAddresses external() {
    return machine.events(ExternalAddresses.class).getLast();
  }

  private Port port() {
    return external().ports().getFirst();
  }
}
