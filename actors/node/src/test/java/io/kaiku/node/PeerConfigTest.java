package io.kaiku.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.swarm.dial.DialConfig;
import io.kaiku.swarm.limits.PrefixLimitsConfig;
import io.kaiku.swarm.limits.PrunerConfig;
import io.kaiku.swarm.limits.ScopeKind;
import io.kaiku.swarm.peers.PeerstoreConfig;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PeerConfigTest {

  @Test
  void referenceConfMatchesTheDefaultsInCode() {
    SwarmConfig swarm = PeerConfig.load().swarm();

    assertThat(swarm.dial()).isEqualTo(DialConfig.defaults());
    assertThat(swarm.peerstore()).isEqualTo(PeerstoreConfig.defaults());
  }

  @Test
  void configuredLimitOverridesOnlyItsOwnDefault() {
    var limits = parse("kaiku.swarm.limits.peer.connections.total = 3").swarm().access().limits();

    assertThat(limits.of(ScopeKind.PEER).connections().total()).isEqualTo(3);
    assertThat(limits.of(ScopeKind.PEER).connections().inbound()).isEqualTo(8);
  }

  @ParameterizedTest
  @CsvSource({"100, 60, 75", "5242, 3146, 3932", "100000, 3200, 4000"})
  void watermarksStayBelowTheConnectionLimit(int limit, int low, int high) {
    var pruning =
        parse("kaiku.swarm.limits.system.connections.total = " + limit).swarm().connections();

    assertThat(pruning)
        .isEqualTo(new PrunerConfig(low, high, Duration.ofSeconds(20), Duration.ofSeconds(10)));
  }

  @Test
  void oneAddressGetsHalfOfTheInboundLimitByDefault() {
    String limit = "kaiku.swarm.limits.system.connections.inbound = 600";
    assertThat(parse(limit).swarm().access().limits().prefixes())
        .isEqualTo(PrefixLimitsConfig.of(300));
    assertThat(
            parse(limit + ", kaiku.swarm.limits.prefix.connections = 5")
                .swarm()
                .access()
                .limits()
                .prefixes()
                .connections())
        .isEqualTo(5);
  }

  @Test
  void webTransportCannotShareTheQuicPort() {
    String quic = "/ip4/0.0.0.0/udp/4001/quic-v1";
    String both = "kaiku.node.listen = [\"" + quic + "\", \"" + quic + "/webtransport\"]";

    assertThatThrownBy(() -> parse(both)).hasMessageContaining("a UDP port of their own");
    assertThat(parse(both.replace("4001", "0")).listen()).hasSize(2);
  }

  @Test
  void watermarksAreConfigurable() {
    var pruning = parse("kaiku.swarm.connections { low = 5, high = 9 }").swarm().connections();

    assertThat(pruning.low()).isEqualTo(5);
    assertThat(pruning.high()).isEqualTo(9);
  }

  @Test
  void denyListIsParsedFromAListOrFromIndexedProperties() {
    var access = parse("kaiku.swarm.gater.deny-networks = [\"192.0.2.0/24\"]").swarm().access();
    var byProperty = parse("kaiku.swarm.gater.deny-networks.0 = \"192.0.2.0/24\"").swarm().access();

    assertThat(access.denyNetworks()).hasSize(1).isEqualTo(byProperty.denyNetworks());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          kaiku.node.listen = ["nonsense"]                | kaiku.node.listen
          kaiku.node.network = "a\\nb"                    | kaiku.node.network
          kaiku.node.identify-timeout = 0s               | kaiku.node.identify-timeout
          kaiku.node.restart.max-backoff = 1ms            | kaiku.node.restart.max-backoff
          kaiku.node.shutdown.flush-timeout = 1h                  | kaiku.node.shutdown.timeout
          kaiku.swarm.connections.low = 100000            | kaiku.swarm.connections.low
          kaiku.swarm.dial.attempt-timeout = 1h           | kaiku.swarm.dial.attempt-timeout
          kaiku.swarm.gater.deny-peers = ["bob"]          | kaiku.swarm.gater.deny-peers
          kaiku.swarm.gater.allow-networks = ["10/8"]     | kaiku.swarm.gater.allow-networks
          kaiku.swarm.limits.prefix.exempt = ["10/8"]       | kaiku.swarm.limits.prefix.exempt
          kaiku.swarm.peerstore.per-peer.max-bytes = 4GiB | kaiku.swarm.peerstore.per-peer.max-bytes
          """)
  void invalidValueIsRejectedWithItsKey(String setting, String key) {
    assertThatThrownBy(() -> parse(setting))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(key);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          kaiku.node.lissten = []                         | did you mean kaiku.node.listen?
          kaiku.swarm.dial.timout = 5s                    | did you mean kaiku.swarm.dial.timeout?
          kaiku.swarn.dial.timeout = 5s                   | did you mean kaiku.swarm.dial.timeout?
          kaiku.swarm.limits.peer.connections.tota = 4    | kaiku.swarm.limits.peer.connections.tota
          kaiku.swarm.limits.peer.memory = 1MiB           | kaiku.swarm.limits.peer.memory
          kaiku.netty.threads = 4                         | kaiku.netty.threads is not a setting
          kaiku.swarm.unheard-of = 4                      | kaiku.swarm.unheard-of is not a setting
          """)
  void unknownSettingIsRejectedWithItsKey(String setting, String message) {
    assertThatThrownBy(() -> parse(setting))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(message);
  }

  @Test
  void settingsOfTheApplicationAreIgnored() {
    assertThat(parse("kaiku.dashboard.colour = green, other.node.lissten = 1")).isNotNull();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          kaiku.netty.dns.servers = ["192.0.2.1:dns"]     | kaiku.netty.dns.servers
          kaiku.netty.dns.max-txt-bytes = 4 GiB                | kaiku.netty.dns.max-txt-bytes
          kaiku.netty.sockets.max-read = 4 GiB            | kaiku.netty.sockets.max-read
          kaiku.netty.yamux.max-stream-window = 4 GiB     | kaiku.netty.yamux.max-stream-window
          kaiku.netty.threads.engines = [kqueue]          | kaiku.netty.threads.engines
          """)
  void invalidTransportSettingIsRejectedWithItsKey(String setting, String key) {
    assertThatThrownBy(() -> NodeTransports.start(ConfigFactory.parseString(setting)))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(key);
  }

  private static PeerConfig parse(String settings) {
    return PeerConfig.parse(ConfigFactory.parseString(settings));
  }
}
