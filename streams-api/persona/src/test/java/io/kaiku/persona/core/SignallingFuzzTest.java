package io.kaiku.persona.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.HpkeKeyPair;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.persona.core.CallSimulation.Member;
import io.kaiku.simkit.SeedRunner;
import java.util.List;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/**
 * Feeds the state machine damaged messages, also inside valid seals and signatures, and commands in
 * any order.
 */
class SignallingFuzzTest {
  @Test
  void damageInsideASealOrAnOfferIsNeverAcceptedAsSomethingElse() {
    SeedRunner.each(
        3,
        seed -> {
          var sim = new CallSimulation(seed);
          sim.delays = message -> List.of();
          Member bob = sim.add();
          PersonaKeys alice = CallSimulation.keys(sim.random);
          String channel = sim.route.channel();
          Bytes request =
              Seals.decrypt(channel, bob.keys.cardKey(), sim.request(alice, bob.card))
                  .orElseThrow();
          var offer = new SignedOffer(CallSimulation.card(alice), "weather", "free", sim.nowMs());
          Bytes encodedOffer = offer.encode(alice.identity());
          for (int i = 0; i < 100; i++) {
            Bytes damaged = damage(request, 2 + request.beU16(0), sim.random);
            Bytes sealed =
                HpkeKeyPair.seal(
                    bob.card.cardKey(),
                    Bytes.utf8("kaiku-call/1 " + channel),
                    Bytes.EMPTY,
                    damaged,
                    sim.random);
            bob.deliver(sim.randomBytes(Tags.BYTES).concat(sealed));
            bob.deliver(damage(encodedOffer, encodedOffer.size(), sim.random));
            bob.deliver(encodedOffer.slice(0, sim.random.nextInt(encodedOffer.size())));
            sim.run(20);
          }

          assertThat(bob.dropped(SignalEvent.Cause.MALFORMED)).isGreaterThan(250);
          assertThat(bob.events(SignalEvent.Offered.class))
              .allMatch(event -> event.offer().equals(offer));
          assertThat(bob.events(SignalEvent.Requested.class))
              .hasSizeLessThan(2)
              .allMatch(event -> event.persona().equals(alice.identity().peerId()));
        });
  }

  @Test
  void signedGarbageIsRejectedOrDecodedWithinTheLimits() {
    var random = new SplittableRandom(1);
    PersonaKeys keys = CallSimulation.keys(random);
    var disclosure =
        new Disclosure(
            keys.door().publicKey(),
            Bytes.utf8("connect"),
            List.of(Multiaddr.of("/ip4/1.2.3.4/tcp/1")));
    Bytes answer = CallMessage.answer(keys.cardKey().publicKey(), disclosure).encode();
    int rejected = 0;
    for (int i = 0; i < 1_000; i++) {
      try {
        assertThat(
                CallMessage.decode(CallMessage.Kind.ANSWER, damage(answer, answer.size(), random))
                    .oneTimeKey()
                    .size())
            .isEqualTo(32);
        Bytes payload =
            SignedEnvelope.open(CallSimulation.card(keys).encoded(), "kaiku-persona-card")
                .payload();
        Bytes card =
            SignedEnvelope.seal(
                    keys.identity(),
                    "kaiku-persona-card",
                    Bytes.utf8("/kaiku/card/1"),
                    damage(payload, payload.size(), random))
                .encoded();
        assertThat(SignedCard.decode(card).content().name())
            .isNotBlank()
            .doesNotContainPattern("\\p{Cntrl}");
      } catch (MalformedException expected) {
        rejected++;
      }
    }
    assertThat(rejected).isBetween(300, 999);
  }

  @Test
  void commandsInAnyOrderLeaveNoStateAndEndACallAtMostOnce() {
    SeedRunner.each(
        10,
        seed -> {
          var sim = new CallSimulation(seed);
          sim.delays =
              message -> sim.random.longs(sim.random.nextInt(3), 0, 3_000).boxed().toList();
          List<Member> members = List.of(sim.add(), sim.add());
          for (int step = 0; step < 60; step++) {
            int index = sim.random.nextInt(2);
            Member member = members.get(index);
            List<Bytes> ids =
                member.events(SignalEvent.Publish.class).stream()
                    .map(SignalEvent.Publish::call)
                    .toList();
            Bytes id =
                ids.isEmpty()
                    ? Bytes.EMPTY
                    : ids.get(ids.size() - 1 - sim.random.nextInt(Math.min(4, ids.size())));
            switch (sim.random.nextInt(10)) {
              case 0 -> member.call(members.get(1 - index));
              case 1 ->
                  member.tell(new SignalCommand.Answer(id, member.transport, member.disclosure()));
              case 2 ->
                  member.tell(
                      new SignalCommand.Confirm(id, member.transport, member.disclosure(), false));
              case 3 -> member.tell(new SignalCommand.Sync(id, false));
              case 4 -> member.tell(new SignalCommand.Connected(id));
              case 5 -> member.tell(new SignalCommand.End(id));
              default -> sim.run(sim.random.nextLong(2_000));
            }
          }
          sim.assertNoStateRemains();

          for (Member member : members) {
            assertThat(member.events(SignalEvent.Progress.class))
                .filteredOn(
                    event ->
                        event instanceof SignalEvent.Established
                            || event instanceof SignalEvent.Failed)
                .extracting(SignalEvent.Progress::call)
                .doesNotHaveDuplicates();
          }
        });
  }

  /** Changes up to three bytes among the first {@code within}. */
  private static Bytes damage(Bytes message, int within, RandomGenerator random) {
    byte[] damaged = message.toArray();
    random
        .ints(random.nextInt(1, 4), 0, within)
        .forEach(at -> damaged[at] ^= (byte) random.nextInt(1, 256));
    return Bytes.wrap(damaged);
  }
}
