package io.kaiku.swarm.dial;

import static io.kaiku.swarm.FakePeerIds.peer;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.DoubleSummaryStatistics;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Compares the dialer's learned ranking with go-libp2p's fixed ranking and black hole detector, on
 * 40 peers over two simulated days. Failing addresses time out silently. Prints the figures.
 */
class DialingSimTest {
  private static final int PEERS = 40;
  private static final int CONNECTS = 2_880;
  private static final long BETWEEN_MS = 60_000;

  /**
   * The share of sites that drop UDP, the stale addresses per peer, and whether local IPv6 is
   * broken.
   */
  enum Network {
    HEALTHY(0, 0, false),
    NO_IP6(0, 0, true),
    SITES_DROP_UDP(0.4, 0, false),
    STALE_ADDRESSES(0, 6, false),
    MIXED(0.25, 4, false);

    final double withoutUdp;
    final int stale;
    final boolean withoutIp6;

    Network(double withoutUdp, int stale, boolean withoutIp6) {
      this.withoutUdp = withoutUdp;
      this.stale = stale;
      this.withoutIp6 = withoutIp6;
    }
  }

  @ParameterizedTest
  @EnumSource
  void learnedRankingBeatsFixedRules(Network network) {
    compareRankings(network, 1);
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void learnedRankingBeatsFixedRulesWithMoreSeeds(Network network) {
    compareRankings(network, 3);
  }

  private static void compareRankings(Network network, int seeds) {
    Figures go = new Figures();
    Figures learned = new Figures();
    for (int seed = 1; seed <= seeds; seed++) {
      new World(network, seed, true, go).run();
      new World(network, seed, false, learned).run();
    }
    System.out.printf(
        Locale.ROOT,
        "%-16s connect %3.0f -> %3.0f ms, wasted dials %.2f -> %.2f, Brier %.3f%n",
        network,
        go.connectMs.getAverage(),
        learned.connectMs.getAverage(),
        go.wasted.getAverage(),
        learned.wasted.getAverage(),
        learned.errors.getAverage());

    assertThat(learned.connectMs.getAverage()).isLessThan(1.05 * go.connectMs.getAverage());
    assertThat(learned.errors.getAverage()).isLessThan(0.10);
    if (network.withoutUdp > 0 || network.stale > 0) {
      assertThat(learned.wasted.getAverage()).isLessThan(0.5 * go.wasted.getAverage());
    }
  }

  /** Each address has its own random success rate, and is dialed 1 to 20 times. */
  @Test
  void intervalsCoverTheTrueRate() {
    SplittableRandom random = new SplittableRandom(1);
    DialSuccessEstimator beliefs = new DialSuccessEstimator(new Beliefs());
    int covered = 0;
    long nowMs = 0;
    for (int i = 0; i < 1_000; i++) {
      DialTarget target = new DialTarget.Peer(peer(i));
      Multiaddr address = Multiaddr.of("/ip4/45." + i / 250 + "." + i % 250 + ".1/tcp/4001");
      double rate = random.nextDouble();
      for (int dials = random.nextInt(1, 21); dials > 0; dials--) {
        nowMs += BETWEEN_MS;
        if (random.nextDouble() < rate) {
          beliefs.recordSuccess(target, address, nowMs, nowMs);
        } else {
          beliefs.recordFailure(
              target,
              new DialSuccessEstimator.FailedAttempt(address, AttemptError.TIMEOUT, nowMs),
              true,
              nowMs);
        }
      }
      Odds odds = beliefs.odds(target, address, nowMs);
      covered += odds.low() <= rate && rate <= odds.high() ? 1 : 0;
    }
    System.out.println("90 % intervals cover " + covered / 10.0 + " %");
    assertThat(covered).isBetween(850, 950);
  }

  private static final class Figures {
    final DoubleSummaryStatistics connectMs = new DoubleSummaryStatistics();
    final DoubleSummaryStatistics wasted = new DoubleSummaryStatistics();

    /** Squared error of the estimate for each dialed address; its mean is the Brier score. */
    final DoubleSummaryStatistics errors = new DoubleSummaryStatistics();
  }

  /**
   * go-libp2p's black hole detector: below 5 successes in 100 dials, only every 100th request may
   * dial.
   */
  private static final class BlackHole {
    final Protocol protocol;
    final Deque<Boolean> results = new ArrayDeque<>();
    int requests;

    BlackHole(Protocol protocol) {
      this.protocol = protocol;
    }

    boolean isBlocked() {
      return results.size() == 100 && Collections.frequency(results, true) < 5;
    }

    void dialed(Multiaddr address, boolean won) {
      if (address.has(protocol)) {
        if (won && isBlocked()) {
          results.clear();
        }
        results.add(won);
        if (results.size() > 100) {
          results.remove();
        }
      }
    }
  }

  private static final class World implements DialPolicy {
    private record Site(PeerId peer, int rttMs, Map<Multiaddr, Boolean> addresses) {}

    private final SplittableRandom random;
    private final boolean asGo;
    private final Figures figures;
    private final List<Site> sites = new ArrayList<>();
    private final List<BlackHole> holes =
        List.of(new BlackHole(Protocol.UDP), new BlackHole(Protocol.IP6));
    private final DialerDriver driver = new DialerDriver(DialConfig.defaults(), this);
    private Map<Multiaddr, Odds> odds = Map.of();

    World(Network network, int seed, boolean asGo, Figures figures) {
      this.random = new SplittableRandom(seed);
      this.asGo = asGo;
      this.figures = figures;
      for (int i = 1; i <= PEERS; i++) {
        boolean udp = i > network.withoutUdp * PEERS;
        Map<Multiaddr, Boolean> addresses = new LinkedHashMap<>();
        host(addresses, ip4(), true, udp);
        if (i % 2 == 0) {
          host(addresses, "/ip6/2600:" + i + "::1", !network.withoutIp6, udp);
        }
        for (int old = 0; old < network.stale / 2; old++) {
          host(addresses, ip4(), false, udp);
        }
        sites.add(new Site(peer(i), random.nextInt(20, 200), addresses));
      }
    }

    private String ip4() {
      return "/ip4/45." + random.nextInt(256) + "." + random.nextInt(256) + ".1";
    }

    private static void host(
        Map<Multiaddr, Boolean> addresses, String ip, boolean works, boolean udp) {
      addresses.put(Multiaddr.of(ip + "/tcp/4001"), works);
      addresses.put(Multiaddr.of(ip + "/udp/4001/quic-v1"), works && udp);
    }

    @Override
    public List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
      odds = candidates;
      if (!asGo) {
        return DEFAULT.rank(candidates);
      }
      List<Multiaddr> allowed = new ArrayList<>(candidates.keySet());
      for (BlackHole hole : holes) {
        if (++hole.requests % 100 != 0 && hole.isBlocked()) {
          allowed.removeIf(address -> address.has(hole.protocol));
        }
      }
      return DialPlan.rank(allowed);
    }

    void run() {
      for (int requestId = 0; requestId < CONNECTS; requestId++) {
        connect(requestId, sites.get(random.nextInt(PEERS)), random.split());
        driver.advance(BETWEEN_MS);
      }
    }

    /**
     * QUIC takes one round trip and TCP two. One attempt in 100 loses a packet, which adds a
     * second.
     */
    private void connect(int requestId, Site site, SplittableRandom jitter) {
      long startMs = driver.nowMs;
      TreeMap<Long, DialEvent.StartAttempt> completions = new TreeMap<>();
      List<Multiaddr> dialed = new ArrayList<>();
      driver.events.clear();
      driver.command(
          DialCommand.Dial.peer(requestId, site.peer, List.copyOf(site.addresses.keySet())));
      for (; completions.floorKey(driver.nowMs) == null; driver.advance(1)) {
        for (DialEvent event : driver.events) {
          assertThat(event).isNotInstanceOf(DialEvent.Failed.class);
          if (event instanceof DialEvent.StartAttempt attempt) {
            boolean works = site.addresses.getOrDefault(attempt.address(), false);
            double takesMs =
                site.rttMs
                    * jitter.nextDouble(1, 1.2)
                    * (attempt.address().has(Protocol.TCP) ? 2 : 1);
            if (works) {
              completions.put(
                  driver.nowMs + (long) takesMs + (jitter.nextInt(100) == 0 ? 1_000 : 0), attempt);
            }
            dialed.add(attempt.address());
            figures.errors.accept(
                Math.pow(
                    Objects.requireNonNull(odds.get(attempt.address())).mean() - (works ? 1 : 0),
                    2));
          }
        }
        driver.events.clear();
      }
      DialEvent.StartAttempt winner = completions.firstEntry().getValue();
      driver.command(new DialCommand.Established(winner.attemptId(), site.peer));
      holes.forEach(hole -> dialed.forEach(at -> hole.dialed(at, at.equals(winner.address()))));
      figures.connectMs.accept((double) (driver.nowMs - startMs));
      figures.wasted.accept(dialed.size() - 1);
    }
  }
}
