package io.kaiku.persona.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.persona.core.CallSimulation.Member;
import io.kaiku.persona.core.SignalEvent.Cause;
import io.kaiku.persona.core.SignalEvent.Disclosed;
import io.kaiku.persona.core.SignalEvent.Failed;
import io.kaiku.persona.core.SignalEvent.Failure;
import io.kaiku.persona.core.SignalEvent.Publish;
import io.kaiku.persona.core.SignalEvent.Requested;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests calls over a channel that loses, repeats and delays messages, and that attackers write to.
 */
class SignallingSimTest {
  private final CallSimulation sim = new CallSimulation(1);
  private final Member alice = sim.add();
  private final Member bob = sim.add();

  @Test
  void aCallTakesFourMessagesAndDisclosesEachSideOnlyToTheOther() {
    Member carol = sim.add();
    Bytes call = alice.call(bob);
    sim.run(1_000);

    assertThat(alice.isEstablished(call)).isTrue();
    assertThat(bob.events(Requested.class))
        .singleElement()
        .extracting(Requested::persona, Requested::service)
        .containsExactly(alice.card.id(), "weather");
    assertThat(alice.events(Disclosed.class))
        .containsExactly(new Disclosed(call, bob.disclosure(), 100));
    assertThat(bob.events(Disclosed.class))
        .extracting(Disclosed::remote)
        .containsExactly(alice.disclosure());
    sim.assertNoStateRemains();
    assertThat(sim.published).hasSize(4).allMatch(message -> message.size() == 1_024);
    assertThat(carol.events).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 3})
  void aCallSurvivesThreeLossesOfAnyMessage(int lostKind) {
    // Only the sender's retransmissions are counted, so that the index identifies the kind.
    Member sender = lostKind % 2 == 0 ? alice : bob;
    int first = lostKind / 2;
    sim.delays =
        message -> {
          int index =
              sender.events(Publish.class).stream().map(Publish::message).toList().indexOf(message);
          return index >= first && index < first + 3 ? List.of() : List.of(50L);
        };
    Bytes call = alice.call(bob);
    sim.assertNoStateRemains();

    assertThat(alice.isEstablished(call)).isTrue();
    assertThat(bob.events(Requested.class)).hasSize(1);
    assertThat(sender.events(Publish.class)).hasSize(5);
  }

  @ParameterizedTest
  @ValueSource(longs = {1_000, 8_000})
  void everyCallEndsOnceOnAnUnreliableChannel(long maxDelayMs) {
    List<Boolean> outcomes = new ArrayList<>();
    SeedRunner.each(
        6,
        seed -> {
          var lossy = new CallSimulation(seed);
          lossy.route = new ChannelRoute("ledger", maxDelayMs, Optional.empty());
          lossy.delays =
              message ->
                  lossy.random.nextInt(5) == 0
                      ? List.of()
                      : lossy
                          .random
                          .longs(lossy.random.nextInt(1, 3), 0, maxDelayMs)
                          .boxed()
                          .toList();
          List<Member> members =
              lossy.random.longs(3, -15_000, 15_000).mapToObj(lossy::add).toList();
          lossy.run(30_000);
          Map<Bytes, Integer> callers = new LinkedHashMap<>();
          for (int i = 0; i < 6; i++) {
            callers.put(members.get(i % 3).call(members.get((i + 1) % 3)), i % 3);
            lossy.run(lossy.random.nextLong(maxDelayMs));
          }
          lossy.assertNoStateRemains();

          callers.forEach(
              (call, index) -> {
                Member caller = members.get(index);
                assertThat(caller.events(SignalEvent.Progress.class))
                    .filteredOn(
                        event ->
                            event.call().equals(call)
                                && (event instanceof Failed
                                    || event instanceof SignalEvent.Established))
                    .hasSize(1);
                assertThat(caller.events(Disclosed.class))
                    .filteredOn(event -> event.call().equals(call))
                    .allMatch(
                        event -> event.remote().equals(members.get((index + 1) % 3).disclosure()));
                outcomes.add(caller.isEstablished(call));
              });
          members.forEach(
              member -> assertThat(member.events(Requested.class)).hasSizeLessThanOrEqualTo(2));
        });
    assertThat(Collections.frequency(outcomes, true))
        .isGreaterThanOrEqualTo(outcomes.size() * 9 / 10);
  }

  @Test
  void aRefusalIsSilentAndDecidedOnce() {
    bob.accepts = false;
    Bytes call = alice.call(bob);
    sim.assertNoStateRemains();

    assertThat(alice.events(Failed.class)).containsExactly(new Failed(call, Failure.UNANSWERED));
    assertThat(bob.events(Requested.class)).hasSize(1);
    assertThat(bob.events(Publish.class)).isEmpty();
  }

  @Test
  void thePunchHasAHeadStartOverTheCallersDialAndThatOverTheCallees() {
    sim.connects = false;
    Bytes call = alice.call(bob);
    sim.run(Signalling.PUNCH_HEAD_START_MS);
    assertThat(alice.events)
        .contains(new SignalEvent.Synced(call))
        .doesNotContain(new SignalEvent.Dial(call));
    sim.run(300);
    assertThat(alice.events).contains(new SignalEvent.Dial(call));
    assertThat(bob.events(SignalEvent.Dial.class)).isEmpty();

    sim.assertNoStateRemains();
    assertThat(bob.events(SignalEvent.Dial.class)).hasSize(1);
    assertThat(alice.events).endsWith(new Failed(call, Failure.NOT_CONNECTED));
  }

  @Test
  void replaysGetNoResponseAtAnyTime() {
    Member fast = sim.add(29_000);
    fast.call(bob);
    // The replays begin while the call is still being set up.
    for (long waitMs : new long[] {60, 60, 60, 60, 1_000, 30_000, 58_000, 29_000, 10_000, 60_000}) {
      sim.run(waitMs);
      for (Bytes message : List.copyOf(sim.published)) {
        fast.deliver(message);
        bob.deliver(message);
      }
    }
    sim.assertNoStateRemains();

    assertThat(sim.published).hasSize(4);
    assertThat(bob.events(Requested.class)).hasSize(1);
    assertThat(bob.dropped(Cause.REPEATED)).isPositive();
    assertThat(bob.dropped(Cause.EXPIRED)).isPositive();
  }

  @Test
  void aRestartedPersonaDropsTheRequestsOfItsPredecessor() {
    alice.call(bob);
    sim.run(1_000);
    bob.restart();
    bob.deliver(sim.published.getFirst());
    sim.run(1_000);
    assertThat(bob.dropped(Cause.EXPIRED)).isOne();
    assertThat(sim.published).hasSize(4);

    Bytes next = alice.call(bob); // with a tag that Bob no longer knows
    sim.run(1_000);
    assertThat(alice.isEstablished(next)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(longs = {-200_000, 31_000})
  void aRequestFromAClockThatIsTooFarOffIsDropped(long skewMs) {
    sim.run(300_000);
    sim.add(skewMs).call(bob);
    sim.run(1_000);
    assertThat(bob.events).containsExactly(new SignalEvent.Dropped(Cause.EXPIRED));
  }

  @Test
  void aResponseOnAnotherChannelHasNoEffect() {
    sim.delays = message -> List.of();
    alice.call(bob);
    sim.run(1);
    bob.deliver(sim.published.getLast());
    sim.run(1);
    Bytes answer = sim.published.getLast();

    alice.tell(
        new SignalCommand.Deliver(new ChannelRoute("door", 1_000, Optional.empty()), answer));
    sim.run(1);
    assertThat(alice.events).hasSize(1);
    alice.deliver(answer);
    sim.run(1);
    assertThat(alice.events(Disclosed.class)).hasSize(1);
  }

  @Test
  void anObserverCannotUseUpATagByCopyingIt() {
    sim.delays =
        message -> {
          Bytes forged = message.slice(0, Tags.BYTES).concat(sim.randomBytes(1_024 - Tags.BYTES));
          alice.deliver(forged);
          bob.deliver(forged);
          return List.of(50L);
        };
    Bytes call = alice.call(bob);
    sim.run(1_000);
    assertThat(alice.isEstablished(call)).isTrue();
  }

  @Test
  void aFloodStopsNeitherAnEarlierCallerNorAnotherChannel() {
    Member stranger = sim.add();
    alice.call(bob);
    sim.run(5_000);

    sim.delays = message -> List.of(0L);
    flood(sim.route, Signalling.TRIALS_PER_SECOND + 10);
    Bytes again = alice.call(bob);
    Bytes drowned = stranger.call(bob);
    Bytes atDoor = stranger.call(bob.card, new ChannelRoute("door", 1_000, Optional.empty()));
    sim.run(500);

    assertThat(bob.dropped(Cause.RATE_LIMITED)).isGreaterThan(10);
    assertThat(alice.isEstablished(again)).isTrue();
    assertThat(stranger.isEstablished(atDoor)).isTrue();
    assertThat(stranger.isEstablished(drowned)).isFalse();
  }

  @Test
  void oneNeighbourGetsAQuarterOfTheTrialDecryptions() {
    flood(sim.route.via(SimPeer.numbered(1)), 2 * Signalling.TRIALS_PER_SECOND);
    bob.tell(
        new SignalCommand.Deliver(
            sim.route.via(SimPeer.numbered(2)), sim.request(alice.keys, bob.card)));
    sim.run(1);

    assertThat(bob.dropped(Cause.RATE_LIMITED)).isEqualTo(Signalling.TRIALS_PER_SECOND * 7 / 4);
    assertThat(bob.events(Requested.class)).hasSize(1);
  }

  @Test
  void validRequestsFromStrangersLeaveRoomForContacts() {
    bob.contacts.add(alice.card.id());
    sim.delays = message -> List.of();
    PersonaKeys persistent = CallSimulation.keys(sim.random);
    for (int i = 0; i < 20; i++) {
      bob.deliver(sim.request(persistent, bob.card));
    }
    sim.run(1);
    assertThat(bob.events(Requested.class)).hasSize(Signalling.MAX_PENDING_PER_CALLER);
    for (int i = 0; i < Signalling.MAX_PENDING_CALLS; i++) {
      bob.deliver(sim.request(CallSimulation.keys(sim.random), bob.card));
    }
    sim.run(1);
    assertThat(bob.events(Requested.class)).hasSize(Signalling.MAX_PENDING_CALLS / 2);

    sim.delays = message -> List.of(50L);
    Bytes call = alice.call(bob);
    sim.run(1_000);
    assertThat(alice.isEstablished(call)).isTrue();
    sim.delays = message -> List.of();
    sim.assertNoStateRemains();
  }

  @Test
  void theNumberOfOwnCallsIsLimited() {
    sim.delays = message -> List.of();
    List<Bytes> calls =
        Stream.generate(() -> alice.call(bob)).limit(Signalling.MAX_PENDING_CALLS + 1).toList();
    sim.run(1);
    assertThat(alice.events(Failed.class))
        .containsExactly(new Failed(calls.getLast(), Failure.TOO_MANY_CALLS));
  }

  @Test
  void aCardWithAKeyOfLowOrderFailsTheCall() {
    var weak =
        new SignedCard(
            bob.card.persona(), Bytes.wrap(new byte[32]), bob.card.content(), Bytes.EMPTY);
    Bytes call = alice.call(weak, sim.route);
    sim.assertNoStateRemains();
    assertThat(alice.events).containsExactly(new Failed(call, Failure.UNUSABLE_KEY));
  }

  @Test
  void anOfferIsRepeatedUntilItIsWithdrawnAndItsReplaysAreDropped() {
    bob.tell(new SignalCommand.Offer(List.of(sim.route), bob.card, "weather", "free"));
    sim.run(31_000);
    bob.tell(new SignalCommand.Withdraw("weather"));
    sim.published.forEach(alice::deliver);
    sim.run(600_000);
    Member late = sim.add();
    sim.published.forEach(late::deliver);
    sim.run(1);

    assertThat(alice.events(SignalEvent.Offered.class))
        .extracting(SignalEvent.Offered::offer)
        .containsExactly(
            new SignedOffer(bob.card, "weather", "free", CallSimulation.EPOCH_MS),
            new SignedOffer(bob.card, "weather", "free", CallSimulation.EPOCH_MS + 30_000));
    assertThat(alice.dropped(Cause.REPEATED)).isEqualTo(2);
    assertThat(late.events).containsOnly(new SignalEvent.Dropped(Cause.EXPIRED));
    assertThat(bob.events(SignalEvent.Offered.class)).isEmpty();
  }

  @Test
  void forgedOffersAreDroppedAtALimitedCost() {
    Identity forger = CallSimulation.keys(sim.random).identity();
    Bytes forged = new SignedOffer(bob.card, "weather", "pay me", sim.nowMs()).encode(forger);
    for (int i = 0; i < Offers.VERIFICATIONS_PER_SECOND + 50; i++) {
      alice.deliver(forged);
    }
    Bytes call = bob.call(alice);
    sim.run(1_000);

    assertThat(alice.events(SignalEvent.Offered.class)).isEmpty();
    assertThat(alice.dropped(Cause.MALFORMED)).isEqualTo(Offers.VERIFICATIONS_PER_SECOND);
    assertThat(alice.dropped(Cause.RATE_LIMITED)).isEqualTo(50);
    assertThat(bob.isEstablished(call)).isTrue();
  }

  private void flood(ChannelRoute route, int count) {
    for (int i = 0; i < count; i++) {
      bob.tell(new SignalCommand.Deliver(route, sim.randomBytes(1_024)));
    }
  }
}
