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

/** Drives one lookup response by response. */
class LookupTest {
  private static final Bytes KEY = Bytes.utf8("/text/a");
  private static final Reason FAILURE = new Reason(ErrorCode.NO_ERROR, "connection refused");
  private static final ValidatorRegistry VALIDATORS =
      new ValidatorRegistry(Map.of("text", ValidatorRegistryTest.LONGEST), List.of());

  private final Outbox<KademliaMessage, Long, Lookup.Event> out = new Outbox<>();
  private final List<Lookup.Event> events = new ArrayList<>();

  /** The latest request to each peer. */
  private final Map<PeerId, Out.Ask<KademliaMessage, Long, Lookup.Event>> requests =
      new LinkedHashMap<>();

  private long nowMs;

  private static Contact contact(int number, String... addresses) {
    return new Contact(
        SimPeer.numbered(number), List.of(addresses).stream().map(Multiaddr::of).toList());
  }

  private Lookup lookup(Lookup.Goal goal, int k, int alpha, int paths, int... seeds) {
    var contacts = IntStream.of(seeds).mapToObj(LookupTest::contact).toList();
    return lookup(goal, new Lookup.Config(k, alpha, paths), contacts, 0);
  }

  private Lookup lookup(
      Lookup.Goal goal, Lookup.Config config, List<Contact> seeds, long networkSize) {
    var lookup =
        new Lookup(
            SimPeer.numbered(0), goal, config, VALIDATORS, seeds, networkSize, peer -> false);
    handle(lookup, new In.Do<>(new Lookup.Start()));
    return lookup;
  }

  private void handle(Lookup lookup, In<Lookup.Start, KademliaMessage, Long> in) {
    lookup.handle(in, nowMs, out);
    out.drain(
        effect -> {
          if (effect instanceof Out.Ask<KademliaMessage, Long, Lookup.Event> ask) {
            requests.put(ask.to(), ask);
          } else if (effect instanceof Out.Emit<KademliaMessage, Long, Lookup.Event>(var event)) {
            events.add(event);
          }
        });
  }

  private void respond(Lookup lookup, int peer, Bytes value, List<Contact> closerPeers) {
    var ask = requests.remove(SimPeer.numbered(peer));
    handle(
        lookup,
        new In.Answered<>(ask.exchange(), ask.question().response(value, List.of(), closerPeers)));
  }

  private long discovered() {
    return events.stream().filter(Lookup.Event.Discovered.class::isInstance).count();
  }

  @Test
  void acceptsAtMostTwiceKPeersPerResponseWithoutSelfOrDuplicates() {
    var lookup = lookup(Lookup.Goal.closestPeers(KEY), 20, 10, 1, 1);
    var many = new ArrayList<Contact>();
    many.add(contact(0));
    many.add(contact(1));
    for (int number = 2; number < 1_000; number++) {
      many.add(contact(number, "/ip4/10.0.0.1/tcp/" + number));
    }

    respond(lookup, 1, null, many);

    assertThat(discovered()).isEqualTo(38);
  }

  @Test
  void acceptsThreePeersPerPublicPrefixFromAResponse() {
    var lookup = lookup(Lookup.Goal.closestPeers(KEY), 20, 10, 1, 1);
    var sybils =
        IntStream.range(2, 30)
            .mapToObj(number -> contact(number, "/ip4/8.8.8." + number + "/tcp/1"))
            .toList();

    respond(lookup, 1, null, sybils);

    assertThat(discovered()).isEqualTo(3);
  }

  @Test
  void waitsForALateServerWhileNoneHasResponded() {
    var lookup = lookup(Lookup.Goal.closestPeers(KEY), 3, 3, 1, 1);
    nowMs = Lookup.MAX_LATE_MS;
    handle(lookup, new In.Fired<>(requests.get(SimPeer.numbered(1)).exchange()));
    assertThat(events).noneMatch(Lookup.Event.Finished.class::isInstance);

    respond(lookup, 1, null, List.of());

    assertThat(events.getLast()).isEqualTo(new Lookup.Event.Finished(List.of(contact(1)), 0));
  }

  @Test
  void doesNotWaitForLateOrFailedPeers() {
    var lookup = lookup(Lookup.Goal.closestPeers(KEY), 3, 3, 1, 1, 2, 3);
    nowMs = Lookup.MAX_LATE_MS;
    handle(lookup, new In.Fired<>(requests.get(SimPeer.numbered(1)).exchange()));
    handle(lookup, new In.Failed<>(requests.get(SimPeer.numbered(2)).exchange(), FAILURE));
    respond(lookup, 3, null, List.of());

    assertThat(events.getLast())
        .isInstanceOfSatisfying(
            Lookup.Event.Finished.class,
            finished -> assertThat(finished.closest()).containsExactly(contact(3)));
  }

  @Test
  void doesNotWaitForAPeerMuchSlowerThanTheRest() {
    var lookup = lookup(Lookup.Goal.closestPeers(KEY), 3, 3, 1, 1, 2, 3);
    nowMs = 400;
    respond(lookup, 2, null, List.of());
    respond(lookup, 3, null, List.of());
    var check =
        new In.Fired<Lookup.Start, KademliaMessage, Long>(
            requests.get(SimPeer.numbered(1)).exchange());
    nowMs = 800; // late after 850 ms: a mean of 400 plus three deviations of 150
    handle(lookup, check);
    assertThat(events.getLast()).isNotInstanceOf(Lookup.Event.Finished.class);
    nowMs = 850;
    handle(lookup, check);
    assertThat(events.getLast()).isInstanceOf(Lookup.Event.Finished.class);
  }

  /** Returns a peer at {@code distance}/256 of the key space from the target. */
  private static Contact at(int number, int distance) {
    byte[] point = Key.of(KEY).bytes().toArray();
    point[0] ^= (byte) distance;
    return new Contact(SimPeer.numbered(number), Key.at(Bytes.wrap(point)), List.of());
  }

  @Test
  void widensTheSearchWhenPeersAreImplausiblyClose() {
    var seeds = List.of(at(1, 0), at(2, 1), at(3, 2), at(4, 20), at(5, 40), at(6, 100));
    var config = new Lookup.Config(3, 6, 1);

    lookup(Lookup.Goal.closestPeers(KEY), config, seeds, 0);
    assertThat(requests).as("the network size is unknown").hasSize(3);
    requests.clear();
    lookup(Lookup.Goal.closestPeers(KEY), config, seeds, 256);
    assertThat(requests).as("the density is plausible for 256 peers").hasSize(3);
    requests.clear();
    lookup(Lookup.Goal.closestPeers(KEY), config, seeds, 64);
    assertThat(requests).as("all within the region that should hold 24 peers").hasSize(5);
  }

  @Test
  void sendsTheBestValueToPeersWithAWorseOneOrNone() {
    var lookup = lookup(Lookup.Goal.value(KEY, 9), 4, 4, 1, 1, 2, 3, 4);
    respond(lookup, 1, Bytes.utf8("long"), List.of());
    respond(lookup, 2, Bytes.utf8("longer"), List.of());
    respond(lookup, 3, Bytes.EMPTY, List.of()); // an invalid value
    respond(lookup, 4, null, List.of());

    assertThat(events)
        .contains(
            new Lookup.Event.Value(Bytes.utf8("long")),
            new Lookup.Event.Value(Bytes.utf8("longer")))
        .last()
        .isInstanceOf(Lookup.Event.Finished.class);
    assertThat(requests.keySet())
        .containsExactlyInAnyOrder(SimPeer.numbered(1), SimPeer.numbered(3), SimPeer.numbered(4));
    assertThat(requests.values())
        .allMatch(ask -> ask.question().equals(KademliaMessage.put(KEY, Bytes.utf8("longer"))));
  }

  @Test
  void sendsFollowUpsInSequenceAndSkipsFailedPeers() {
    var first = KademliaMessage.provide(KEY, contact(0, "/ip4/192.0.2.1/tcp/1"));
    var second = KademliaMessage.provide(Bytes.utf8("/text/b"), contact(0, "/ip4/192.0.2.1/tcp/1"));
    var lookup = lookup(Lookup.Goal.store(List.of(first, second)), 2, 2, 1, 1, 2);
    respond(lookup, 1, null, List.of());
    respond(lookup, 2, null, List.of());
    assertThat(requests.values()).hasSize(2).allMatch(ask -> ask.question().equals(first));

    handle(lookup, new In.Failed<>(requests.remove(SimPeer.numbered(1)).exchange(), FAILURE));
    respond(lookup, 2, null, List.of());
    assertThat(requests.keySet()).containsExactly(SimPeer.numbered(2));
    respond(lookup, 2, null, List.of());

    assertThat(events.getLast())
        .isEqualTo(new Lookup.Event.Finished(List.of(contact(1), contact(2)), 2));
  }

  @Test
  void noPeerIsQueriedOnTwoPaths() {
    var lookup = lookup(Lookup.Goal.closestPeers(KEY), 20, 2, 2, 1, 2);
    respond(lookup, 1, null, List.of(contact(3), contact(4)));
    respond(lookup, 2, null, List.of(contact(3), contact(4)));

    assertThat(discovered()).isEqualTo(2);
    assertThat(requests).as("the second path has no candidate left").hasSize(1);
  }
}
