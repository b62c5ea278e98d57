package io.kaiku.nat.autonat.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.nat.StateMachineDriver;
import io.kaiku.nat.autonat.core.AutonatClient.ReachabilityChanged;
import io.kaiku.nat.autonat.core.AutonatClient.SetAddresses;
import io.kaiku.nat.autonat.core.AutonatClient.Tick;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatMessage.Request;
import io.kaiku.nat.autonat.core.AutonatMessage.Response;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.Function;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how the client selects servers and weighs their votes. The servers respond at once. */
class AutonatClientTest {
  private static final Multiaddr OPEN = Multiaddr.of("/ip4/8.8.8.8/tcp/4001");
  private static final Multiaddr BLOCKED = Multiaddr.of("/ip4/8.8.8.8/udp/4001/quic-v1");

  private final StateMachineDriver<SetAddresses, AutonatMessage, Tick, ReachabilityChanged> client =
      new StateMachineDriver<>(new AutonatClient(false, new SplittableRandom(1)));
  private final Map<PeerId, Function<Multiaddr, Outcome>> servers = new LinkedHashMap<>();

  @BeforeEach
  void respondToRequests() {
    client.environment =
        effect -> {
          if (effect
              instanceof
              Out.Ask<AutonatMessage, Tick, ReachabilityChanged>(
                  var to,
                  long id,
                  Request request)) {
            Outcome outcome = servers.get(to).apply(request.addresses().getFirst());
            client.handle(new In.Answered<>(id, new Response(outcome, 0)));
          }
        };
  }

  @Test
  void threeHostsDecide() {
    for (int i = 1; i <= 5; i++) {
      addServer("/ip4/9.9.9." + i + "/tcp/1", AutonatClientTest::honest);
    }
    run(30, OPEN, BLOCKED);

    assertThat(results()).containsOnly(Map.entry(OPEN, true), Map.entry(BLOCKED, false));
    assertThat(client.sent).hasSize(6);
  }

  @Test
  void oneHostIsEnoughIfThereIsNoOther() {
    addServer("/ip4/9.9.9.1/tcp/1", AutonatClientTest::honest);
    addServer("/ip4/9.9.9.1/tcp/2", AutonatClientTest::honest);
    run(30, OPEN);

    assertThat(results()).containsOnly(Map.entry(OPEN, true));
    assertThat(client.sent).as("two peers on one host count as one").hasSize(1);
  }

  @Test
  void aRefusedAddressIsNotRequestedAgain() {
    addServer("/ip4/9.9.9.1/tcp/1", address -> Outcome.DIAL_REFUSED);
    addServer(
        "/ip4/9.9.9.2/tcp/1",
        address -> address.equals(BLOCKED) ? Outcome.DIAL_REFUSED : honest(address));
    run(60, OPEN, BLOCKED);

    assertThat(results()).containsOnly(Map.entry(OPEN, true));
    assertThat(client.sent).as("one request per server and address").hasSize(4);
  }

  @Test
  void aRejectedRequestIsRetriedAfterABackoff() {
    addServer(
        "/ip4/9.9.9.1/tcp/1",
        address -> client.sent.size() == 1 ? Outcome.REQUEST_REJECTED : honest(address));
    run(29, OPEN);
    assertThat(client.sent).hasSize(1);
    run(11, OPEN);
    assertThat(results()).containsOnly(Map.entry(OPEN, true));
  }

  @Test
  void liarsFromOneNetworkDoNotOutvoteAnHonestServer() {
    addServer("/ip4/6.6.6.1/tcp/1", address -> Outcome.DIAL_ERROR);
    addServer("/ip4/6.6.6.2/tcp/1", address -> Outcome.DIAL_ERROR);
    addServer("/ip4/9.9.9.1/tcp/1", AutonatClientTest::honest);
    run(30, OPEN);
    assertThat(client.events)
        .extracting(ReachabilityChanged::results)
        .containsOnly(Map.of(OPEN, true));
  }

  @Test
  void aPrivateServerDoesNotTestAPublicAddress() {
    addServer("/ip4/192.168.1.7/tcp/1", address -> Outcome.DIAL_ERROR);
    run(30, OPEN);
    assertThat(client.sent).isEmpty();
  }

  @Test
  void anAddressForBrowsersIsNotTested() {
    addServer("/ip4/9.9.9.1/tcp/1", address -> Outcome.DIAL_ERROR);

    run(30, Multiaddr.of("/ip4/8.8.8.8/udp/4002/quic-v1/webtransport"));

    assertThat(client.sent).isEmpty();
  }

  @Test
  void aPrivateAddressIsNotTested() {
    addServer("/ip4/9.9.9.1/tcp/1", AutonatClientTest::honest);
    run(30, Multiaddr.of("/ip4/192.168.1.2/tcp/4001"));
    assertThat(client.sent).isEmpty();
  }

  @Test
  void aChangeOfReachabilityIsDetected() {
    Outcome[] outcome = {Outcome.OK};
    for (int i = 1; i <= 3; i++) {
      addServer("/ip4/9.9.9." + i + "/tcp/1", address -> outcome[0]);
    }
    run(30, OPEN);
    assertThat(results()).containsOnly(Map.entry(OPEN, true));

    outcome[0] = Outcome.DIAL_ERROR;
    run(4 * 3_600, OPEN);
    assertThat(results()).containsOnly(Map.entry(OPEN, false));
  }

  private static Outcome honest(Multiaddr address) {
    return address.equals(OPEN) ? Outcome.OK : Outcome.DIAL_ERROR;
  }

  private void addServer(String address, Function<Multiaddr, Outcome> behavior) {
    PeerId peer = StateMachineDriver.newPeer();
    servers.put(peer, behavior);
    client.peerUp(peer, address);
  }

  private void run(long seconds, Multiaddr... addresses) {
    client.command(new SetAddresses(List.of(addresses)));
    client.advance(1_000 * seconds);
  }

  private Map<Multiaddr, Boolean> results() {
    return client.events.getLast().results();
  }
}
