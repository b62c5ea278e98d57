package io.kaiku.records.core;

import static io.kaiku.records.core.RecordFixtures.KEY;
import static io.kaiku.records.core.RecordFixtures.MINUTE_MS;
import static io.kaiku.records.core.RecordFixtures.NAME;
import static io.kaiku.records.core.RecordFixtures.OWNER;
import static io.kaiku.records.core.RecordFixtures.START_MS;
import static io.kaiku.records.core.RecordFixtures.entry;
import static io.kaiku.records.core.RecordFixtures.identity;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A server's validation, quotas and rate limit against hostile senders. It opens no socket. */
class RecordServerTest {
  private static final int CAPACITY = 24;

  private final SlotStore store = new SlotStore(CAPACITY);
  private final RecordServer server =
      new RecordServer(identity(0).peerId(), store, RecordFixtures::verify);

  private PeerId connect(Identity peer, String ip) {
    server.connected(peer.peerId(), Multiaddr.of("/ip4/" + ip + "/tcp/1"));
    return peer.peerId();
  }

  private ServerOutcome send(PeerId from, RecordMessage request, long nowMs) {
    return server.serve(from, request, nowMs, event -> {}).outcome();
  }

  private ServerOutcome put(PeerId from, SignedEntry entry) {
    return send(from, new RecordMessage.Put(entry.encoded()), START_MS);
  }

  /** Returns an entry in the record of a new owner. */
  private static SignedEntry spam(int number) throws Exception {
    Identity sybil = identity(1_000 + number);
    var grant = SignedGrant.sign(sybil, NAME, 0, sybil.peerId(), START_MS, START_MS + 1);
    return SignedEntry.sign(sybil, grant, START_MS, Bytes.utf8("spam"));
  }

  private ServerOutcome putSybil(int number, String ip) throws Exception {
    return put(connect(identity(1_000 + number), ip), spam(number));
  }

  private int honestEntries() {
    return store.replica(KEY.hash()).entries().size();
  }

  @Test
  void acceptsOnlyTimestampsFrom48HoursAgoTo5MinutesAhead() {
    PeerId owner = connect(OWNER, "10.0.0.1");
    long oldestMs = START_MS - SlotVersion.LIFETIME_MS + 1;
    long newestMs = START_MS + 5 * MINUTE_MS;

    assertThat(put(owner, entry(NAME, 0, oldestMs - 1, "a"))).isEqualTo(ServerOutcome.CLOCK_SKEW);
    assertThat(put(owner, entry(NAME, 0, newestMs + 1, "a"))).isEqualTo(ServerOutcome.CLOCK_SKEW);
    assertThat(put(owner, entry(NAME, 0, oldestMs, "a"))).isEqualTo(ServerOutcome.OK);
    assertThat(put(owner, entry(NAME, 0, newestMs, "a"))).isEqualTo(ServerOutcome.OK);
    assertThat(put(owner, entry(NAME, 0, START_MS, "a"))).isEqualTo(ServerOutcome.SUPERSEDED);
  }

  @Test
  void aRepairEndsAtItsFirstInvalidEntry() {
    var page = List.of(Bytes.utf8("garbage"), entry(NAME, 0, START_MS, "a").encoded());

    assertThat(send(connect(OWNER, "10.0.0.1"), new RecordMessage.Repair(page), START_MS))
        .isEqualTo(ServerOutcome.INVALID);
    assertThat(store.entryCount()).isZero();
  }

  @Test
  void sybilsOfOneNetworkNeitherEvictNorLockOutAnother() throws Exception {
    PeerId owner = connect(OWNER, "8.8.8.8");
    for (int i = 0; i < 60; i++) {
      putSybil(i, "9.9.9." + i);
      if (i % 5 == 0) {
        assertThat(put(owner, entry(NAME, i, START_MS, "a"))).isEqualTo(ServerOutcome.OK);
      }
    }

    assertThat(putSybil(60, "9.9.9.60")).isEqualTo(ServerOutcome.FULL);
    assertThat(honestEntries()).isEqualTo(CAPACITY / 2);
    assertThat(store.entryCount()).isEqualTo(CAPACITY);
  }

  @Test
  void spamThatManyHonestNetworksPassOnLeavesTheWritersHalfOfTheStore() throws Exception {
    PeerId owner = connect(OWNER, "8.8.8.8");
    IntStream.range(0, CAPACITY / 2).forEach(slot -> put(owner, entry(NAME, slot, START_MS, "a")));
    for (int i = 0; i < 60; i++) {
      put(connect(identity(1), "9.9." + i + ".1"), spam(i));
    }

    assertThat(honestEntries()).isEqualTo(CAPACITY / 2);
    assertThat(store.entryCount()).isEqualTo(CAPACITY);
  }

  @Test
  void sybilsInTheNetworkOfTheWriterEvictNothing() throws Exception {
    PeerId owner = connect(OWNER, "9.9.9.200");
    IntStream.range(0, 20).forEach(slot -> put(owner, entry(NAME, slot, START_MS, "a")));
    for (int i = 0; i < 30; i++) {
      putSybil(i, "9.9.9." + i);
    }

    assertThat(honestEntries()).isEqualTo(20);
  }

  @Test
  void anAttackerCannotHaveAnEntryEvictedByReplayingIt() throws Exception {
    PeerId owner = connect(OWNER, "8.8.8.8");
    PeerId attacker = connect(identity(1), "9.9.9.200");
    for (int i = 0; i < CAPACITY - 2; i++) {
      putSybil(i, "9.9.9." + i);
    }
    SignedEntry first = entry(NAME, 0, START_MS, "sent by its writer, then by the attacker");
    SignedEntry second = entry(NAME, 1, START_MS, "sent by the attacker, then by its writer");
    put(owner, first);
    put(attacker, first);
    put(attacker, second);
    put(owner, second);
    for (int i = 30; i < 60; i++) {
      putSybil(i, "9.9.10." + i);
    }

    assertThat(honestEntries()).isEqualTo(2);
  }

  @Test
  void limitsTheEntriesThatOneNetworkCanHaveVerified() {
    Bytes entry = entry(NAME, 0, START_MS, "a").encoded();
    var flood = new RecordMessage.Repair(Collections.nCopies(RecordServer.BURST, entry));
    var put = new RecordMessage.Put(entry);
    assertThat(send(connect(identity(1), "9.9.9.1"), flood, START_MS)).isEqualTo(ServerOutcome.OK);

    PeerId neighbour = connect(identity(2), "9.9.9.2");
    assertThat(send(neighbour, put, START_MS)).isEqualTo(ServerOutcome.RATE_LIMITED);
    assertThat(send(connect(OWNER, "8.8.8.8"), put, START_MS)).isEqualTo(ServerOutcome.OK);
    assertThat(send(neighbour, put, START_MS + 10)).isEqualTo(ServerOutcome.OK);
  }

  @Test
  void aNetworkIsAPublicPrefixOrAPrivateHost() {
    String relay = "/ip4/8.8.8.8/tcp/1/p2p/" + OWNER.peerId() + "/p2p-circuit";
    Map.of(
            "/ip4/8.8.8.8/tcp/1", "8.8.8.0/24",
            "/ip6/2a00:1:2:3::4/tcp/1", "2a00:1:2::/48",
            "/ip4/10.0.0.7/tcp/1", "10.0.0.7/32",
            "/ip6/fd00:1:2:3::4/tcp/1", "fd00:1:2:3::/64",
            "/memory/1", "unknown")
        .forEach(
            (address, network) ->
                assertThat(RecordServer.networkOf(Multiaddr.of(address))).isEqualTo(network));
    assertThat(RecordServer.networkOf(Multiaddr.of(relay))).isEqualTo("8.8.8.0/24");
  }

  /** Compares the store with a model that is built from its events, which the datastore gets. */
  @Test
  void randomOperationsKeepTheStoreBoundedAndEvictOnlyFromTheLargestNetwork() {
    List<SignedEntry> pool = new ArrayList<>();
    for (int i = 0; i < 120; i++) {
      pool.add(entry("r" + i % 5, i % 12, START_MS + i, "a"));
    }
    SeedRunner.each(
        30,
        seed -> {
          var random = new SplittableRandom(seed);
          var tested = new SlotStore(CAPACITY);
          Map<SlotId, Origin> model = new HashMap<>();
          for (int step = 0; step < 200; step++) {
            var sender =
                new Origin(
                    "network " + random.nextInt(1 + random.nextInt(5)),
                    random.nextInt(4) < seed % 5);
            SignedEntry entry = pool.get(random.nextInt(pool.size()));
            tested.put(entry, sender, event -> apply(event, sender, model));
            assertThat(tested.entryCount()).isEqualTo(model.size()).isLessThanOrEqualTo(CAPACITY);
          }
          List<RecordEvent> events = new ArrayList<>();
          tested.expire(START_MS + pool.size() + SlotVersion.LIFETIME_MS, events::add);
          assertThat(events)
              .filteredOn(RecordEvent.Removed.class::isInstance)
              .hasSize(model.size());
          assertThat(tested.recordCount()).isZero();
        });
  }

  private static void apply(RecordEvent event, Origin sender, Map<SlotId, Origin> model) {
    if (event instanceof RecordEvent.Stored(SignedEntry entry, Origin origin)) {
      model.put(entry.slotId(), origin);
    } else if (event instanceof RecordEvent.Removed(SlotId slot)) {
      Origin victim = model.get(slot);
      var pool =
          model.values().stream().filter(one -> one.isWriter() == victim.isWriter()).toList();
      int held = Collections.frequency(pool, victim);
      assertThat(model).hasSize(CAPACITY);
      assertThat(victim).isNotEqualTo(sender);
      assertThat(pool).allMatch(other -> Collections.frequency(pool, other) <= held);
      if (victim.isWriter() == sender.isWriter()) {
        assertThat(pool).hasSizeGreaterThanOrEqualTo(CAPACITY / 2);
        assertThat(held).isGreaterThan(Collections.frequency(pool, sender) + 1);
      } else {
        assertThat(pool).hasSizeGreaterThan(CAPACITY / 2);
      }
      model.remove(slot);
    }
  }
}
