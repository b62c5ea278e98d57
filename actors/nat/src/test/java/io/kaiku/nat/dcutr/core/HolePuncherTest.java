package io.kaiku.nat.dcutr.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Role;
import io.kaiku.nat.StateMachineDriver;
import io.kaiku.nat.dcutr.core.HolePunchMessage.Candidate;
import io.kaiku.nat.dcutr.core.HolePunchMessage.Connect;
import io.kaiku.nat.dcutr.core.HolePuncher.BeginPunch;
import io.kaiku.nat.dcutr.core.HolePuncher.CloseIdleCircuits;
import io.kaiku.nat.dcutr.core.HolePuncher.ConnectionInfo;
import io.kaiku.nat.dcutr.core.HolePuncher.ControlPunch;
import io.kaiku.nat.dcutr.core.SimultaneousConnect.CheckReceived;
import io.kaiku.nat.dcutr.core.SimultaneousConnect.Plan;
import io.kaiku.nat.dcutr.core.SimultaneousConnect.StartDial;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.Upgrades.Outcome;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.Nat.Filtering;
import io.kaiku.reach.nat.Nat.Mapping;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests when a hole punch is attempted, what it sends, and when circuits are closed. */
class HolePuncherTest {
  private static final Nat CONE = new Nat(Mapping.ENDPOINT_INDEPENDENT, Filtering.PORT_DEPENDENT);
  private static final Nat SYMMETRIC =
      new Nat(Mapping.ENDPOINT_DEPENDENT, Filtering.PORT_DEPENDENT);
  private static final Bytes KAIKU_TOKEN = Bytes.wrap(new byte[12]);
  private static final String TCP = "/ip4/9.9.9.9/tcp/4001";
  private static final String QUIC = "/ip4/9.9.9.9/udp/4001/quic-v1";
  private static final Multiaddr CIRCUIT =
      Multiaddr.of("/ip4/7.7.7.7/tcp/1/p2p/" + StateMachineDriver.newPeer() + "/p2p-circuit");
  private static final ConnectionInfo INBOUND = new ConnectionInfo(1, Direction.INBOUND, CIRCUIT);
  private static final ConnectionInfo OUTBOUND = new ConnectionInfo(2, Direction.OUTBOUND, CIRCUIT);
  private static final ConnectionInfo DIRECT =
      new ConnectionInfo(3, Direction.OUTBOUND, Multiaddr.of(TCP));

  /** The local peer is in the middle, so that it wins one tie and loses the other. */
  private final List<PeerId> sortedIds =
      Stream.generate(StateMachineDriver::newPeer).limit(3).sorted().toList();

  private final PeerId bob = sortedIds.getLast();
  private final Beliefs beliefs = new Beliefs();
  private final HolePuncher puncher =
      new HolePuncher(sortedIds.get(1), 3, false, beliefs, new SplittableRandom(1));
  private final StateMachineDriver<
          HolePuncher.Command, HolePunchMessage, HolePuncher.Timer, HolePuncher.Event>
      machine = new StateMachineDriver<>(puncher);
  private final List<Long> beginTimesMs = new ArrayList<>();
  private Connect response = connect(Bytes.EMPTY, CONE, TCP);

  private final List<Port> ports =
      Stream.of("/tcp/4001", "/udp/4001/quic-v1")
          .map(
              suffix ->
                  new Port(
                      Multiaddr.of("/ip4/10.0.0.2" + suffix),
                      Multiaddr.of("/ip4/5.5.5.5" + suffix),
                      CONE,
                      0,
                      List.of()))
          .toList();

  @BeforeEach
  void respondAfter200Ms() {
    machine.environment =
        effect -> {
          if (effect instanceof Out.Ask<?, ?, ?> request) {
            machine.command(new HolePuncher.RttMeasured(request.to(), 160));
            machine.nowMs += 200;
            machine.handle(new In.Answered<>(request.exchange(), response));
          } else if (effect instanceof Out.Emit<?, ?, ?> emit
              && emit.event() instanceof HolePuncher.RefreshPorts refresh) {
            machine.command(new HolePuncher.PortsRefreshed(refresh.peer(), ports));
          } else if (effect instanceof Out.Emit<?, ?, ?> emit
              && emit.event() instanceof BeginPunch) {
            beginTimesMs.add(machine.nowMs);
          }
        };
  }

  @Test
  void thePunchStartsAfterHalfTheShortestRoundTrip() {
    update(bob, INBOUND);
    assertThat(machine.sent).contains(new Out.Send<>(bob, new HolePunchMessage.Sync()));
    assertThat(machine.events).contains(new ControlPunch(bob, new SimultaneousConnect.Start(80)));
    assertThat(startLatestPunch().events(StartDial.class))
        .extracting(StartDial::dial)
        .containsExactly(
            Dial.to(Multiaddr.of(TCP)).expecting(bob).as(Role.RESPONDER).from(4001).opening(3));

    update(bob, DIRECT, INBOUND);
    machine.advance(3_600_000);
    assertThat(outcomes()).containsExactly(Outcome.DIRECT);
  }

  @Test
  void thePunchStartsAtOnceIfTheRemoteNatIsOpen() {
    response = new Connect(response.candidates(), KAIKU_TOKEN, true);
    update(bob, INBOUND);
    assertThat(machine.events).contains(new ControlPunch(bob, new SimultaneousConnect.Start(0)));
    assertThat(plans().getFirst().openerTtl()).isZero();
  }

  @Test
  void retriesBackOffAndVaryTheStrategy() {
    update(bob, INBOUND);
    machine.advance(10_000);
    update(bob);
    update(bob, INBOUND);
    machine.advance(300_000);

    assertThat(plans()).extracting(Plan::openerTtl).containsExactly(3, 0, 3);
    assertThat(plans())
        .extracting(Plan::role)
        .containsExactly(Role.RESPONDER, Role.RESPONDER, Role.INITIATOR);
    assertThat(beginTimesMs.get(1) - beginTimesMs.get(0)).isGreaterThan(6_000 + 31_000);
    assertThat(beginTimesMs.get(2) - beginTimesMs.get(1)).isGreaterThan(6_000 + 31_000);
    assertThat(beginTimesMs.get(2) - beginTimesMs.get(0))
        .as("within the lifetime of one circuit")
        .isLessThan(110_000);
  }

  @Test
  void aPeerThatAlwaysFailsIsRetriedOnlyAsItsFailuresDecay() {
    update(bob, INBOUND);
    machine.advance(3_600_000);
    int firstHour = beginTimesMs.size();
    machine.advance(12 * 3_600_000);
    assertThat(firstHour).isLessThan(12);
    assertThat(beginTimesMs.size() - firstHour).isBetween(1, 24);
  }

  @Test
  void aHopelessPairIsSkippedAndTheReasonIsRecorded() {
    response = connect(KAIKU_TOKEN, SYMMETRIC, TCP, QUIC);
    update(bob, INBOUND);
    machine.advance(3_600_000);
    assertThat(plans()).isEmpty();
    assertThat(beliefs.why(bob))
        .singleElement()
        .asString()
        .contains("to symmetric NAT (hopeless): 5 %");
  }

  @Test
  void privateAddressesAndPrivilegedPortsAreNotPunched() {
    response =
        connect(
            KAIKU_TOKEN,
            CONE,
            "/ip4/127.0.0.1/tcp/4001",
            "/ip4/10.0.0.1/tcp/4001",
            "/ip4/224.0.0.1/tcp/4001",
            "/ip4/169.254.0.1/tcp/4001",
            "/ip6/::1/tcp/4001",
            "/ip4/9.9.9.9/tcp/22",
            "/ip4/9.9.9.9/tcp/0");
    update(bob, INBOUND);
    assertThat(plans()).isEmpty();
  }

  @Test
  void onePeerGetsThreeAttemptsOfEightDials() {
    update(bob, OUTBOUND);
    for (int i = 0; i < 290; i++) {
      machine.handle(new In.Asked<>(bob, i, withManyPorts("9.9." + i % 256 + ".1")));
      machine.handle(new In.Received<>(bob, new HolePunchMessage.Sync()));
      machine.advance(1_000);
    }
    assertThat(plans()).hasSize(3);
    assertThat(startLatestPunch().events(StartDial.class)).hasSize(8);
  }

  @Test
  void manyIdentitiesCannotFloodOneNetwork() {
    for (int i = 1; i <= 200; i++) {
      response = withManyPorts("9.9.9." + i);
      update(StateMachineDriver.newPeer(), INBOUND);
    }
    assertThat(plans().stream().mapToInt(plan -> plan.pairs().size()).sum()).isEqualTo(64);
  }

  @Test
  void successfulPunchesToOneNatAreNotLimited() {
    for (int i = 0; i < 200; i++) {
      PeerId peer = StateMachineDriver.newPeer();
      update(peer, INBOUND);
      update(peer, DIRECT);
    }
    assertThat(plans()).hasSize(200);
  }

  @Test
  void aPathIsDialedWhenItsConnectivityCheckSucceeds() {
    response = connect(KAIKU_TOKEN, CONE, QUIC);
    update(bob, INBOUND);
    var punch = startLatestPunch();
    Multiaddr otherPort = Port.withNumber(Multiaddr.of(QUIC), 5_555);
    Multiaddr thirdParty = Multiaddr.of("/ip4/6.6.6.6/udp/53/quic-v1");

    punch.command(new CheckReceived(thirdParty, true));
    punch.command(new CheckReceived(thirdParty, false));
    punch.command(new CheckReceived(otherPort, true));
    assertThat(punch.events(StartDial.class)).isEmpty();
    punch.command(new CheckReceived(otherPort, false));
    punch.command(new CheckReceived(otherPort, false));
    punch.advance(60_000);

    assertThat(punch.events(StartDial.class))
        .extracting(start -> start.dial().address())
        .containsExactly(otherPort);
    assertThat(punch.events(SimultaneousConnect.SendCheck.class))
        .hasSizeLessThan(12)
        .noneMatch(check -> check.to().equals(thirdParty));
  }

  @Test
  void theRoundTripIsMeasuredOnceAndOnlyOnACircuit() {
    update(StateMachineDriver.newPeer(), DIRECT);
    assertThat(machine.events).isEmpty();

    update(bob, OUTBOUND);
    update(bob, OUTBOUND);
    assertThat(machine.events)
        .containsExactly(
            new HolePuncher.RefreshPorts(bob), new HolePuncher.MeasureRtt(bob, OUTBOUND.id(), 3));
  }

  @Test
  void aPeerWithoutDcutrIsNotAwaited() {
    update(bob, OUTBOUND);
    assertThat(puncher.isUpgrading(bob)).isTrue();

    machine.command(new HolePuncher.PeerChanged(bob, List.of(OUTBOUND), false, false));
    assertThat(puncher.isUpgrading(bob)).isFalse();
  }

  @Test
  void aReconnectStopsThePunchWithoutRecordingAFailure() {
    update(bob, INBOUND);

    machine.command(new HolePuncher.PeerChanged(bob, List.of(OUTBOUND), true, true));

    assertThat(machine.events).contains(new ControlPunch(bob, new SimultaneousConnect.Stop(true)));
    assertThat(outcomes()).isEmpty();
  }

  @Test
  void privateAdvertisedAddressesAreDialedOnlyBehindTheSameNat() {
    List<Multiaddr> advertised = List.of(Multiaddr.of("/ip4/10.0.0.3/tcp/4001"));
    response = connect(KAIKU_TOKEN, CONE, "/ip4/5.5.5.5/tcp/4002");
    update(bob, INBOUND);
    response = connect(KAIKU_TOKEN, CONE);
    update(StateMachineDriver.newPeer(), INBOUND);

    var requests = machine.events(HolePuncher.DialAdvertised.class);
    assertThat(requests)
        .extracting(request -> request.isWorthDialing(advertised))
        .containsExactly(true, false);
    assertThat(requests).allMatch(request -> request.isWorthDialing(List.of(Multiaddr.of(TCP))));
  }

  @Test
  void aReplacedCircuitIsCheckedUntilItHasClosed() {
    update(bob, DIRECT, OUTBOUND);
    update(bob, DIRECT, OUTBOUND);
    machine.advance(10_000);
    update(bob, DIRECT);
    machine.advance(60_000);

    var close = new CloseIdleCircuits(bob, DIRECT.id(), List.of(OUTBOUND.id()));
    assertThat(machine.events).containsExactly(close, close);
  }

  @Test
  void ofTwoCircuitsTheLowerPeerIdClosesOneAfterThePunch() {
    update(bob, OUTBOUND, INBOUND);
    update(sortedIds.getFirst(), OUTBOUND, INBOUND);
    machine.advance(10_000);

    assertThat(machine.events(CloseIdleCircuits.class))
        .containsExactly(
            new CloseIdleCircuits(bob, OUTBOUND.id(), List.of()),
            new CloseIdleCircuits(bob, OUTBOUND.id(), List.of(INBOUND.id())));
  }

  @Test
  void everyPunchIsStoppedAndNoTimerRemainsAfterADisconnect() {
    List<List<ConnectionInfo>> states =
        List.of(
            List.of(),
            List.of(INBOUND),
            List.of(OUTBOUND),
            List.of(INBOUND, OUTBOUND),
            List.of(DIRECT, INBOUND),
            List.of(DIRECT));
    SeedRunner.each(
        100,
        seed -> {
          var random = new SplittableRandom(seed);
          PeerId peer = Identity.generate(KeyType.ED25519, random).peerId();
          machine.events.clear();
          for (int step = 0; step < 50; step++) {
            switch (random.nextInt(6)) {
              case 0 ->
                  machine.command(
                      new HolePuncher.PeerChanged(
                          peer, states.get(random.nextInt(6)), random.nextInt(4) == 0, true));
              case 1 -> machine.handle(new In.Asked<>(peer, step, response));
              case 2 -> machine.handle(new In.Received<>(peer, new HolePunchMessage.Sync()));
              case 3 ->
                  signal(peer, random.nextBoolean() ? Role.INITIATOR : Role.RESPONDER, response);
              case 4 -> machine.command(new HolePuncher.SignalledSync(peer));
              default -> machine.advance(random.nextInt(20_000));
            }
          }
          update(peer);

          assertThat(machine.events(ControlPunch.class))
              .filteredOn(control -> control.command() instanceof SimultaneousConnect.Stop)
              .hasSameSizeAs(plans());
          machine.events.clear();
          machine.advance(3_600_000);
          assertThat(machine.events).isEmpty();
        });
  }

  @Test
  void aSignalledInitiatorKeepsItsNatOpenUntilSync() {
    signal(bob, Role.INITIATOR, connect(KAIKU_TOKEN, CONE, QUIC));
    var outcome = machine.events(HolePuncher.SignalledOutcome.class).getFirst();
    assertThat(outcome.isPromising()).isTrue();
    assertThat(outcome.response().opened()).isTrue();

    machine.advance(16_000);
    assertThat(plans()).hasSize(4).containsOnly(plans().getFirst());
    machine.command(new HolePuncher.SignalledSync(bob));
    assertThat(machine.events).endsWith(new ControlPunch(bob, new SimultaneousConnect.Start(0)));

    machine.advance(10_000);
    update(bob, DIRECT);
    assertThat(plans()).hasSize(4);
    assertThat(outcomes()).containsExactly(Outcome.DIRECT);
    assertThat(machine.sent).isEmpty();
  }

  @Test
  void aSignalledPunchIsRetriedOnlyOverACircuit() {
    PeerId unconnected = sortedIds.getFirst();
    signal(unconnected, Role.RESPONDER, response);
    signal(bob, Role.RESPONDER, response);
    update(bob, INBOUND);
    machine.advance(70_000);

    assertThat(plans()).extracting(Plan::peer).containsExactly(unconnected, bob, bob);
    assertThat(puncher.isUpgrading(unconnected)).isFalse();
  }

  @Test
  void aHopelessSignalledPunchLeavesTheWayToADial() {
    signal(bob, Role.INITIATOR, connect(KAIKU_TOKEN, SYMMETRIC, QUIC));
    assertThat(plans()).isEmpty();
    assertThat(machine.events(HolePuncher.SignalledOutcome.class).getFirst().isPromising())
        .isFalse();
  }

  @Test
  void ifSignalledHandshakesCrossTheLowerPeerIdBecomesTheResponder() {
    for (PeerId peer : List.of(sortedIds.getFirst(), bob)) {
      signal(peer, Role.INITIATOR, response);
      signal(peer, Role.RESPONDER, response);
    }
    assertThat(plans())
        .extracting(Plan::role)
        .containsExactly(Role.INITIATOR, Role.INITIATOR, Role.RESPONDER);
    assertThat(plans().getLast().peer()).isEqualTo(bob);
  }

  @Test
  void messagesAreDecodedWithinLimits() throws MalformedException {
    Connect valid = connect(KAIKU_TOKEN, SYMMETRIC, TCP, QUIC);
    assertThat(HolePunchMessage.decode(valid.encode())).isEqualTo(valid);
    assertThat(((Connect) HolePunchMessage.decode(withManyPorts("9.9.9.9").encode())).candidates())
        .hasSize(16);
    Connect mixed =
        connect(
            KAIKU_TOKEN,
            CONE,
            "/dns4/victim.example/tcp/4001",
            TCP + "/p2p/" + bob + "/p2p-circuit",
            TCP + "/p2p/" + bob);
    assertThat(HolePunchMessage.decode(mixed.encode())).isEqualTo(connect(KAIKU_TOKEN, CONE, TCP));
    Connect huge =
        new Connect(Collections.nCopies(10_000, valid.candidates().getFirst()), KAIKU_TOKEN, false);
    assertThatThrownBy(() -> HolePunchMessage.decode(huge.encode()))
        .isInstanceOf(MalformedException.class);
  }

  /** Passes a CONNECT from a channel that delays messages by up to 8 s. */
  private void signal(PeerId peer, Role role, Connect remote) {
    var local = new HolePuncher.LocalCandidates(ports, KAIKU_TOKEN);
    machine.command(new HolePuncher.SignalledConnect(peer, role, local, remote, 200, 8_000));
  }

  /** Sets the connections of a peer, the preferred one first. */
  private void update(PeerId peer, ConnectionInfo... connections) {
    machine.command(new HolePuncher.PeerChanged(peer, List.of(connections), false, true));
  }

  private List<Plan> plans() {
    return machine.events(BeginPunch.class).stream().map(BeginPunch::plan).toList();
  }

  private List<Outcome> outcomes() {
    return machine.events(HolePuncher.AttemptEnded.class).stream()
        .map(ended -> ended.attempt().outcome())
        .toList();
  }

  private StateMachineDriver<
          SimultaneousConnect.Command, Void, SimultaneousConnect.Timer, SimultaneousConnect.Event>
      startLatestPunch() {
    var punch = new StateMachineDriver<>(new SimultaneousConnect(plans().getLast()));
    punch.command(new SimultaneousConnect.OpenNat());
    punch.command(new SimultaneousConnect.Start(0));
    return punch;
  }

  private static Connect withManyPorts(String host) {
    return connect(
        Bytes.EMPTY,
        CONE,
        IntStream.range(2_000, 2_100)
            .mapToObj(port -> "/ip4/" + host + "/tcp/" + port)
            .toArray(String[]::new));
  }

  private static Connect connect(Bytes token, Nat nat, String... addresses) {
    return new Connect(
        Stream.of(addresses).map(address -> new Candidate(Multiaddr.of(address), nat)).toList(),
        token,
        false);
  }
}
