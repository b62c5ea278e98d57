package io.kaiku.swarm.dial;

import static io.kaiku.swarm.FakePeerIds.address;
import static io.kaiku.swarm.FakePeerIds.peer;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.swarm.dial.DialCommand.Dial;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the dialer passes to a proxy. */
class DialerProxyTest {
  private static final PeerId BOB = peer(1);

  @ParameterizedTest
  @ValueSource(strings = {"bob.example", "Bob.Example.", "lan.example", "bob.onion", "a.xn--p1ai"})
  void publicNamesAreDialedUnresolved(String name) {
    String at = "/dns/" + name + "/tcp/4001";
    DialerDriver driver = proxied(false);

    driver.command(Dial.peer(1, BOB, List.of(address(at).withPeerId(BOB))));

    assertThat(driver.tried()).containsExactly(at);
    assertThat(driver.eventsOf(DialEvent.Resolve.class)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/ip4/127.0.0.1",
        "/ip4/10.0.0.1",
        "/ip6/fe80::1",
        "/ip6/::ffff:192.168.0.1",
        "/dns/LOCALHOST.",
        "/dns/redis",
        "/dns/redis.",
        "/dns/printer.local",
        "/dns/db.internal",
        "/dns/router.home.arpa",
        "/dns4/10.0.0.1",
        "/dns/127.1",
        "/dns/0x7f.0x1",
        "/dns/2130706433",
        "/dns6/::1"
      })
  void internalHostsAreDialedOnlyIfTheUserWantsThat(String host) {
    String at = host + "/tcp/4001";
    for (String named : List.of(at, at + "/p2p/" + peer(2) + "/p2p-circuit")) {
      DialerDriver driver = proxied(false);
      driver.command(Dial.peer(1, BOB, List.of(address(named))));
      assertThat(driver.tried()).isEmpty();
      assertThat(driver.last(DialEvent.Failed.class).failure().message())
          .contains("leads into the proxy's own network");
    }

    DialerDriver byUser = proxied(false);
    byUser.command(Dial.address(1, address(at).withPeerId(BOB)));
    assertThat(byUser.tried()).containsExactly(address(at).toString());

    DialerDriver allowed = proxied(true);
    allowed.command(Dial.peer(1, BOB, List.of(address(at))));
    assertThat(allowed.tried()).containsExactly(address(at).toString());
  }

  @Test
  void theUserMayJoinADialWithAnAddressThatItHasRefused() {
    Multiaddr internal = address("/ip4/10.0.0.1/tcp/4001");
    DialerDriver driver = proxied(false);
    driver.command(Dial.peer(1, BOB, List.of(internal, address("/dns/bob.example/tcp/4001"))));

    driver.command(Dial.address(2, internal.withPeerId(BOB)));

    assertThat(driver.tried()).contains(internal.toString());
  }

  private static DialerDriver proxied(boolean allowPrivate) {
    DialConfig base = DialConfig.defaults();
    var names = new DialConfig.Names(100, 4, allowPrivate);
    return new DialerDriver(
        DialerDriver.config(base.concurrency(), base.backOff(), names), DialPolicy.FIXED, true);
  }
}
