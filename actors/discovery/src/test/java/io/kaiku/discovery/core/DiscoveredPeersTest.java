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
  private final DiscoveredPeers found = new DiscoveredPeers(new SplittableRandom(1));
  private long nowMs = Long.MAX_VALUE - 10_000;

  private static PeerId peer(int number) {
    return Identity.ed25519(Bytes.wrap(ByteBuffer.allocate(32).putInt(number).array())).peerId();
  }

  private static Multiaddr at(int host) {
    return Multiaddr.of("/ip4/10.0.0." + host + "/tcp/1");
  }

  private void put(int... numbers) {
    for (int number : numbers) {
      found.put(PEERS.get(number), List.of(at(number % 256)), nowMs + 100 * HOUR_MS, nowMs);
    }
  }

  @Test
  void dialsAFewOfMany() {
    put(IntStream.range(0, 100).toArray());

    var dialed = found.toDial(nowMs);
    assertThat(dialed).hasSize(DiscoveredPeers.WANTED);
    assertThat(found.toDial(nowMs)).isEmpty();

    found.unreachable(dialed.getFirst());
    assertThat(found.toDial(nowMs)).hasSize(1).doesNotContain(dialed.getFirst());
    dialed.forEach(peer -> found.up(peer, nowMs));
    nowMs += HOUR_MS;
    assertThat(found.toDial(nowMs)).isEmpty();
  }

  /** Such as one of another network, which is there all the time and never lets us in. */
  @Test
  void whoRefusesUsIsDialedLessAndLess() {
    var dialsMs = new ArrayList<Long>();
    put(1);
    for (long untilMs = nowMs + 24 * HOUR_MS; untilMs - nowMs > 0; nowMs += 1_000) {
      put(1);
      if (!found.toDial(nowMs).isEmpty()) {
        dialsMs.add(nowMs);
        found.unreachable(PEERS.get(1));
      }
    }

    assertThat(dialsMs).hasSizeLessThan(36);
    assertThat(dialsMs.get(1) - dialsMs.get(0)).isEqualTo(DiscoveredPeers.FIRST_PAUSE_MS);
    assertThat(dialsMs.getLast() - dialsMs.get(dialsMs.size() - 2))
        .isEqualTo(DiscoveredPeers.LONGEST_PAUSE_MS);
  }

  @Test
  void whoHasStayedIsDialedAgainAtOnce() {
    put(1);
    var peer = PEERS.get(1);
    for (int i = 0; i < 5; i++) {
      assertThat(found.toDial(nowMs)).containsExactly(peer);
      found.up(peer, nowMs);
      nowMs += DiscoveredPeers.SETTLED_MS;
      found.down(peer, nowMs);
    }
    assertThat(found.toDial(nowMs)).containsExactly(peer);
    found.up(peer, nowMs);
    found.down(peer, nowMs + 1);
    assertThat(found.toDial(nowMs + 1)).isEmpty();
  }

  @Test
  void anotherNetworkOrAnotherAddressIsAnotherChance() {
    put(1);
    assertThat(found.toDial(nowMs)).hasSize(1);
    found.unreachable(PEERS.get(1));
    assertThat(found.toDial(nowMs)).isEmpty();

    found.forgetFailures();
    assertThat(found.toDial(nowMs)).hasSize(1);
    found.unreachable(PEERS.get(1));
    assertThat(found.put(PEERS.get(1), List.of(at(9)), nowMs + HOUR_MS, nowMs)).isTrue();
    assertThat(found.toDial(nowMs)).hasSize(1);
  }

  @Test
  void inventedPeersAndAddressesAreBounded() {
    found.up(PEERS.getFirst(), nowMs);
    put(IntStream.range(0, PEERS.size()).toArray());

    assertThat(PEERS.stream().filter(peer -> !found.addresses(peer).isEmpty()))
        .hasSize(DiscoveredPeers.MAX_PEERS)
        .contains(PEERS.getFirst(), PEERS.getLast())
        .doesNotContain(PEERS.get(1));
    assertThat(found.expire(nowMs))
        .as("who gave way is told of")
        .hasSize(50)
        .contains(PEERS.get(1));
    assertThat(found.expire(nowMs)).isEmpty();

    for (int host = 1; host < 100; host++) {
      found.put(PEERS.getLast(), List.of(at(host)), nowMs + HOUR_MS, nowMs);
    }
    assertThat(found.addresses(PEERS.getLast()))
        .hasSize(DiscoveredPeers.MAX_ADDRESSES)
        .contains(at(99));

    int dials = 0;
    for (long endMs = nowMs + 60_000; nowMs < endMs; nowMs += 100) {
      for (var peer : found.toDial(nowMs)) {
        found.unreachable(peer);
        dials++;
      }
    }
    assertThat(dials).isLessThan(40);
  }

  @Test
  void forgetsWhatNobodySaysAnyMore() {
    var peer = PEERS.get(1);
    found.put(peer, List.of(at(1)), nowMs + 10, nowMs);
    assertThat(found.put(peer, List.of(at(2)), nowMs + 20, nowMs)).isTrue();
    assertThat(found.put(peer, List.of(at(2)), nowMs + 20, nowMs)).isFalse();

    assertThat(found.expire(nowMs + 10)).containsExactly(peer);
    assertThat(found.addresses(peer)).containsExactly(at(2));
    assertThat(found.expire(nowMs + 19)).isEmpty();
    assertThat(found.expire(nowMs + 20)).containsExactly(peer);
    assertThat(found.addresses(peer)).isEmpty();
    assertThat(found.put(peer, List.of(), nowMs + 20, nowMs)).isFalse();
  }

  /** Each finds all others that it can reach, and nothing else connects them. */
  @ParameterizedTest
  @ValueSource(ints = {45, 90, 1_000})
  void aNetworkThatWasCutInTwoIsOneAgain(int seconds) {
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

  /** Peers on one LAN, or on two. */
  private final class Lan {
    private final List<DiscoveredPeers> all = new ArrayList<>();

    /** Who is connected, the lower number first. */
    private final Set<List<Integer>> links = new LinkedHashSet<>();

    private int halves = 1;

    Lan(int size) {
      for (int i = 0; i < size; i++) {
        all.add(new DiscoveredPeers(new SplittableRandom(i)));
      }
    }

    private boolean areNear(int one, int other) {
      return one != other && one % halves == other % halves;
    }

    void run(int seconds) {
      for (int second = 0; second < seconds; second++, nowMs += 1_000) {
        for (var link : List.copyOf(links)) {
          if (!areNear(link.get(0), link.get(1))) {
            links.remove(link);
            all.get(link.get(0)).down(PEERS.get(link.get(1)), nowMs);
            all.get(link.get(1)).down(PEERS.get(link.get(0)), nowMs);
          }
        }
        for (int i = 0; i < all.size(); i++) {
          each(i, second % 30 == 0);
        }
      }
    }

    private void each(int i, boolean hears) {
      var found = all.get(i);
      for (int other = 0; hears && other < all.size(); other++) {
        if (areNear(i, other)) {
          found.put(PEERS.get(other), List.of(at(other)), nowMs + 120_000, nowMs);
        }
      }
      found.expire(nowMs);
      for (var peer : found.toDial(nowMs)) {
        int other = PEERS.indexOf(peer);
        if (areNear(i, other)) {
          links.add(List.of(Math.min(i, other), Math.max(i, other)));
          found.up(peer, nowMs);
          all.get(other).up(PEERS.get(i), nowMs);
        } else {
          found.unreachable(peer);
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
