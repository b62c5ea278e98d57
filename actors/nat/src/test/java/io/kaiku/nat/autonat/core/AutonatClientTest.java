package io.kaiku.nat.autonat.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.nat.MachineDriver;
import io.kaiku.nat.autonat.core.AutonatClient.Look;
import io.kaiku.nat.autonat.core.AutonatClient.Own;
import io.kaiku.nat.autonat.core.AutonatClient.Reached;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatMessage.Request;
import io.kaiku.nat.autonat.core.AutonatMessage.Response;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** Several hosts have to agree on an address, and one that lies is outvoted. */
class AutonatClientTest {
  private static final Multiaddr OPEN = Multiaddr.of("/ip4/8.8.8.8/tcp/4001");
  private static final Multiaddr SHUT = Multiaddr.of("/ip4/8.8.8.8/udp/4001/quic-v1");

  private final MachineDriver<Own, AutonatMessage, Look, Reached> machine =
      new MachineDriver<>(new AutonatClient(new SplittableRandom(1)));
  private final Map<PeerId, Function<Multiaddr, Outcome>> servers = new LinkedHashMap<>();
  private final List<PeerId> asked = new ArrayList<>();
  private Map<Multiaddr, Boolean> reached = Map.of();

  @Test
  void threeHostsThatAgreeDecide() {
    for (int i = 1; i <= 5; i++) {
      server("/ip4/9.9.9." + i + "/tcp/1", AutonatClientTest::truth);
    }
    run(new In.Do<>(new Own(List.of(OPEN, SHUT))), 30);

    assertThat(reached).containsOnly(Map.entry(OPEN, true), Map.entry(SHUT, false));
    assertThat(asked).hasSize(6);
  }

  @Test
  void oneHostIsEnoughIfThereIsNoOther() {
    server("/ip4/9.9.9.1/tcp/1", AutonatClientTest::truth);
    server("/ip4/9.9.9.1/tcp/2", AutonatClientTest::truth);
    run(new In.Do<>(new Own(List.of(OPEN))), 30);

    assertThat(reached).containsOnly(Map.entry(OPEN, true));
    assertThat(asked).as("two peers of one host count for one").hasSize(1);
  }

  @Test
  void whoDoesNotDialIsNotAskedAgain() {
    server("/ip4/9.9.9.1/tcp/1", address -> Outcome.REFUSED);
    server(
        "/ip4/9.9.9.2/tcp/1", address -> address.equals(SHUT) ? Outcome.REFUSED : truth(address));
    run(new In.Do<>(new Own(List.of(OPEN, SHUT))), 60);

    assertThat(reached).containsOnly(Map.entry(OPEN, true));
    assertThat(asked).as("each about each address").hasSize(4);
  }

  @Test
  void whoWasBusyIsAskedLater() {
    server("/ip4/9.9.9.1/tcp/1", address -> asked.size() == 1 ? Outcome.REJECTED : truth(address));
    run(new In.Do<>(new Own(List.of(OPEN))), 29);
    assertThat(asked).hasSize(1);
    run(new In.Do<>(new Own(List.of(OPEN))), 11);
    assertThat(reached).containsOnly(Map.entry(OPEN, true));
  }

  @Test
  void liarsOfOneNetworkDoNotHideUs() {
    server("/ip4/6.6.6.1/tcp/1", address -> Outcome.NOT_REACHED);
    server("/ip4/6.6.6.2/tcp/1", address -> Outcome.NOT_REACHED);
    server("/ip4/9.9.9.1/tcp/1", AutonatClientTest::truth);
    run(new In.Do<>(new Own(List.of(OPEN))), 30);
    assertThat(machine.events).extracting(Reached::addresses).containsOnly(Map.of(OPEN, true));
  }

  @Test
  void aNeighbourIsNotAskedAboutTheWayFromOutside() {
    server("/ip4/192.168.1.7/tcp/1", address -> Outcome.NOT_REACHED);
    run(new In.Do<>(new Own(List.of(OPEN))), 30);
    assertThat(asked).isEmpty();
  }

  @Test
  void whatChangesIsNoticed() {
    boolean[] works = {true};
    for (int i = 1; i <= 3; i++) {
      server(
          "/ip4/9.9.9." + i + "/tcp/1",
          address -> works[0] ? Outcome.REACHED : Outcome.NOT_REACHED);
    }
    run(new In.Do<>(new Own(List.of(OPEN))), 30);
    assertThat(reached).containsOnly(Map.entry(OPEN, true));

    works[0] = false;
    run(new In.Do<>(new Own(List.of(OPEN))), 4 * 3_600);
    assertThat(reached).containsOnly(Map.entry(OPEN, false));
  }

  private static Outcome truth(Multiaddr address) {
    return address.equals(OPEN) ? Outcome.REACHED : Outcome.NOT_REACHED;
  }

  private void server(String address, Function<Multiaddr, Outcome> dials) {
    PeerId peer = Identity.generate(KeyType.ED25519, new SecureRandom()).peerId();
    servers.put(peer, dials);
    PeerLink link = new PeerLink(Direction.OUTBOUND, "", false, Multiaddr.of(address));
    run(new In.PeerUp<>(peer, link), 0);
  }

  /** Goes on for so many seconds, in which servers answer at once. */
  private void run(In<Own, AutonatMessage, Look> first, long seconds) {
    machine.environment =
        effect -> {
          if (effect
              instanceof
              Out.Ask<AutonatMessage, Look, Reached>(var to, long exchange, Request question)) {
            asked.add(to);
            machine.handle(
                new In.Answered<>(
                    exchange,
                    new Response(servers.get(to).apply(question.addresses().getFirst()), 0)));
          }
        };
    machine.handle(first);
    machine.advance(1_000 * seconds);
    machine.events.forEach(event -> reached = event.addresses());
  }
}
