package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** A peer provides keys before it has an address, as it does behind a NAT without a relay. */
class AddresslessProviderTest {
  private static final PeerId SELF = SimPeer.numbered(0);
  private static final Contact SERVER = new Contact(SimPeer.numbered(1), List.of());
  private static final Contact REACHABLE =
      new Contact(SELF, List.of(Multiaddr.of("/ip4/192.0.2.1/tcp/1")));
  private static final ValidatorRegistry VALIDATORS = new ValidatorRegistry(Map.of(), List.of());

  private record Due(long atMs, Kademlia.Timer timer) {}

  private final Kademlia kademlia =
      new Kademlia(
          SELF, 20, 1_000, VALIDATORS, peer -> true, List.of(SERVER), new SplittableRandom(1));
  private final PriorityQueue<Due> timers =
      new PriorityQueue<>(Comparator.comparingLong(Due::atMs));

  /** The provider records of the server. */
  private final Map<Bytes, Contact> stored = new HashMap<>();

  /** Whether the server drops providers without addresses, as go-libp2p and js-libp2p do. */
  private boolean serverNeedsAddresses = true;

  private final List<Lookup.Event> events = new ArrayList<>();
  private long nowMs;
  private int announcements;

  @Test
  void aServerThatDropsTheRecordIsNotCounted() {
    assertThat(provide("song")).isZero();
  }

  @Test
  void aServerThatKeepsTheRecordIsCounted() {
    serverNeedsAddresses = false;

    assertThat(provide("song")).isOne();
  }

  @Test
  void aRecordWithAnAddressIsCountedAndNotRepeatedWhenTheAddressChanges() {
    setSelf(REACHABLE);
    assertThat(provide("song")).isOne();

    setSelf(new Contact(SELF, List.of(Multiaddr.of("/ip4/192.0.2.2/tcp/1"))));
    runFor(60_000);

    assertThat(announcements).isOne();
  }

  @Test
  void keysAreAnnouncedAgainInBatchesOnceThereIsAnAddress() {
    for (int number = 0; number < 100; number++) {
      provide("song " + number);
    }
    handle(new In.Do<>(new Kademlia.Command.StopProviding(Bytes.utf8("song 0"))));
    announcements = 0;

    setSelf(REACHABLE);
    runFor(1_000);
    assertThat(announcements).isBetween(1, 8);
    runFor(59_000);

    assertThat(announcements).isEqualTo(99);
    assertThat(stored).hasSize(99).doesNotContainKey(Bytes.utf8("song 0"));
    assertThat(stored.values()).containsOnly(REACHABLE);
  }

  @Test
  void anAddressThatIsLostBeforeTheAnnouncementDoesNotCount() {
    provide("song");
    setSelf(REACHABLE);
    setSelf(new Contact(SELF, List.of()));
    runFor(60_000);
    assertThat(announcements).isOne();

    setSelf(REACHABLE);
    runFor(60_000);

    assertThat(stored).containsEntry(Bytes.utf8("song"), REACHABLE);
  }

  private void setSelf(Contact self) {
    handle(new In.Do<>(new Kademlia.Command.SetSelf(self, Bytes.EMPTY)));
  }

  /** Returns the number of servers that the lookup reports to have stored the record. */
  private int provide(String key) {

    handle(new In.Do<>(new Kademlia.Command.Provide(1, Bytes.utf8(key))));
    return ((Lookup.Event.Finished) events.getLast()).stored();
  }

  private void runFor(long durationMs) {
    long endMs = nowMs + durationMs;
    while (timers.element().atMs() <= endMs) {
      Due due = timers.remove();
      nowMs = due.atMs();
      handle(new In.Fired<>(due.timer()));
    }
    nowMs = endMs;
  }

  private void handle(In<Kademlia.Command, KademliaMessage, Kademlia.Timer> in) {
    var out = new Outbox<KademliaMessage, Kademlia.Timer, Kademlia.Event>();
    kademlia.handle(in, nowMs, out);
    out.drain(
        effect -> {
          switch (effect) {
            case Out.After<KademliaMessage, Kademlia.Timer, Kademlia.Event>(
                    long delayMs,
                    var timer) ->
                timers.add(new Due(nowMs + delayMs, timer));
            case Out.Emit<KademliaMessage, Kademlia.Timer, Kademlia.Event>(
                    Kademlia.Event.StartLookup start) ->
                lookUp(start.goal());
            default -> {}
          }
        });
  }

  private void lookUp(Lookup.Goal goal) {
    var config = new Lookup.Config(20, 10, 1);
    var lookup = new Lookup(SELF, goal, config, VALIDATORS, List.of(SERVER), 0, peer -> true);
    var out = new Outbox<KademliaMessage, Long, Lookup.Event>();
    lookup.handle(new In.Do<>(new Lookup.Start()), nowMs, out);
    out.drain(
        effect -> {
          switch (effect) {
            case Out.Ask<KademliaMessage, Long, Lookup.Event> ask ->
                lookup.handle(new In.Answered<>(ask.exchange(), serve(ask.question())), nowMs, out);
            case Out.Emit<KademliaMessage, Long, Lookup.Event>(var event) -> events.add(event);
            default -> {}
          }
        });
  }

  private KademliaMessage serve(KademliaMessage request) {
    if (request.type() != KademliaMessage.Type.ADD_PROVIDER) {
      Contact provider = stored.get(request.key());
      return request.response(null, provider == null ? List.of() : List.of(provider), List.of());
    }
    announcements++;
    Contact provider = request.providers().getFirst();
    if (!serverNeedsAddresses || !provider.addresses().isEmpty()) {
      stored.put(request.key(), provider);
    }
    return KademliaMessage.NONE;
  }
}
