package io.kaiku.swarm.dial;

import static io.kaiku.swarm.FakePeerIds.peer;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Odds;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** How the dial policy orders attempts, and what the dialer learns from their results. */
class DialPolicyTest {
  private static final Multiaddr LAN = Multiaddr.of("/ip4/192.168.1.2/tcp/4001");
  private static final Multiaddr WAN = Multiaddr.of("/ip4/9.9.9.9/udp/4001/quic-v1");
  private static final Multiaddr CIRCUIT =
      Multiaddr.of("/ip4/8.8.8.8/tcp/1/p2p/" + peer(2) + "/p2p-circuit");

  private DialerDriver driver = new DialerDriver(DialConfig.defaults(), DialPolicy.DEFAULT);
  private long requestIds;

  @Test
  void localAddressIsTriedFirstAndKeptIfLate() {
    dial(WAN, LAN);
    long local = driver.last(DialEvent.StartAttempt.class).attemptId();
    driver.advance(100);
    assertThat(driver.tried()).containsExactly(LAN.toString(), WAN.toString());
    succeed();
    driver.command(new DialCommand.Established(local, peer(1)));
    assertThat(driver.eventsOf(DialEvent.KeepConnection.class)).hasSize(1);
  }

  @Test
  void aRelayWaitsOnlyWhileADirectSuccessIsLikely() {
    dial(WAN, CIRCUIT);
    driver.advance(499);
    assertThat(driver.tried()).containsExactly(WAN.toString());
    driver.advance(1);
    succeed();
    driver.advance(60_000);

    dial(WAN, CIRCUIT);
    assertThat(driver.tried()).containsExactly(WAN.toString(), CIRCUIT.toString());
  }

  @Test
  void localOutageDoesNotChangeEstimates() {
    for (int i = 0; i < 20; i++) {
      dial(WAN, LAN);
      driver.failLast(AttemptError.NO_ROUTE, "Network is unreachable");
      driver.advance(600_000);
      assertThat(driver.eventsOf(DialEvent.Failed.class)).hasSize(1);
    }
    assertThat(driver.beliefs.notes()).isEmpty();
  }

  @Test
  void customPolicyCanThrottleAndExcludeAddresses() {
    DialPolicy oneAtATime =
        new DialPolicy() {
          @Override
          public List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
            return List.of(new DialPlan.Step(WAN, 0), new DialPlan.Step(LAN, 0));
          }

          @Override
          public boolean admits(Multiaddr next, List<Multiaddr> inFlight) {
            return false;
          }
        };
    driver = new DialerDriver(DialConfig.defaults(), oneAtATime);
    dial(LAN, WAN, CIRCUIT);
    assertThat(driver.tried()).containsExactly(WAN.toString());
    driver.failLast(AttemptError.UNREACHABLE, "refused");
    driver.failLast(AttemptError.UNREACHABLE, "refused");
    assertThat(driver.last(DialEvent.Failed.class).failure().message())
        .contains("excluded by the dial policy");
  }

  private void dial(Multiaddr... addresses) {
    driver.events.clear();
    driver.command(DialCommand.Dial.peer(++requestIds, peer(1), List.of(addresses)));
  }

  private void succeed() {
    driver.command(
        new DialCommand.Established(
            driver.last(DialEvent.StartAttempt.class).attemptId(), peer(1)));
  }
}
