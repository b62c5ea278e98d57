package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** What a lookup makes of single answers. */
class LookupTest {
  private static final Bytes KEY = Bytes.utf8("/text/a");
  private static final Reason GONE = new Reason(ErrorCode.NO_ERROR, "gone");
  private static final Validators VALIDATORS =
      new Validators(Map.of("text", ValidatorsTest.LONGEST), List.of());

  private final Outbox<Message, Long, Lookup.Event> out = new Outbox<>();
  private final List<Lookup.Event> events = new ArrayList<>();

  /** What peers were asked, and under which number. */
  private final Map<PeerId, Out.Ask<Message, Long, Lookup.Event>> asked = new LinkedHashMap<>();

  private long nowMs;

  private static Contact contact(int number, String... addresses) {
    return new Contact(
        SimPeer.numbered(number), List.of(addresses).stream().map(Multiaddr::of).toList());
  }

  private Lookup lookup(Lookup.Goal goal, int k, int alpha, int paths, int... seeds) {
    var contacts = IntStream.of(seeds).mapToObj(LookupTest::contact).toList();
    return lookup(goal, new Lookup.Config(k, alpha, paths), contacts, 0);
  }

  private Lookup lookup(Lookup.Goal goal, Lookup.Config config, List<Contact> seeds, long peers) {
    var lookup =
        new Lookup(SimPeer.numbered(0), goal, config, VALIDATORS, seeds, peers, peer -> false);
    tell(lookup, new In.Do<>(new Lookup.Start()));
    return lookup;
  }

  private void tell(Lookup lookup, In<Lookup.Start, Message, Long> in) {
    lookup.handle(in, nowMs, out);
    out.drain(
        effect -> {
          if (effect instanceof Out.Ask<Message, Long, Lookup.Event> ask) {
            asked.put(ask.to(), ask);
          } else if (effect instanceof Out.Emit<Message, Long, Lookup.Event>(var event)) {
            events.add(event);
          }
        });
  }

  private void answers(Lookup lookup, int peer, Bytes value, List<Contact> closer) {
    var ask = asked.remove(SimPeer.numbered(peer));
    tell(
        lookup, new In.Answered<>(ask.exchange(), ask.question().answer(value, List.of(), closer)));
  }

  private long heard() {
    return events.stream().filter(Lookup.Event.Discovered.class::isInstance).count();
  }

  @Test
  void takesFewPeersFromOneAnswerAndNeitherItselfNorOthersTwice() {
    var lookup = lookup(Lookup.Goal.closestPeers(KEY), 20, 10, 1, 1);
    var many = new ArrayList<Contact>();
    many.add(contact(0));
    many.add(contact(1));
    for (int number = 2; number < 1_000; number++) {
      many.add(contact(number, "/ip4/10.0.0.1/tcp/" + number));
    }

    answers(lookup, 1, null, many);

    assertThat(heard()).isEqualTo(38);
  }

  @Test
  void takesThreePeersOfOnePublicNetworkFromAnAnswer() {
    var lookup = lookup(Lookup.Goal.closestPeers(KEY), 20, 10, 1, 1);
    var sybils =
        IntStream.range(2, 30)
            .mapToObj(number -> contact(number, "/ip4/8.8.8." + number + "/tcp/1"))
            .toList();

    answers(lookup, 1, null, sybils);

    assertThat(heard()).isEqualTo(3);
  }

  @Test
  void waitsForALateServerWhileNoneHasResponded() {
    var lookup = lookup(Lookup.Goal.closestPeers(KEY), 3, 3, 1, 1);
    nowMs = Lookup.LATE_MS;
    tell(lookup, new In.Fired<>(asked.get(SimPeer.numbered(1)).exchange()));
    assertThat(events).noneMatch(Lookup.Event.Finished.class::isInstance);

    answers(lookup, 1, null, List.of());

    assertThat(events.getLast()).isEqualTo(new Lookup.Event.Finished(List.of(contact(1)), 0));
  }

  @Test
  void waitsForNobodyWhoIsLateOrGone() {
    var lookup = lookup(Lookup.Goal.closestPeers(KEY), 3, 3, 1, 1, 2, 3);
    nowMs = Lookup.LATE_MS;
    tell(lookup, new In.Fired<>(asked.get(SimPeer.numbered(1)).exchange()));
    tell(lookup, new In.Failed<>(asked.get(SimPeer.numbered(2)).exchange(), GONE));
    answers(lookup, 3, null, List.of());

    assertThat(events.getLast())
        .isInstanceOfSatisfying(
            Lookup.Event.Finished.class,
            ended -> assertThat(ended.closest()).containsExactly(contact(3)));
  }

  @Test
  void waitsForNobodyWhoTakesMuchLongerThanTheOthers() {
    var lookup = lookup(Lookup.Goal.closestPeers(KEY), 3, 3, 1, 1, 2, 3);
    nowMs = 400;
    answers(lookup, 2, null, List.of());
    answers(lookup, 3, null, List.of());
    var silent =
        new In.Fired<Lookup.Start, Message, Long>(asked.get(SimPeer.numbered(1)).exchange());
    nowMs = 800; // 400 and three times a deviation of 150
    tell(lookup, silent);
    assertThat(events.getLast()).isNotInstanceOf(Lookup.Event.Finished.class);
    nowMs = 850;
    tell(lookup, silent);
    assertThat(events.getLast()).isInstanceOf(Lookup.Event.Finished.class);
  }

  /** A peer whose distance from the sought key is so many 256ths of the key space. */
  private static Contact at(int number, int distance) {
    byte[] point = Key.of(KEY).bytes().toArray();
    point[0] ^= (byte) distance;
    return new Contact(SimPeer.numbered(number), Key.at(Bytes.wrap(point)), List.of());
  }

  @Test
  void searchesFartherWhereMoreStandThanCan() {
    var seeds = List.of(at(1, 0), at(2, 1), at(3, 2), at(4, 20), at(5, 40), at(6, 100));
    var config = new Lookup.Config(3, 6, 1);

    lookup(Lookup.Goal.closestPeers(KEY), config, seeds, 0);
    assertThat(asked).as("nobody knows how many there can be").hasSize(3);
    asked.clear();
    lookup(Lookup.Goal.closestPeers(KEY), config, seeds, 256);
    assertThat(asked).as("three among 256 are nothing unusual").hasSize(3);
    asked.clear();
    lookup(Lookup.Goal.closestPeers(KEY), config, seeds, 64);
    assertThat(asked).as("where 24 are to be expected").hasSize(5);
  }

  @Test
  void tellsTheBestValueToThoseWithAWorseOneOrNone() {
    var lookup = lookup(Lookup.Goal.value(KEY, 9), 4, 4, 1, 1, 2, 3, 4);
    answers(lookup, 1, Bytes.utf8("long"), List.of());
    answers(lookup, 2, Bytes.utf8("longer"), List.of());
    answers(lookup, 3, Bytes.EMPTY, List.of()); // which is not valid
    answers(lookup, 4, null, List.of());

    assertThat(events)
        .contains(
            new Lookup.Event.Value(Bytes.utf8("long")),
            new Lookup.Event.Value(Bytes.utf8("longer")))
        .last()
        .isInstanceOf(Lookup.Event.Finished.class);
    assertThat(asked.keySet())
        .containsExactlyInAnyOrder(SimPeer.numbered(1), SimPeer.numbered(3), SimPeer.numbered(4));
    assertThat(asked.values())
        .allMatch(ask -> ask.question().equals(Message.put(KEY, Bytes.utf8("longer"))));
  }

  @Test
  void tellsOneMessageAfterTheOtherToThoseThatListen() {
    var first = Message.provide(KEY, contact(0, "/ip4/192.0.2.1/tcp/1"));
    var second = Message.provide(Bytes.utf8("/text/b"), contact(0, "/ip4/192.0.2.1/tcp/1"));
    var lookup = lookup(Lookup.Goal.store(List.of(first, second)), 2, 2, 1, 1, 2);
    answers(lookup, 1, null, List.of());
    answers(lookup, 2, null, List.of());
    assertThat(asked.values()).hasSize(2).allMatch(ask -> ask.question().equals(first));

    tell(lookup, new In.Failed<>(asked.remove(SimPeer.numbered(1)).exchange(), GONE));
    answers(lookup, 2, null, List.of());
    assertThat(asked.keySet()).containsExactly(SimPeer.numbered(2));
    answers(lookup, 2, null, List.of());

    assertThat(events.getLast())
        .isEqualTo(new Lookup.Event.Finished(List.of(contact(1), contact(2)), 2));
  }

  @Test
  void noPeerIsAskedOnTwoPaths() {
    var lookup = lookup(Lookup.Goal.closestPeers(KEY), 20, 2, 2, 1, 2);
    answers(lookup, 1, null, List.of(contact(3), contact(4)));
    answers(lookup, 2, null, List.of(contact(3), contact(4)));

    assertThat(heard()).isEqualTo(2);
    assertThat(asked).as("one path has nobody left to ask").hasSize(1);
  }
}
