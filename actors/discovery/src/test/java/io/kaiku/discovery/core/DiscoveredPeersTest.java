package io.kaiku.discovery.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DiscoveredPeersTest {
  private static final List<PeerId> PEERS =
      IntStream.range(0, DiscoveredPeers.MAX_PEERS + 50)
          .mapToObj(DiscoveredPeersTest::peer)
          .toList();

  private static final long HOUR_MS = 3_600_000;
  private final DiscoveredPeers discovered = new DiscoveredPeers(new SplittableRandom(1));
  private long nowMs = Long.MAX_VALUE - 10_000;

  private static PeerId peer(int number) {
    return Identity.ed25519(Bytes.wrap(ByteBuffer.allocate(32).putInt(number).array())).peerId();
  }

  private static Multiaddr address(int host) {
    return Multiaddr.of("/ip4/10.0.0." + host + "/tcp/1");
  }

  private void put(int... numbers) {
    for (int number : numbers) {
      discovered.put(
          PEERS.get(number), List.of(address(number % 256)), nowMs + 100 * HOUR_MS, nowMs);
    }
  }

  @Test
  void dialsOnlyUpToTheConnectionTarget() {
    put(IntStream.range(0, 100).toArray());

    var dialed = discovered.selectDials(nowMs);
    assertThat(dialed).hasSize(DiscoveredPeers.TARGET_CONNECTIONS);
    assertThat(discovered.selectDials(nowMs)).isEmpty();

    discovered.dialFailed(dialed.getFirst());
    assertThat(discovered.selectDials(nowMs)).hasSize(1).doesNotContain(dialed.getFirst());
    dialed.forEach(peer -> discovered.connected(peer, nowMs));
    nowMs += HOUR_MS;
    assertThat(discovered.selectDials(nowMs)).isEmpty();
  }

  /** A peer of another network keeps announcing itself but rejects every connection. */
  @Test
  void backsOffFromAPeerThatAlwaysRejects() {
    var dialsMs = new ArrayList<Long>();
    put(1);
    for (long untilMs = nowMs + 24 * HOUR_MS; untilMs - nowMs > 0; nowMs += 1_000) {
      put(1);
      if (!discovered.selectDials(nowMs).isEmpty()) {
        dialsMs.add(nowMs);
        discovered.dialFailed(PEERS.get(1));
      }
    }

    assertThat(dialsMs).hasSizeLessThan(36);
    assertThat(dialsMs.get(1) - dialsMs.get(0)).isEqualTo(DiscoveredPeers.BACKOFF.minMs());
    assertThat(dialsMs.getLast() - dialsMs.get(dialsMs.size() - 2))
        .isEqualTo(DiscoveredPeers.BACKOFF.maxMs());
  }

  @Test
  void redialsAStablePeerImmediately() {
    put(1);
    var peer = PEERS.get(1);
    for (int i = 0; i < 5; i++) {
      assertThat(discovered.selectDials(nowMs)).containsExactly(peer);
      discovered.connected(peer, nowMs);
      nowMs += DiscoveredPeers.STABLE_AFTER_MS;
      discovered.disconnected(peer, nowMs);
    }
    assertThat(discovered.selectDials(nowMs)).containsExactly(peer);
    discovered.connected(peer, nowMs);
    discovered.disconnected(peer, nowMs + 1);
    assertThat(discovered.selectDials(nowMs + 1)).isEmpty();
  }

  @Test
  void networkChangeOrNewAddressResetsTheBackoff() {
    put(1);
    assertThat(discovered.selectDials(nowMs)).hasSize(1);
    discovered.dialFailed(PEERS.get(1));
    assertThat(discovered.selectDials(nowMs)).isEmpty();

    discovered.resetBackoff();
    assertThat(discovered.selectDials(nowMs)).hasSize(1);
    discovered.dialFailed(PEERS.get(1));
    assertThat(discovered.put(PEERS.get(1), List.of(address(9)), nowMs + HOUR_MS, nowMs)).isTrue();
    assertThat(discovered.selectDials(nowMs)).hasSize(1);
  }

  @Test
  void boundsForgedPeersAddressesAndDials() {
    discovered.connected(PEERS.getFirst(), nowMs);
    put(IntStream.range(0, PEERS.size()).toArray());

    assertThat(PEERS.stream().filter(peer -> !discovered.addresses(peer).isEmpty()))
        .hasSize(DiscoveredPeers.MAX_PEERS)
        .contains(PEERS.getFirst(), PEERS.getLast())
        .doesNotContain(PEERS.get(1));
    assertThat(discovered.expire(nowMs))
        .as("evicted peers are reported")
        .hasSize(50)
        .contains(PEERS.get(1));
    assertThat(discovered.expire(nowMs)).isEmpty();

    for (int host = 1; host < 100; host++) {
      discovered.put(PEERS.getLast(), List.of(address(host)), nowMs + HOUR_MS, nowMs);
    }
    assertThat(discovered.addresses(PEERS.getLast()))
        .hasSize(DiscoveredPeers.MAX_ADDRESSES)
        .contains(address(99));

    int dials = 0;
    for (long endMs = nowMs + 60_000; nowMs < endMs; nowMs += 100) {
      for (var peer : discovered.selectDials(nowMs)) {
        discovered.dialFailed(peer);
        dials++;
      }
    }
    assertThat(dials).isLessThan(40);
  }

  @Test
  void expiresAddressesThatAreNoLongerAnnounced() {
    var peer = PEERS.get(1);
    discovered.put(peer, List.of(address(1)), nowMs + 10, nowMs);
    assertThat(discovered.put(peer, List.of(address(2)), nowMs + 20, nowMs)).isTrue();
    assertThat(discovered.put(peer, List.of(address(2)), nowMs + 20, nowMs)).isFalse();

    assertThat(discovered.expire(nowMs + 10)).containsExactly(peer);
    assertThat(discovered.addresses(peer)).containsExactly(address(2));
    assertThat(discovered.expire(nowMs + 19)).isEmpty();
    assertThat(discovered.expire(nowMs + 20)).containsExactly(peer);
    assertThat(discovered.addresses(peer)).isEmpty();
    assertThat(discovered.put(peer, List.of(), nowMs + 20, nowMs)).isFalse();
  }

  /** Every peer discovers all reachable peers, and no other mechanism connects them. */
  @ParameterizedTest
  @ValueSource(ints = {45, 90, 1_000})
  void partitionedNetworkRejoins(int seconds) {
    var lan = new Lan(60);
    lan.run(200);
    assertThat(lan.reachable()).hasSize(60);
    lan.halves = 2;
    lan.run(seconds);
    lan.halves = 1;
    lan.run(200);

    assertThat(lan.reachable()).hasSize(60);
    assertThat(lan.links.size()).as("links of 60 peers").isLessThan(60 * 14);
  }

  /** A simulated LAN that can be partitioned. */
  private final class Lan {
    private final List<DiscoveredPeers> all = new ArrayList<>();

    /** The connected pairs, lower index first. */
    private final Set<List<Integer>> links = new LinkedHashSet<>();

    private int halves = 1;

    Lan(int size) {
      for (int i = 0; i < size; i++) {
        all.add(new DiscoveredPeers(new SplittableRandom(i)));
      }
    }

    private boolean canReach(int one, int other) {
      return one != other && one % halves == other % halves;
    }

    void run(int seconds) {
      for (int second = 0; second < seconds; second++, nowMs += 1_000) {
        for (var link : List.copyOf(links)) {
          if (!canReach(link.get(0), link.get(1))) {
            links.remove(link);
            all.get(link.get(0)).disconnected(PEERS.get(link.get(1)), nowMs);
            all.get(link.get(1)).disconnected(PEERS.get(link.get(0)), nowMs);
          }
        }
        for (int i = 0; i < all.size(); i++) {
          step(i, second % 30 == 0);
        }
      }
    }

    private void step(int i, boolean receivesAnnouncements) {
      var discovered = all.get(i);
      for (int other = 0; receivesAnnouncements && other < all.size(); other++) {
        if (canReach(i, other)) {
          discovered.put(PEERS.get(other), List.of(address(other)), nowMs + 120_000, nowMs);
        }
      }
      discovered.expire(nowMs);
      for (var peer : discovered.selectDials(nowMs)) {
        int other = PEERS.indexOf(peer);
        if (canReach(i, other)) {
          links.add(List.of(Math.min(i, other), Math.max(i, other)));
          discovered.connected(peer, nowMs);
          all.get(other).connected(PEERS.get(i), nowMs);
        } else {
          discovered.dialFailed(peer);
        }
      }
    }

    Set<Integer> reachable() {
      var seen = new LinkedHashSet<>(List.of(0));
      for (int before = 0; before < seen.size(); ) {
        before = seen.size();
        for (var link : links) {
          if (seen.contains(link.get(0)) || seen.contains(link.get(1))) {
            seen.addAll(link);
          }
        }
      }
      return seen;
    }
  }
}
