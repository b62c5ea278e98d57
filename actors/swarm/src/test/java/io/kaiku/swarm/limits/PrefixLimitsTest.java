package io.kaiku.swarm.limits;

import static io.kaiku.swarm.FakePeerIds.peer;
import static io.kaiku.swarm.limits.LimitsTest.refused;
import static io.kaiku.swarm.limits.LimitsTest.unlimited;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PrefixLimitsTest {
  private static final long HOUR = 3_600_000;

  private int peers;

  /** Services behind one NAT start and restart together, and none may be refused. */
  @ParameterizedTest
  @ValueSource(strings = {"/ip4/8.8.8.8", "/ip6/2600::1", "/ip4/10.0.0.1"})
  void servicesBehindOneAddressCanRestartTogether(String ip) throws RefusedException {
    Limits limits = new Limits(LimitsConfig.scaled(512L << 20, 16_384));
    int max = LimitsConfig.scaled(512L << 20, 16_384).prefixes().connections();
    for (int start = 0; start < 3; start++) {
      List<Limits.ConnectionScope> open = new ArrayList<>();
      for (int i = 0; i < max; i++) {
        open.add(connected(limits, ip, start));
      }
      open.forEach(Limits.ConnectionScope::close);
    }
  }

  @Test
  void oneAddressNeverTakesMoreThanHalf() throws RefusedException {
    Limits limits = new Limits(LimitsConfig.scaled(512L << 20, 16_384));
    int max =
        LimitsConfig.scaled(512L << 20, 16_384).of(ScopeKind.SYSTEM).connections().inbound() / 2;
    List<Limits.ConnectionScope> open = new ArrayList<>();
    for (int i = 0; i < max; i++) {
      open.add(connected(limits, "/ip4/8.8.8.8", 0));
    }
    RefusedException refusal = refused(() -> inbound(limits, "/ip4/8.8.8.8", HOUR));
    assertThat(refusal.rule()).isEqualTo("kaiku.swarm.limits.prefix.connections");
    assertThat(refusal.getMessage()).contains("8.8.8.8", max + " inbound connections");
    assertThat(refusal.reason().code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    connected(limits, "/ip4/8.8.8.9", HOUR);

    open.getFirst().close();
    connected(limits, "/ip4/8.8.8.8", HOUR);
  }

  @Test
  void rateLimitAppliesAfterTheBurst() throws RefusedException {
    Limits limits = new Limits(unlimited());
    for (int i = 0; i < 300; i++) {
      connected(limits, "/ip4/8.8.8.8", 0).close();
    }
    RefusedException refusal = refused(() -> inbound(limits, "/ip4/8.8.8.8", 0));
    assertThat(refusal.reason().code()).isEqualTo(ErrorCode.RATE_LIMITED);
    assertThat(refusal.rule()).isEqualTo("kaiku.swarm.limits.prefix.per-second");
    refused(() -> inbound(limits, "/ip4/8.8.8.8", 49));
    connected(limits, "/ip4/8.8.8.8", 51).close();
    refused(() -> inbound(limits, "/ip4/8.8.8.8", 52));
    connected(limits, "/ip4/8.8.8.9", 52);
  }

  /** Stalled handshakes must not lock out other peers behind the same address. */
  @Test
  void halfOpenConnectionsDoNotCountForTheirPrefix() throws RefusedException {
    Limits limits = new Limits(unlimited());
    for (int i = 0; i < 10_000; i++) {
      inbound(limits, "/ip4/8.8.8.8", 0);
    }
    for (int i = 0; i < 100; i++) {
      connected(limits, "/ip4/8.8.8.8", 0);
    }
    refused(() -> inbound(limits, "/ip4/8.8.8.8", HOUR));
  }

  @Test
  void ip6AddressesAreGroupedBySlash48() throws RefusedException {
    Limits limits = new Limits(unlimited());
    for (int i = 0; i < 100; i++) {
      connected(limits, "/ip6/2600:1:2:" + i + "::1", 0);
    }
    assertThat(refused(() -> inbound(limits, "/ip6/2600:1:2:5000::1", 0)).getMessage())
        .contains("the network 2600:1:2::/48");
    connected(limits, "/ip6/2600:1:3::1", 0);
  }

  @Test
  void ip4MappedAddressCountsAsIp4() throws RefusedException {
    Limits limits = new Limits(unlimited());
    for (int i = 0; i < 100; i++) {
      connected(limits, i % 2 == 0 ? "/ip4/8.8.8.8" : "/ip6/::ffff:8.8.8.8", 0);
    }
    refused(() -> inbound(limits, "/ip6/::ffff:8.8.8.8", HOUR));
  }

  @ParameterizedTest
  @ValueSource(strings = {"/ip4/127.0.0.1", "/ip4/127.9.9.9", "/ip6/::1"})
  void loopbackIsExempt(String ip) throws RefusedException {
    Limits limits = new Limits(unlimited());
    for (int i = 0; i < 1_000; i++) {
      connected(limits, ip, 0);
    }
  }

  /** 250,000 addresses connect once each. */
  @Test
  void rateLimitersAreBounded() throws RefusedException {
    Limits limits = new Limits(unlimited());
    for (int i = 0; i < 250_000; i++) {
      String ip = "/ip4/9." + (i >> 16) + "." + (i >> 8 & 255) + "." + (i & 255);
      connected(limits, ip, i).close();
    }
    assertThat(limits.trackedRates()).isEqualTo(65_536);
    assertThat(limits.trackedScopes()).isZero();
  }

  @Test
  void invalidLimitsAreRejected() throws RefusedException {
    assertThatThrownBy(() -> PrefixLimitsConfig.of(0))
        .hasMessageContaining("kaiku.swarm.limits.prefix.connections");
    assertThatThrownBy(() -> new PrefixLimitsConfig(1, 0, List.of()))
        .hasMessageContaining("per-second");
  }

  private static Limits.ConnectionScope inbound(Limits limits, String ip, long nowMs)
      throws RefusedException {
    return limits.openInbound(ip(ip), () -> {}, nowMs);
  }

  private Limits.ConnectionScope connected(Limits limits, String ip, long nowMs)
      throws RefusedException {
    Limits.ConnectionScope scope = inbound(limits, ip, nowMs);
    scope.setPeer(peer(peers++), nowMs);
    return scope;
  }

  private static Optional<InetAddress> ip(String text) {
    return Multiaddr.of(text).ip();
  }
}
