package io.kaiku.telemetry;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.Upgrades;
import io.kaiku.reach.nat.Nat;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class BuiltInMetricTest {
  private static final Odds ODDS = new Odds(1, 1, 0, 0, 0);

  @Test
  void theNatTypeIsThatOfIpv4() {
    Port ip6 = port("/ip6/::1/udp/1/quic-v1", Nat.Mapping.NONE);

    assertThat(BuiltInMetric.natType(List.of())).isEmpty();
    assertThat(
            Stream.of(Nat.Mapping.values())
                .map(mapping -> List.of(ip6, port("/ip4/127.0.0.1/tcp/1", mapping)))
                .flatMap(ports -> BuiltInMetric.natType(ports).stream()))
        .containsExactlyElementsOf(BuiltInMetric.NAT_TYPE.labels());
  }

  @Test
  void eachHolePunchIsReportedAtMostOnce() {
    List<Upgrades.Attempt> newestFirst = new ArrayList<>();
    var measurement = BuiltInMetric.holePunch(() -> newestFirst);
    List<String> reported = new ArrayList<>();

    assertThat(measurement.get()).isEmpty();
    for (Upgrades.Outcome outcome : Upgrades.Outcome.values()) {
      newestFirst.addFirst(new Upgrades.Attempt(SimPeer.numbered(1), outcome, 1, 5, "", ODDS));
      reported.add(measurement.get().orElseThrow());
      assertThat(measurement.get()).isEmpty();
    }
    assertThat(reported).isEqualTo(BuiltInMetric.HOLE_PUNCH.labels());
  }

  private static Port port(String address, Nat.Mapping mapping) {
    Multiaddr own = Multiaddr.of(address);
    return new Port(own, own, new Nat(mapping, Nat.Filtering.UNKNOWN), 0, List.of());
  }
}
