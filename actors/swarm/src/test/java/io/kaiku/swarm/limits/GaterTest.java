package io.kaiku.swarm.limits;

import static io.kaiku.swarm.FakePeerIds.address;
import static io.kaiku.swarm.FakePeerIds.peer;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class GaterTest {
  private final Gater gater = new Gater();

  @Test
  void emptyGaterAllowsEverything() {
    assertThat(refusal(peer(1))).isEmpty();
    assertThat(refusal(peer(1))).isEmpty();
    assertThat(refusal(address("/ip4/8.8.8.8/tcp/1"))).isEmpty();
    assertThat(refusal(address("/memory/1"))).isEmpty();
  }

  @Test
  void deniedPeerIsRefused() {
    gater.deny(peer(1));
    assertThat(refusal(peer(1)).orElseThrow().code()).isEqualTo(ErrorCode.GATED);
    assertThat(refusal(peer(1)).orElseThrow().detail())
        .contains(peer(1).toString(), "kaiku.swarm.gater.deny-peers");
    assertThat(refusal(peer(2))).isEmpty();
    gater.undeny(peer(1));
    assertThat(refusal(peer(1))).isEmpty();
  }

  @Test
  void peerAllowListExcludesOtherPeers() {
    gater.allow(peer(1));
    assertThat(refusal(peer(1))).isEmpty();
    assertThat(refusal(peer(2)).orElseThrow().detail()).contains("kaiku.swarm.gater.allow-peers");
    gater.deny(peer(1));
    assertThat(refusal(peer(1))).as("the deny list wins").isPresent();
    gater.unallow(peer(1));
    assertThat(refusal(peer(2))).isEmpty();
  }

  @Test
  void deniedNetworkIsRefused() throws MalformedException {
    gater.deny(IpPrefix.parse("10.0.0.0/8"));
    gater.allow(IpPrefix.parse("10.1.2.3"));
    gater.allow(IpPrefix.parse("0.0.0.0/0"));
    gater.deny(IpPrefix.parse("2001:470::/32"));
    assertThat(refusal(address("/ip4/10.9.9.9/tcp/1")).orElseThrow().detail())
        .contains("10.9.9.9", "kaiku.swarm.gater.deny-networks");
    assertThat(refusal(address("/ip4/10.9.9.9/tcp/1"))).isPresent();
    assertThat(refusal(address("/ip6/::ffff:10.9.9.9/tcp/1"))).as("IPv4-mapped").isPresent();
    assertThat(refusal(address("/ip6/2001:470::1/udp/1/quic-v1"))).isPresent();
    assertThat(refusal(address("/ip4/10.1.2.3/tcp/1"))).as("the longest prefix wins").isEmpty();
    assertThat(refusal(address("/ip4/8.8.8.8/tcp/1"))).isEmpty();
  }

  @Test
  void networkAllowListExcludesOtherNetworks() throws MalformedException {
    IpPrefix home = IpPrefix.parse("192.168.0.0/16");
    gater.allow(home);
    assertThat(refusal(address("/ip4/192.168.7.7/tcp/1"))).isEmpty();
    assertThat(refusal(address("/ip4/8.8.8.8/tcp/1")).orElseThrow().detail())
        .contains("kaiku.swarm.gater.allow-networks");
    assertThat(refusal(address("/ip6/2600::1/tcp/1"))).isPresent();
    gater.forget(home);
    assertThat(refusal(address("/ip4/8.8.8.8/tcp/1"))).isEmpty();
  }

  @Test
  void latestRuleForANetworkWins() throws MalformedException {
    IpPrefix net = IpPrefix.parse("9.0.0.0/8");
    gater.allow(net);
    gater.deny(net);
    assertThat(refusal(address("/ip4/9.1.1.1/tcp/1"))).isPresent();
    assertThat(refusal(address("/ip4/8.8.8.8/tcp/1"))).isEmpty();
  }

  private Optional<Reason> refusal(Object peerOrAddress) {
    try {
      if (peerOrAddress instanceof PeerId peer) {
        gater.check(peer);
      } else {
        gater.check((Multiaddr) peerOrAddress);
      }
      return Optional.empty();
    } catch (RefusedException e) {
      return Optional.of(e.reason());
    }
  }
}
