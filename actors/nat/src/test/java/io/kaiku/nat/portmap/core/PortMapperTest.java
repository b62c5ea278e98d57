package io.kaiku.nat.portmap.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.machine.Out;
import io.kaiku.nat.StateMachineDriver;
import io.kaiku.nat.portmap.core.PortMapper.Lease;
import io.kaiku.nat.portmap.core.PortMapper.MappingResult;
import io.kaiku.reach.mapping.PortMappings;
import io.kaiku.reach.mapping.PortMappings.Inside;
import io.kaiku.reach.mapping.PortMappings.Mapped;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests when mappings are requested and what is published, with a simulated router. */
class PortMapperTest {
  private static final Inside PORT = new Inside(Protocol.UDP, 4001);

  private final StateMachineDriver<PortMapper.Command, Void, PortMapper.Refresh, PortMappings.Event>
      machine = new StateMachineDriver<>(new PortMapper(false));
  private final List<Long> requestTimesMs = new ArrayList<>();
  private Map<Inside, Lease> leases = Map.of();

  @Test
  void leasesAreRefreshedAndANewAddressIsPublished() {
    grant("/ip4/5.5.5.5/udp/4001");
    start();
    machine.advance(60_000);
    grant("/ip4/6.6.6.6/udp/4002");
    machine.advance(30_000);

    assertThat(requestTimesMs).containsExactly(0L, 30_000L, 60_000L, 90_000L);
    assertThat(machine.events(Mapped.class))
        .flatExtracting(Mapped::addresses)
        .containsExactly(
            Multiaddr.of("/ip4/5.5.5.5/udp/4001/quic-v1"),
            Multiaddr.of("/ip4/6.6.6.6/udp/4002/quic-v1"));
  }

  @Test
  void failuresBackOffExponentially() {
    start();
    machine.advance(244_000);

    assertThat(requestTimesMs)
        .containsExactly(0L, 4_000L, 12_000L, 28_000L, 60_000L, 124_000L, 244_000L);
  }

  @Test
  void aPrivateExternalAddressIsReportedAsADoubleNat() {
    grant("/ip4/100.64.0.1/udp/4001");
    start();

    Mapped mapped = machine.events(Mapped.class).getLast();
    assertThat(mapped.addresses()).isEmpty();
    assertThat(mapped.how()).contains("second NAT");
  }

  private void grant(String external) {
    leases = Map.of(PORT, new Lease(Multiaddr.of(external), 1_200));
  }

  private void start() {
    long startMs = machine.nowMs;
    machine.environment =
        effect -> {
          if (effect instanceof Out.Emit<?, ?, ?> emit
              && emit.event() instanceof PortMappings.Ask) {
            requestTimesMs.add(machine.nowMs - startMs);
            machine.command(new MappingResult(leases, "by PCP"));
          }
        };
    machine.command(
        new PortMapper.ListenersChanged(
            List.of(Multiaddr.of("/ip4/192.168.1.2/udp/4001/quic-v1"))));
  }
}
