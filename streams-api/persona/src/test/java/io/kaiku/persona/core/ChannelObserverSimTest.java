package io.kaiku.persona.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.persona.core.CallSimulation.Member;
import io.kaiku.persona.core.SignalEvent.Publish;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Plays an adversary that records a channel while 100 personas call each other, change their
 * network together, and call again. It has every card, and sees the content of messages but not
 * their timing.
 */
@Tag("long")
class ChannelObserverSimTest {
  private static final int PAIRS = 50;
  private static final CallSimulation SIM = new CallSimulation(1);
  private static final List<Member> MEMBERS = Stream.generate(SIM::add).limit(2 * PAIRS).toList();
  private static final List<Disclosure> DISCLOSURES = new ArrayList<>();

  /** The first message of each persona, before and after the change. */
  private static final List<List<Bytes>> ROUNDS = new ArrayList<>();

  @BeforeAll
  static void callTwice() {
    SIM.delays = message -> List.of();
    for (int round = 0; round < 2; round++) {
      int first = 2 * round;
      for (int pair = 0; pair < PAIRS; pair++) {
        call(MEMBERS.get(2 * pair), MEMBERS.get(2 * pair + 1));
      }
      ROUNDS.add(
          MEMBERS.stream()
              .map(member -> member.events(Publish.class).get(first).message())
              .toList());
      MEMBERS.forEach(member -> DISCLOSURES.add(member.disclosure()));
      MEMBERS.forEach(Member::changeNetwork);
    }
  }

  /**
   * Delivers the messages only to the two sides, which saves the trial decryptions of the others.
   */
  private static void call(Member caller, Member callee) {
    Bytes call = caller.call(callee);
    for (Member recipient : List.of(callee, caller, callee, caller)) {
      SIM.run(10);
      recipient.deliver(SIM.published.getLast());
    }
    SIM.run(500);
    assertThat(caller.isEstablished(call)).isTrue();
  }

  @Test
  void noEightBytesOccurTwiceOrInAnyKeyOrAddress() {
    Set<Long> seen = new HashSet<>();
    for (Bytes message : SIM.published) {
      assertThat(windows(message).allMatch(seen::add)).isTrue();
    }
    Stream<Bytes> secrets =
        Stream.concat(
            MEMBERS.stream()
                .flatMap(member -> Stream.of(member.card.persona().data(), member.card.cardKey())),
            DISCLOSURES.stream()
                .flatMap(
                    one -> Stream.of(one.transport().data(), one.addresses().getFirst().bytes())));
    assertThat(secrets.flatMap(ChannelObserverSimTest::windows)).noneMatch(seen::contains);
  }

  /**
   * A guess by chance is right once on average, and more than five times in under 0.1 % of the
   * runs.
   */
  @ParameterizedTest
  @ValueSource(ints = {8, 16, 48, 1_024})
  void theMostSimilarMessageIsThatOfTheSamePersonaOnlyByChance(int comparedBytes) {
    List<Bytes> before = ROUNDS.getFirst();
    List<Bytes> after = ROUNDS.getLast();
    long linked =
        IntStream.range(0, before.size())
            .filter(
                i ->
                    Collections.min(
                            after,
                            Comparator.comparingInt(
                                other -> distance(before.get(i), other, comparedBytes)))
                        .equals(after.get(i)))
            .count();
    assertThat(linked).isLessThanOrEqualTo(5);
  }

  @Test
  void stolenKeysOpenTheRequestsButNoMessageWithAnAddress() {
    List<PersonaKeys> stolen = List.of(MEMBERS.get(0).keys, MEMBERS.get(1).keys);
    List<Bytes> opened =
        SIM.published.subList(0, 4).stream()
            .filter(
                message ->
                    stolen.stream()
                        .anyMatch(
                            keys ->
                                Seals.decrypt(SIM.route.channel(), keys.cardKey(), message)
                                    .isPresent()))
            .toList();
    assertThat(opened).containsExactly(SIM.published.getFirst());
  }

  private static Stream<Long> windows(Bytes bytes) {
    return IntStream.rangeClosed(0, bytes.size() - Long.BYTES).mapToObj(bytes::beLong);
  }

  private static int distance(Bytes one, Bytes other, int count) {
    int bits = 0;
    for (int at = 0; at < count; at += Long.BYTES) {
      bits += Long.bitCount(one.beLong(at) ^ other.beLong(at));
    }
    return bits;
  }
}
