package io.kaiku.nat.address.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.machine.Out;
import io.kaiku.nat.MachineDriver;
import io.kaiku.nat.address.core.NatDetector.Known;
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

/** A peer behind a NAT, whose probes are answered at once. */
class NatDetectorTest {
  private static final Multiaddr LISTENER = Multiaddr.of("/ip4/192.168.1.2/tcp/4001");
  private static final Multiaddr OUTSIDE = Multiaddr.of("/ip4/5.5.5.5/tcp/4001");

  private final MachineDriver<NatDetector.Command, Void, NatDetector.Timer, NatDetector.Event>
      machine = new MachineDriver<>(new NatDetector(4, false, 0));
  private int flows;

  @Test
  void aConeIsKnownByThreeObserversAndItsFilterByAutonat() {
    behind(() -> 4001, 20);
    assertThat(machine.events(Probe.class))
        .hasSize(3)
        .allMatch(probe -> probe.dial().fromPort() == 4001);
    assertThat(known().guessed()).containsExactly(OUTSIDE);
    assertThat(known().agreed()).isEmpty();
    assertThat(port().confidence()).isEqualTo(0.8);

    machine.command(new NatDetector.Own(List.of(LISTENER), List.of(), Map.of(OUTSIDE, false)));
    assertThat(port().nat())
        .isEqualTo(new Nat(Mapping.ENDPOINT_INDEPENDENT, Filtering.PORT_DEPENDENT));
  }

  @Test
  void aLiarIsOutvotedAndNamed() {
    behind(() -> ++flows == 1 ? 666 : 4001, 3);
    assertThat(port().address()).isEqualTo(OUTSIDE);
    assertThat(port().toString())
        .contains("2 of 3 observers", "other observers report [/ip4/5.5.5.5/tcp/666]");
  }

  @Test
  void theCounterOfANatIsReadBeforeAPunch() {
    behind(() -> 50_000 + flows++, 3);
    assertThat(port().nat().mapping()).isEqualTo(Mapping.SEQUENTIAL);
    flows += 500;
    machine.command(new NatDetector.Look());
    assertThat(port().next()).isEqualTo(50_000 + flows);
    assertThat(machine.events.getLast()).isEqualTo(new NatDetector.Looked());

    IntStream.range(0, 10_000).forEach(i -> machine.command(new NatDetector.Look()));
    assertThat(machine.events(Probe.class))
        .as("whoever asks for punches")
        .hasSizeLessThanOrEqualTo(32);
  }

  @Test
  void randomPortsAreNoAddress() {
    behind(() -> 2_000 + 997 * flows++, 3);
    assertThat(port().nat().mapping()).isEqualTo(Mapping.ENDPOINT_DEPENDENT);
    assertThat(known().guessed()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3, 4, 5})
  void twoRandomPortsThatAreCloseByChanceAreNoCounter(int lucky) {
    behind(
        () -> {
          int flow = flows++;
          return 2_000 + 997 * flow - (flow == lucky ? 992 : 0);
        },
        3);
    assertThat(port().nat().mapping()).isEqualTo(Mapping.ENDPOINT_DEPENDENT);
  }

  @Test
  void oneObserverCannotTellTheMappingOfAnotherPort() {
    behind(() -> 2_000 + 997 * flows++, 1);
    assertThat(port().nat().mapping()).isEqualTo(Mapping.UNKNOWN);
  }

  private void behind(IntSupplier nat, int observers) {
    machine.environment =
        effect -> {
          if (effect instanceof Out.Emit<?, ?, ?> emit && emit.event() instanceof Probe probe) {
            Multiaddr seen = Port.withNumber(OUTSIDE, nat.getAsInt());
            if (!probe.isFresh()) {
              machine.command(
                  new NatDetector.Seen(probe.number(), probe.dial().address(), LISTENER, seen));
            }
            machine.command(new NatDetector.Probed(probe, Optional.of(seen)));
          }
        };
    machine.command(new NatDetector.Own(List.of(LISTENER), List.of(), Map.of()));
    for (int i = 1; i <= observers; i++) {
      machine.command(
          new NatDetector.Observer(
              MachineDriver.newPeer(), List.of(Multiaddr.of("/ip4/9.9." + i + ".1/tcp/4001"))));
    }
  }

  private Known known() {
    return machine.events(Known.class).getLast();
  }

  private Port port() {
    return known().ports().getFirst();
  }
}
