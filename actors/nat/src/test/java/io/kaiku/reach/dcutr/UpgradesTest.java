package io.kaiku.reach.dcutr;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Role;
import io.kaiku.nat.MachineDriver;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.DcutrMessage.Connect;
import io.kaiku.reach.dcutr.DcutrMessage.Offer;
import io.kaiku.reach.dcutr.Upgrades.Attempt;
import io.kaiku.reach.dcutr.Upgrades.Begin;
import io.kaiku.reach.dcutr.Upgrades.Outcome;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.Nat.Filtering;
import io.kaiku.reach.nat.Nat.Mapping;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** When a punch is tried, and what it sends; cases DC1 and DC3. */
class UpgradesTest {
  private static final Nat CONE = new Nat(Mapping.ENDPOINT_INDEPENDENT, Filtering.PORT_DEPENDENT);
  private static final Nat SYMMETRIC =
      new Nat(Mapping.ENDPOINT_DEPENDENT, Filtering.PORT_DEPENDENT);
  private static final Bytes KAIKU = Bytes.wrap(new byte[12]);
  private static final String TCP = "/ip4/9.9.9.9/tcp/4001";
  private static final String QUIC = "/ip4/9.9.9.9/udp/4001/quic-v1";

  private final PeerId bob = MachineDriver.newPeer();
  private final Beliefs beliefs = new Beliefs();
  private final MachineDriver<Upgrades.Command, DcutrMessage, Upgrades.Timer, Upgrades.Event>
      machine =
          new MachineDriver<>(
              new Upgrades(
                  MachineDriver.newPeer(),
                  new Upgrades.Rules(3, false),
                  beliefs,
                  new SplittableRandom(1)));
  private final List<Long> begunMs = new ArrayList<>();
  private Connect answer = connect(Bytes.EMPTY, CONE, TCP);

  @BeforeEach
  void answerAfter200Ms() {
    List<Port> ports =
        Stream.of("/tcp/4001", "/udp/4001/quic-v1")
            .map(
                end ->
                    new Port(
                        Multiaddr.of("/ip4/10.0.0.2" + end),
                        Multiaddr.of("/ip4/5.5.5.5" + end),
                        CONE,
                        0,
                        List.of()))
            .toList();
    machine.environment =
        effect -> {
          if (effect instanceof Out.Ask<?, ?, ?> ask) {
            machine.command(new Upgrades.Measured(ask.to(), 160));
            machine.nowMs += 200;
            machine.handle(new In.Answered<>(ask.exchange(), answer));
          } else if (effect instanceof Out.Emit<?, ?, ?> emit
              && emit.event() instanceof Upgrades.Look look) {
            machine.command(new Upgrades.Looked(look.peer(), ports));
          } else if (effect instanceof Out.Emit<?, ?, ?> emit && emit.event() instanceof Begin) {
            begunMs.add(machine.nowMs);
          }
        };
  }

  @Test
  void theMomentIsHalfTheShortestRoundTrip() {
    called(bob);
    assertThat(machine.sent).contains(new Out.Send<>(bob, new DcutrMessage.Sync()));
    assertThat(machine.events).contains(new Upgrades.Tell(bob, new Punch.Go(80)));
    assertThat(punch().events(Punch.Dialing.class))
        .extracting(Punch.Dialing::dial)
        .containsExactly(
            Dial.to(Multiaddr.of(TCP)).expecting(bob).as(Role.RESPONDER).from(4001).opening(3));

    machine.command(new Upgrades.Direct(bob, Multiaddr.of(TCP)));
    machine.advance(3_600_000);
    assertThat(machine.events(Attempt.class))
        .extracting(Attempt::outcome)
        .containsExactly(Outcome.DIRECT);
  }

  @Test
  void aNatThatIsOpenIsNotWaitedFor() {
    answer = new Connect(answer.offers(), KAIKU, true);
    called(bob);
    assertThat(machine.events).contains(new Upgrades.Tell(bob, new Punch.Go(0)));
    assertThat(plans().getFirst().hops()).isZero();
  }

  @Test
  void failuresAreFollowedBySilenceAndOtherWays() {
    called(bob);
    machine.advance(10_000);
    machine.command(new Upgrades.Gone(bob));
    called(bob);
    machine.advance(300_000);

    assertThat(plans()).extracting(Punch.Plan::hops).containsExactly(3, 0, 3);
    assertThat(plans())
        .extracting(Punch.Plan::role)
        .containsExactly(Role.RESPONDER, Role.RESPONDER, Role.INITIATOR);
    assertThat(begunMs.get(1) - begunMs.get(0)).isGreaterThan(6_000 + 31_000);
    assertThat(begunMs.get(2) - begunMs.get(1)).isGreaterThan(6_000 + 31_000);
    assertThat(begunMs.get(2) - begunMs.get(0)).as("within one circuit").isLessThan(110_000);
  }

  @Test
  void whoAlwaysFailsIsGivenUpAndTriedAgainAsThatFades() {
    called(bob);
    machine.advance(3_600_000);
    int firstHour = begunMs.size();
    machine.advance(12 * 3_600_000);
    assertThat(firstHour).isLessThan(12);
    assertThat(begunMs.size() - firstHour).isBetween(1, 24);
  }

  @Test
  void aHopelessPairIsNotTriedAndSaysWhy() {
    answer = connect(KAIKU, SYMMETRIC, TCP, QUIC);
    called(bob);
    machine.advance(3_600_000);
    assertThat(plans()).isEmpty();
    assertThat(beliefs.why(bob))
        .singleElement()
        .asString()
        .contains("to symmetric NAT (hopeless): 5 %");
  }

  @Test
  void onlyPublicPortsOfPeersArePunched() {
    answer =
        connect(
            KAIKU,
            CONE,
            "/ip4/127.0.0.1/tcp/4001",
            "/ip4/10.0.0.1/tcp/4001",
            "/ip4/224.0.0.1/tcp/4001",
            "/ip4/169.254.169.254/tcp/4001",
            "/ip6/::1/tcp/4001",
            "/ip4/9.9.9.9/tcp/22",
            "/ip4/9.9.9.9/tcp/0");
    called(bob);
    assertThat(plans()).isEmpty();
  }

  @Test
  void onePeerHasThreeTriesOfEightDials() {
    machine.command(new Upgrades.Relayed(bob, false, true));
    for (int i = 0; i < 290; i++) {
      machine.handle(new In.Asked<>(bob, i, scanOf("9.9." + i % 256 + ".1")));
      machine.handle(new In.Received<>(bob, new DcutrMessage.Sync()));
      machine.advance(1_000);
    }
    assertThat(plans()).hasSize(3);
    assertThat(punch().events(Punch.Dialing.class)).hasSize(8);
  }

  @Test
  void manyIdentitiesDoNotFloodOneNetwork() {
    for (int i = 1; i <= 200; i++) {
      answer = scanOf("9.9.9." + i);
      called(MachineDriver.newPeer());
    }
    assertThat(plans().stream().mapToInt(plan -> plan.paths().size()).sum()).isEqualTo(64);
  }

  @Test
  void manyPeersBehindOneNatAreAllPunchedTo() {
    for (int i = 0; i < 200; i++) {
      PeerId peer = MachineDriver.newPeer();
      called(peer);
      machine.command(new Upgrades.Direct(peer, Multiaddr.of(TCP)));
    }
    assertThat(plans()).hasSize(200);
  }

  @Test
  void aPathIsDialedWhenItsIntroductionIsAcknowledged() {
    answer = connect(KAIKU, CONE, QUIC);
    called(bob);
    var punch = punch();
    Multiaddr otherPort = Port.withNumber(Multiaddr.of(QUIC), 5_555);
    Multiaddr victim = Multiaddr.of("/ip4/6.6.6.6/udp/53/quic-v1");

    punch.command(new Punch.Heard(victim, true));
    punch.command(new Punch.Heard(victim, false));
    punch.command(new Punch.Heard(otherPort, true));
    assertThat(punch.events(Punch.Dialing.class)).isEmpty();
    punch.command(new Punch.Heard(otherPort, false));
    punch.command(new Punch.Heard(otherPort, false));
    punch.advance(60_000);

    assertThat(punch.events(Punch.Dialing.class))
        .extracting(one -> one.dial().address())
        .containsExactly(otherPort);
    assertThat(punch.events(Punch.Packet.class))
        .hasSizeLessThan(12)
        .noneMatch(packet -> packet.to().equals(victim));
  }

  @Test
  void messagesAreReadWithinLimits() throws MalformedException {
    Connect ours = connect(KAIKU, SYMMETRIC, TCP, QUIC);
    assertThat(DcutrMessage.decode(ours.encoded())).isEqualTo(ours);
    assertThat(((Connect) DcutrMessage.decode(scanOf("9.9.9.9").encoded())).offers()).hasSize(16);
    Connect odd =
        connect(
            KAIKU,
            CONE,
            "/dns4/victim.example/tcp/4001",
            TCP + "/p2p/" + bob + "/p2p-circuit",
            TCP + "/p2p/" + bob);
    assertThat(DcutrMessage.decode(odd.encoded())).isEqualTo(connect(KAIKU, CONE, TCP));
    Connect huge = new Connect(Collections.nCopies(10_000, ours.offers().getFirst()), KAIKU, false);
    assertThatThrownBy(() -> DcutrMessage.decode(huge.encoded()))
        .isInstanceOf(MalformedException.class);
  }

  private void called(PeerId by) {
    machine.command(new Upgrades.Relayed(by, true, true));
  }

  private List<Punch.Plan> plans() {
    return machine.events(Begin.class).stream().map(Begin::plan).toList();
  }

  /** The newest one, at its moment. */
  private MachineDriver<Punch.Command, Void, Punch.Timer, Punch.Event> punch() {
    var punch = new MachineDriver<>(new Punch(plans().getLast()));
    punch.command(new Punch.Open());
    punch.command(new Punch.Go(0));
    return punch;
  }

  private static Connect scanOf(String host) {
    return connect(
        Bytes.EMPTY,
        CONE,
        IntStream.range(2_000, 2_100)
            .mapToObj(port -> "/ip4/" + host + "/tcp/" + port)
            .toArray(String[]::new));
  }

  private static Connect connect(Bytes token, Nat nat, String... addresses) {
    return new Connect(
        Stream.of(addresses).map(at -> new Offer(Multiaddr.of(at), nat)).toList(), token, false);
  }
}
