package io.kaiku.identify.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.identify.core.Identify.Command;
import io.kaiku.identify.core.Identify.Timer;
import io.kaiku.identify.core.IdentifyEvent.Cause;
import io.kaiku.identify.core.IdentifyEvent.Identified;
import io.kaiku.identify.core.IdentifyEvent.Ignored;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.record.SignedEnvelope;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class IdentifyTest {
  private static final Multiaddr OBSERVED = Multiaddr.of("/ip4/203.0.113.7/tcp/9");
  private static final PeerLink LINK =
      new PeerLink(Direction.INBOUND, Identify.ID, false, OBSERVED);

  private final IdentifyTestPeer self = IdentifyTestPeer.number(1);
  private final IdentifyTestPeer friend = IdentifyTestPeer.number(2);
  private final IdentifyTestPeer other = IdentifyTestPeer.number(3);
  private final Identify machine = new Identify(self.own(Identify.ID));
  private long nowMs = Long.MAX_VALUE - 10_000;

  /** Questions and pushes of the machine that nobody has answered yet. */
  private final Map<PeerId, Long> asked = new HashMap<>();

  private final Map<PeerId, Long> told = new HashMap<>();

  private List<Out<IdentifyRpc, Timer, IdentifyEvent>> handle(In<Command, IdentifyRpc, Timer> in) {
    var outbox = new Outbox<IdentifyRpc, Timer, IdentifyEvent>();
    machine.handle(in, nowMs, outbox);
    var effects = new ArrayList<Out<IdentifyRpc, Timer, IdentifyEvent>>();
    outbox.drain(effects::add);
    for (var effect : effects) {
      if (effect
          instanceof Out.Ask<IdentifyRpc, Timer, IdentifyEvent>(var to, long number, var what)) {
        var open = what instanceof IdentifyRpc.Who ? asked : told;
        assertThat(open.put(to, number)).as("one at a time").isNull();
      }
    }
    return effects;
  }

  private void up(IdentifyTestPeer peer) {
    assertThat(handle(new In.PeerUp<>(peer.id(), LINK))).hasSize(1);
    assertThat(asked).containsKey(peer.id());
  }

  /** What a peer pushes. */
  private List<IdentifyEvent> push(IdentifyTestPeer from, IdentifyMessage message) {
    var effects = handle(new In.Asked<>(from.id(), 1, new IdentifyRpc.Said(7, message, false)));
    assertThat(effects).contains(new Out.Reply<>(1, new IdentifyRpc.Heard()));
    return events(effects);
  }

  /** Has a peer answer the question that is open, or one more. */
  private List<Out<IdentifyRpc, Timer, IdentifyEvent>> answer(
      IdentifyTestPeer from, IdentifyMessage message) {
    if (!asked.containsKey(from.id())) {
      handle(new In.Do<>(new Command.Ask(from.id())));
    }
    var said = new IdentifyRpc.Said(7, message, false);
    return handle(new In.Answered<>(asked.remove(from.id()), said));
  }

  private List<IdentifyEvent> report(IdentifyMessage message) {
    return events(answer(friend, message));
  }

  private Identified identified(List<IdentifyEvent> events) {
    return events.stream()
        .filter(Identified.class::isInstance)
        .map(Identified.class::cast)
        .reduce((one, two) -> two)
        .orElseThrow();
  }

  private static List<IdentifyEvent> events(List<Out<IdentifyRpc, Timer, IdentifyEvent>> effects) {
    return effects.stream()
        .filter(out -> out instanceof Out.Emit)
        .map(out -> ((Out.Emit<IdentifyRpc, Timer, IdentifyEvent>) out).event())
        .toList();
  }

  /** Who is told which protocols we speak. */
  private static Map<PeerId, List<String>> pushes(
      List<Out<IdentifyRpc, Timer, IdentifyEvent>> effects) throws MalformedException {
    var pushes = new HashMap<PeerId, List<String>>();
    for (var effect : effects) {
      if (effect
          instanceof
          Out.Ask<IdentifyRpc, Timer, IdentifyEvent>(
              var to,
              long number,
              IdentifyRpc.Telling(var message))) {
        assertThat(decoded(message).observedAddress()).isNull();
        pushes.put(to, decoded(message).protocols());
      }
    }
    return pushes;
  }

  private List<Out<IdentifyRpc, Timer, IdentifyEvent>> heard(IdentifyTestPeer peer) {
    return handle(new In.Answered<>(told.remove(peer.id()), new IdentifyRpc.Heard()));
  }

  private static IdentifyMessage decoded(Bytes message) throws MalformedException {
    var reader = new IdentifyReader();
    reader.add(message);
    return reader.result();
  }

  @Test
  void asksWhoeverComes() {
    assertThat(handle(new In.PeerUp<>(friend.id(), LINK)))
        .containsExactly(new Out.Ask<>(friend.id(), 1, new IdentifyRpc.Who(null)));
  }

  @Test
  void answersWithEverythingAndWhereItSeesTheOther() throws MalformedException {
    up(friend);
    var effects = handle(new In.Asked<>(friend.id(), 4, new IdentifyRpc.Who(OBSERVED)));

    assertThat(effects).hasSize(1);
    var reply = (Out.Reply<IdentifyRpc, Timer, IdentifyEvent>) effects.getFirst();
    assertThat(reply.exchange()).isEqualTo(4);
    assertThat(decoded(((IdentifyRpc.Telling) reply.answer()).message()))
        .isEqualTo(
            new IdentifyMessage(
                self.key(),
                List.of(self.address()),
                List.of(Identify.ID),
                OBSERVED,
                "ipfs/0.1.0",
                "kaiku/0.1.0",
                self.sealed(1)));
  }

  @Test
  void tellsWhatAPeerSaysOfItself() {
    up(friend);
    var message = friend.message(5);

    assertThat(report(message))
        .containsExactly(
            new Identified(friend.id(), message, List.of(friend.address()), friend.record(5)),
            new IdentifyEvent.ObservedAs(friend.id(), 7, Multiaddr.of("/ip4/198.51.100.1/tcp/5")));
  }

  @Test
  void tellsThatAPeerDidNotAnswer() {
    up(friend);
    var shy = new Reason(ErrorCode.NO_ERROR, "it is shy");

    assertThat(handle(new In.Failed<>(asked.remove(friend.id()), shy)))
        .containsExactly(new Out.Emit<>(new IdentifyEvent.Unanswered(friend.id(), "it is shy")));
  }

  @Test
  void aPeerThatGoesBeforeItAnswersHasNotAnswered() {
    up(friend);
    assertThat(events(handle(new In.PeerDown<>(friend.id()))))
        .containsExactly(new IdentifyEvent.Unanswered(friend.id(), "it went before it answered"));
    asked.clear();
    up(friend);
    report(friend.message(1));
    assertThat(handle(new In.PeerDown<>(friend.id()))).isEmpty();
  }

  @Test
  void asksAgainWhenTold() {
    assertThat(events(handle(new In.Do<>(new Command.Ask(friend.id())))))
        .containsExactly(new IdentifyEvent.Unanswered(friend.id(), "there is no connection to it"));
    up(friend);
    report(friend.message(1));

    assertThat(handle(new In.Do<>(new Command.Ask(friend.id()))))
        .containsExactly(new Out.Ask<>(friend.id(), 2, new IdentifyRpc.Who(null)));
  }

  @Test
  void asksNotAgainWhileAQuestionIsOpen() {
    up(friend);
    assertThat(handle(new In.Do<>(new Command.Ask(friend.id())))).isEmpty();
  }

  @Test
  void takesTheObservedAddressWithoutThePeer() {
    up(friend);
    var js =
        new IdentifyMessage(
            null, List.of(), List.of(), OBSERVED.withPeerId(self.id()), null, null, null);

    assertThat(report(js)).contains(new IdentifyEvent.ObservedAs(friend.id(), 7, OBSERVED));
  }

  @Test
  void keepsBareAddressesOfThePeerAndOfNoOther() {
    up(friend);
    var bare = Multiaddr.of("/ip4/192.0.2.9/tcp/1");
    var relayed =
        Multiaddr.of("/ip4/192.0.2.9/tcp/2")
            .withPeerId(other.id())
            .encapsulate(Multiaddr.of("/p2p-circuit"));
    var events =
        report(
            IdentifyTestPeer.addresses(
                List.of(
                    bare,
                    friend.address().withPeerId(friend.id()),
                    friend.address(),
                    bare.withPeerId(other.id()),
                    relayed.withPeerId(friend.id()),
                    relayed.withPeerId(other.id()),
                    Multiaddr.of("/p2p/" + friend.id()))));

    assertThat(identified(events).addresses()).containsExactly(bare, friend.address(), relayed);
    assertThat(events).contains(new Ignored(friend.id(), Cause.OTHER_PEERS_ADDRESS));
  }

  static Stream<Bytes> wrongKeys() {
    return Stream.of(IdentifyTestPeer.number(3).key(), Bytes.utf8("not a key"), Bytes.EMPTY);
  }

  @ParameterizedTest
  @MethodSource("wrongKeys")
  void ignoresAKeyThatTheConnectionDidNotProve(Bytes wrong) {
    up(friend);
    var said = friend.message(1).updatedBy(IdentifyTestPeer.key(wrong));
    var events = report(said);

    assertThat(events).contains(new Ignored(friend.id(), Cause.WRONG_PUBLIC_KEY));
    assertThat(identified(events).message().publicKey()).isNull();
    assertThat(identified(events).message().protocols()).isEqualTo(said.protocols());
    assertThat(identified(events).record()).isEqualTo(friend.record(1));
  }

  static Stream<Bytes> badRecords() {
    var victim = IdentifyTestPeer.number(2);
    var liar = IdentifyTestPeer.number(3);
    var sealed = victim.sealed(1);
    var tampered = sealed.toArray();
    tampered[tampered.length - 1] ^= 1;
    return Stream.of(
        Bytes.utf8("garbage"),
        Bytes.EMPTY,
        Bytes.wrap(tampered),
        liar.sealed(1),
        SignedEnvelope.seal(
                liar.identity(),
                "libp2p-peer-record",
                Bytes.fromHex("0301"),
                payloadOf(victim.sealed(1)))
            .encoded(),
        SignedEnvelope.seal(
                victim.identity(), "another-domain", Bytes.fromHex("0301"), payloadOf(sealed))
            .encoded(),
        SignedEnvelope.seal(
                victim.identity(), "libp2p-peer-record", Bytes.fromHex("0302"), payloadOf(sealed))
            .encoded());
  }

  private static Bytes payloadOf(Bytes sealed) {
    try {
      return SignedEnvelope.open(sealed, "libp2p-peer-record").payload();
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }

  @ParameterizedTest
  @MethodSource("badRecords")
  void aBadRecordIsIgnoredAndTheRestStands(Bytes bad) {
    up(friend);
    var events = report(friend.message(1).updatedBy(IdentifyTestPeer.record(bad)));

    assertThat(events).contains(new Ignored(friend.id(), Cause.BAD_RECORD));
    assertThat(identified(events).record()).isNull();
    assertThat(identified(events).addresses()).containsExactly(friend.address());
    assertThat(identified(events).message().agentVersion()).isEqualTo("someone/2");
  }

  @Test
  void opensTheRecordOfTheRfcToo() {
    up(friend);
    var legacy =
        SignedEnvelope.seal(
                friend.identity(),
                "libp2p-routing-state",
                Bytes.utf8("/libp2p/routing-state-record"),
                payloadOf(friend.sealed(9)))
            .encoded();

    assertThat(identified(report(IdentifyTestPeer.record(legacy))).record())
        .isEqualTo(friend.record(9));
  }

  @Test
  void takesARecordOnlyIfItIsNewer() {
    up(friend);
    assertThat(identified(report(friend.message(5))).record()).isEqualTo(friend.record(5));

    var same = report(friend.message(5));
    assertThat(identified(same).record()).isNull();
    assertThat(same).noneMatch(event -> event instanceof Ignored);

    var older = report(friend.message(4));
    assertThat(identified(older).record()).isNull();
    assertThat(older).contains(new Ignored(friend.id(), Cause.OLD_RECORD));

    assertThat(identified(report(friend.message(-1))).record())
        .as("sequence numbers are unsigned")
        .isEqualTo(friend.record(-1));
  }

  @Test
  void aPushThatSaysOnlyAPartLeavesTheRest() {
    up(friend);
    report(friend.message(1));
    var after = identified(push(friend, IdentifyTestPeer.protocols("/new/1.0.0")));

    assertThat(after.message().protocols()).containsExactly("/new/1.0.0");
    assertThat(after.message().agentVersion()).isEqualTo("someone/2");
    assertThat(after.addresses()).containsExactly(friend.address());
    assertThat(after.message().publicKey()).as("only as it came").isNull();
  }

  @Test
  void believesTenPushesAtOnceAndThenOneInFiveSeconds() {
    up(friend);
    var news = IdentifyTestPeer.protocols("/p");
    var tooMany = new Ignored(friend.id(), Cause.PUSH_RATE);

    for (int i = 0; i < 10; i++) {
      assertThat(push(friend, news)).hasSize(1).doesNotContain(tooMany);
    }
    assertThat(push(friend, news)).containsExactly(tooMany);
    nowMs += 4_999;
    assertThat(push(friend, news)).containsExactly(tooMany);
    nowMs += 1;
    assertThat(push(friend, news)).doesNotContain(tooMany);
    assertThat(push(friend, news)).containsExactly(tooMany);
  }

  @Test
  void believesABoundedNumberOfPushesOfAllPeersTogether() {
    var news = IdentifyTestPeer.protocols("/p");
    int believed = 0;
    for (int n = 0; n < 201; n++) {
      var peer = IdentifyTestPeer.number(1_000 + n);
      up(peer);
      for (int i = 0; i < 10; i++) {
        believed += (int) push(peer, news).stream().filter(Identified.class::isInstance).count();
      }
    }

    assertThat(believed).isEqualTo(2_000);
  }

  @Test
  void pushesOnceForManyChangesAndOnlyToThoseThatUnderstand() throws MalformedException {
    up(friend);
    up(other);
    report(friend.message(1));
    answer(other, IdentifyTestPeer.protocols(Identify.ID));

    assertThat(handle(new In.Do<>(new Command.Own(self.own("/one")))))
        .containsExactly(new Out.After<>(100, Timer.PUSH_DUE));
    assertThat(handle(new In.Do<>(new Command.Own(self.own("/two"))))).isEmpty();

    assertThat(pushes(handle(new In.Fired<>(Timer.PUSH_DUE))))
        .isEqualTo(Map.of(friend.id(), List.of("/two")));
  }

  @Test
  void whatChangesDuringAPushIsPushedAfterIt() throws MalformedException {
    up(friend);
    report(IdentifyTestPeer.protocols(Identify.PUSH));
    handle(new In.Do<>(new Command.Own(self.own("/one"))));
    handle(new In.Fired<>(Timer.PUSH_DUE));
    handle(new In.Do<>(new Command.Own(self.own("/two"))));
    assertThat(handle(new In.Fired<>(Timer.PUSH_DUE))).isEmpty();

    assertThat(pushes(heard(friend))).isEqualTo(Map.of(friend.id(), List.of("/two")));
    assertThat(heard(friend)).isEmpty();
  }

  @Test
  void whatChangesTooOftenForOthersToBelieveIsPushedTogether() throws MalformedException {
    up(friend);
    report(IdentifyTestPeer.protocols(Identify.PUSH));
    int pushes = 0;
    for (int change = 0; change < 20; change++) {
      handle(new In.Do<>(new Command.Own(self.own("/change/" + change))));
      nowMs += 100;
      if (!pushes(handle(new In.Fired<>(Timer.PUSH_DUE))).isEmpty()) {
        pushes++;
        heard(friend);
      }
    }
    assertThat(pushes).isEqualTo(8);

    nowMs += 5_000;
    assertThat(pushes(handle(new In.Fired<>(Timer.PUSH_DUE))))
        .isEqualTo(Map.of(friend.id(), List.of("/change/19")));
  }

  @Test
  void whatAFormerLifeHasNotToldAnyMoreIsPushed() throws MalformedException {
    up(friend);
    handle(new In.Do<>(new Command.Own(self.own(Identify.ID))));

    assertThat(pushes(answer(friend, IdentifyTestPeer.protocols(Identify.PUSH))))
        .isEqualTo(Map.of(friend.id(), List.of(Identify.ID)));
  }

  @Test
  void pushesNothingWhenNothingChanged() {
    assertThat(handle(new In.Do<>(new Command.Own(self.own(Identify.ID))))).isEmpty();
  }

  @Test
  void asksAgainWhenAPushHasOvertakenTheAnswer() {
    up(friend);
    push(friend, friend.own("/old", "/new"));

    assertThat(report(friend.own("/old"))).isEmpty();
    assertThat(asked).containsKey(friend.id());
    assertThat(report(friend.own("/old", "/new"))).hasAtLeastOneElementOfType(Identified.class);
  }

  @Test
  void pushesNothingToWhoHasAskedSince() {
    up(friend);
    report(friend.message(1));
    handle(new In.Do<>(new Command.Own(self.own("/one"))));
    handle(new In.Asked<>(friend.id(), 1, new IdentifyRpc.Who(OBSERVED)));

    assertThat(handle(new In.Fired<>(Timer.PUSH_DUE))).isEmpty();
  }

  @Test
  void tellsTheChangeToWhoTurnsOutToUnderstandPushesLater() throws MalformedException {
    up(friend);
    handle(new In.Do<>(new Command.Own(self.own("/one"))));
    assertThat(handle(new In.Fired<>(Timer.PUSH_DUE))).isEmpty();

    assertThat(pushes(answer(friend, friend.message(1))))
        .isEqualTo(Map.of(friend.id(), List.of("/one")));
    heard(friend);
    assertThat(pushes(answer(friend, friend.message(1)))).isEmpty();
  }

  @Test
  void hearsNothingOfPeersThatAreNotThere() {
    assertThat(push(friend, friend.message(1)))
        .containsExactly(new Ignored(friend.id(), Cause.PUSH_RATE));
    up(friend);
    report(friend.message(5));
    handle(new In.Do<>(new Command.Ask(friend.id())));
    handle(new In.PeerDown<>(friend.id()));
    assertThat(report(friend.message(6))).isEmpty();

    up(friend);
    assertThat(identified(report(friend.message(1))).record())
        .as("another life begins anew")
        .isEqualTo(friend.record(1));
  }

  @Test
  void saysHowMuchDidNotFit() {
    var many =
        IntStream.range(0, 400).mapToObj(n -> "/protocol/number/" + n).toArray(String[]::new);
    handle(new In.Do<>(new Command.Own(self.own(many))));
    up(friend);
    var effects = handle(new In.Asked<>(friend.id(), 1, new IdentifyRpc.Who(OBSERVED)));

    assertThat(events(effects)).hasSize(1).first().isInstanceOf(IdentifyEvent.Trimmed.class);
  }
}
