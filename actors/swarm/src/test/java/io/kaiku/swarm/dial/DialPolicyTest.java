package io.kaiku.swarm.dial;

import static io.kaiku.swarm.FakePeerIds.peer;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Odds;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** What a policy decides, and what dials teach. */
class DialPolicyTest {
  private static final Multiaddr LAN = Multiaddr.of("/ip4/192.168.1.2/tcp/4001");
  private static final Multiaddr WAN = Multiaddr.of("/ip4/9.9.9.9/udp/4001/quic-v1");
  private static final Multiaddr CIRCUIT =
      Multiaddr.of("/ip4/8.8.8.8/tcp/1/p2p/" + peer(2) + "/p2p-circuit");

  private DialerDriver driver = new DialerDriver(DialConfig.defaults(), DialPolicy.DEFAULT);
  private long tickets;

  @Test
  void theLocalNetworkComesFirstAndIsKeptIfItIsLate() {
    dial(WAN, LAN);
    long local = driver.last(DialEvent.StartAttempt.class).attemptId();
    driver.pass(100);
    assertThat(driver.tried()).containsExactly(LAN.toString(), WAN.toString());
    succeed();
    driver.tell(new DialCommand.Established(local, peer(1)));
    assertThat(driver.seen(DialEvent.KeepConnection.class)).hasSize(1);
  }

  @Test
  void aRelayWaitsOnlyWhileADirectSuccessIsLikely() {
    dial(WAN, CIRCUIT);
    driver.pass(499);
    assertThat(driver.tried()).containsExactly(WAN.toString());
    driver.pass(1);
    succeed();
    driver.pass(60_000);

    dial(WAN, CIRCUIT);
    assertThat(driver.tried()).containsExactly(WAN.toString(), CIRCUIT.toString());
  }

  @Test
  void anOutageOfOursTeachesNothing() {
    for (int i = 0; i < 20; i++) {
      dial(WAN, LAN);
      driver.failLast(AttemptError.NO_ROUTE, "Network is unreachable");
      driver.pass(600_000);
      assertThat(driver.seen(DialEvent.Failed.class)).hasSize(1);
    }
    assertThat(driver.beliefs.notes()).isEmpty();
  }

  @Test
  void anApplicationThrottlesAndLeavesOut() {
    DialPolicy oneAtATime =
        new DialPolicy() {
          @Override
          public List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
            return List.of(new DialPlan.Step(WAN, 0), new DialPlan.Step(LAN, 0));
          }

          @Override
          public boolean admits(Multiaddr next, List<Multiaddr> underWay) {
            return false;
          }
        };
    driver = new DialerDriver(DialConfig.defaults(), oneAtATime);
    dial(LAN, WAN, CIRCUIT);
    assertThat(driver.tried()).containsExactly(WAN.toString());
    driver.failLast(AttemptError.UNREACHABLE, "refused");
    driver.failLast(AttemptError.UNREACHABLE, "refused");
    assertThat(driver.last(DialEvent.Failed.class).failure().message())
        .contains("the dial policy has left it out");
  }

  private void dial(Multiaddr... addresses) {
    driver.events.clear();
    driver.tell(DialCommand.Dial.peer(++tickets, peer(1), List.of(addresses)));
  }

  private void succeed() {
    driver.tell(
        new DialCommand.Established(
            driver.last(DialEvent.StartAttempt.class).attemptId(), peer(1)));
  }
}
