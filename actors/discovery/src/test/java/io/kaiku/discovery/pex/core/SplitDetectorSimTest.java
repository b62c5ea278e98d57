package io.kaiku.discovery.pex.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.discovery.pex.core.PeerExchange.Event;
import io.kaiku.discovery.pex.core.PeerExchange.SetSelf;
import io.kaiku.discovery.pex.core.PeerExchange.Timer;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs peer exchange in three sites, between which a firewall drops some dials. */
class SplitDetectorSimTest {
  private static final List<String> SITES = List.of("ap", "eu", "us");
  private static final long MINUTE_MS = 60_000;
  private static final long DIAL_TIMEOUT_MS = 10_000;
  private static final int SEEDS = 2;

  private final Map<PexEntry, KnownPeer> verified = new HashMap<>();

  /** The dials between sites that a firewall passes. */
  enum Layout {
    OPEN,
    INBOUND,
    CLOSED
  }

  private static BiPredicate<Host, Host> firewall(Layout layout) {
    return switch (layout) {
      case OPEN -> (from, to) -> true;
      case INBOUND -> (from, to) -> to.isSeed;
      case CLOSED -> (from, to) -> from.isSeed && to.isSeed;
    };
  }

  @ParameterizedTest
  @CsvSource({
    "INBOUND, 1, 1",
    "INBOUND, 2, 1",
    "INBOUND, 3, 2",
    "INBOUND, 1, 12",
    "INBOUND, 2, 12",
    "CLOSED, 1, 1",
    "CLOSED, 2, 3",
    "CLOSED, 3, 12"
  })
  void everyServiceReportsASplitWithinAMinuteUntilItEnds(Layout layout, int seeds, int services) {
    SeedRunner.each(
        SEEDS,
        seed -> {
          var fleet = new Fleet(seed, layout, seeds, services);

          fleet.network.runForMs(MINUTE_MS);
          fleet.assertEveryServiceReportsTheOtherSites();

          fleet.network.runForMs(90_000);
          fleet.assertEveryServiceReportsTheOtherSites();
          assertThat(fleet.services()).allSatisfy(host -> assertThat(host.endedSplits).isZero());

          fleet.passes = firewall(Layout.OPEN);
          fleet.network.runForMs(30_000);
          assertThat(fleet.hosts).allSatisfy(host -> assertThat(host.splits).isEmpty());
        });
  }

  @Test
  void firewallThatClosesInARunningNetworkIsReported() {
    SeedRunner.each(
        SEEDS,
        seed -> {
          var fleet = new Fleet(seed, Layout.OPEN, 2, 8);
          fleet.network.runForMs(2 * MINUTE_MS);

          fleet.passes = firewall(Layout.CLOSED);
          for (Host one : fleet.services()) {
            fleet.hosts.stream()
                .filter(other -> !other.site.equals(one.site))
                .forEach(other -> fleet.network.disconnect(one.peer(), other.peer()));
          }
          fleet.network.runForMs(MINUTE_MS);

          fleet.assertEveryServiceReportsTheOtherSites();
        });
  }

  @Test
  void reportEndsWhenTheUnreachablePeersStop() {
    var fleet = new Fleet(1, Layout.INBOUND, 1, 2);
    fleet.network.runForMs(MINUTE_MS);

    fleet.services().stream().filter(host -> host.site.equals("us")).forEach(Host::kill);
    fleet.network.runForMs(SplitDetector.EVIDENCE_MS + 5_000);

    assertThat(fleet.services())
        .filteredOn(host -> host.site.equals("eu"))
        .isNotEmpty()
        .allSatisfy(host -> assertThat(host.splits).containsExactly("ap"));
  }

  /** The neighbours of a host that loses its power notice that at different times. */
  @Test
  void deploymentsAndTheLossOfASiteAreNotReported() {
    SeedRunner.each(
        SEEDS,
        seed -> {
          var fleet = new Fleet(seed, Layout.OPEN, 2, 8);
          fleet.network.detectAfterMs(SplitDetector.CONFIRM_MS - 1_000).runForMs(MINUTE_MS);

          for (Host replaced : fleet.services()) {
            fleet.join(replaced.site, false);
            fleet.powerOff(replaced);
            fleet.network.runForMs(5_000);
          }
          fleet.hosts.stream().filter(host -> host.site.equals("us")).forEach(fleet::powerOff);
          fleet.network.runForMs(3 * MINUTE_MS);

          fleet.assertNothingWasReported();
        });
  }

  @Test
  void partitionThatHealsIsNotReported() {
    SeedRunner.each(
        SEEDS,
        seed -> {
          var fleet = new Fleet(seed, Layout.OPEN, 2, 6);
          fleet.network.runForMs(MINUTE_MS);

          fleet.network.partition(peer -> fleet.host(peer.id()).site.equals("us"));
          fleet.network.runForMs(2 * MINUTE_MS).heal();
          fleet.network.runForMs(2 * MINUTE_MS);

          fleet.assertNothingWasReported();
        });
  }

  @Test
  void oneUnreachablePeerOfALargeSiteIsNotReported() {
    SeedRunner.each(
        SEEDS,
        seed -> {
          var fleet = new Fleet(seed, Layout.OPEN, 2, 10);
          Host hidden = fleet.services().getFirst();
          fleet.passes = (from, to) -> to != hidden;

          fleet.network.runForMs(3 * MINUTE_MS);

          fleet.assertNothingWasReported();
        });
  }

  @ParameterizedTest
  @CsvSource({"3", "10", "25"})
  void healthyNetworkMakesFewProbesAndThenNone(int services) {
    var fleet = new Fleet(1, Layout.OPEN, 2, services);
    fleet.network.runForMs(MINUTE_MS);
    int probes = fleet.probes;
    int connections = fleet.connections();

    fleet.network.runForMs(3 * MINUTE_MS);

    assertThat(probes).as("about one for each peer").isLessThan(fleet.hosts.size() * 5 / 4);
    assertThat(fleet.probes).isEqualTo(probes);
    assertThat(fleet.connections()).isEqualTo(connections);
    fleet.assertNothingWasReported();
  }

  private KnownPeer verifyOnce(PexEntry entry) throws MalformedException {
    KnownPeer peer = verified.get(entry);
    if (peer == null) {
      peer = KnownPeer.verify(entry);
      verified.put(entry, peer);
    }
    return peer;
  }

  /** The seeds and services of all sites. The only command reports a dial that has timed out. */
  private final class Fleet {
    final SimNetwork<PeerId, PexMessage, Timer, Event> network;
    final List<Host> hosts = new ArrayList<>();
    final Map<PeerId, Host> byId = new HashMap<>();
    BiPredicate<Host, Host> passes;
    int probes;

    Fleet(long seed, Layout layout, int seedsPerSite, int servicesPerSite) {
      passes = firewall(layout);
      network = SimNetwork.seeded(seed, (id, random) -> host(id).start(random));
      network.latency(Latency.uniform(10, 120));
      for (int i = 0; i < seedsPerSite + servicesPerSite; i++) {
        for (String site : SITES) {
          join(site, i < seedsPerSite);
        }
      }
    }

    /** Starts a peer, which dials every seed that it can reach. */
    void join(String site, boolean isSeed) {
      var host = new Host(this, PexTestPeer.number(hosts.size()), site, isSeed);
      hosts.add(host);
      byId.put(host.identity.id(), host);
      network.add(host.identity.id());
      for (Host other : hosts) {
        if (other.isSeed && allows(host, other)) {
          network.connect(host.peer(), other.peer());
        }
      }
    }

    /** Kills a peer. Every second neighbour notices that at once, and the others much later. */
    void powerOff(Host host) {
      for (PeerId neighbour : List.copyOf(host.peer().neighbours())) {
        if (host(neighbour).identity.number() % 2 == 0) {
          network.disconnect(host(neighbour).peer(), host.peer());
        }
      }
      host.kill();
    }

    Host host(PeerId id) {
      return Objects.requireNonNull(byId.get(id));
    }

    boolean allows(Host from, Host to) {
      return from.site.equals(to.site) || passes.test(from, to);
    }

    List<Host> services() {
      return hosts.stream().filter(host -> !host.isSeed).toList();
    }

    int connections() {
      return hosts.stream().mapToInt(host -> host.peer().neighbours().size()).sum() / 2;
    }

    void assertEveryServiceReportsTheOtherSites() {
      assertThat(services()).allMatch(host -> host.splits.size() == SITES.size() - 1);
    }

    void assertNothingWasReported() {
      assertThat(hosts).allMatch(host -> host.splits.isEmpty() && host.endedSplits == 0);
    }
  }

  /** One peer, whose dials pass through the firewall. */
  private final class Host {
    final Fleet fleet;
    final PexTestPeer identity;
    final String site;
    final boolean isSeed;
    final Set<String> splits = new TreeSet<>();
    int endedSplits;

    Host(Fleet fleet, PexTestPeer identity, String site, boolean isSeed) {
      this.fleet = fleet;
      this.identity = identity;
      this.site = site;
      this.isSeed = isSeed;
    }

    SimPeer<PeerId, PexMessage, Timer, Event> peer() {
      return fleet.network.peer(identity.number());
    }

    void kill() {
      fleet.network.kill(peer());
    }

    @SuppressWarnings("unchecked") // Only a command depends on the type of the commands.
    Machine<PeerId, PexMessage, Timer, Event> start(RandomGenerator random) {
      var exchange =
          new PeerExchange(
              PexTestPeer.CONFIG,
              identity.metadata(1, "acme", site),
              identity.entry(1, "acme", site),
              List.of(),
              random,
              SplitDetectorSimTest.this::verifyOnce);
      var effects = new Outbox<PexMessage, Timer, Event>();
      return (in, nowMs, out) -> {
        exchange.handle(
            in instanceof In.Do<PeerId, PexMessage, Timer>(PeerId dialed)
                ? new In.Unreachable<>(dialed, new Reason(ErrorCode.NO_ERROR, "timed out"))
                : (In<SetSelf, PexMessage, Timer>) (In<?, PexMessage, Timer>) in,
            nowMs,
            effects);
        effects.drain(effect -> perform(effect, out));
      };
    }

    private void perform(
        Out<PexMessage, Timer, Event> effect, Outbox<PexMessage, Timer, Event> out) {
      switch (effect) {
        case Out.Dial<PexMessage, Timer, Event>(PeerId to) -> {
          if (fleet.allows(this, fleet.host(to))) {
            out.dial(to);
          } else {
            fleet.network.after(DIAL_TIMEOUT_MS, () -> fleet.network.command(peer(), to));
          }
        }
        case Out.Ask<PexMessage, Timer, Event> ask ->
            out.ask(ask.to(), ask.exchange(), ask.question());
        case Out.Reply<PexMessage, Timer, Event> reply ->
            out.reply(reply.exchange(), reply.answer());
        case Out.After<PexMessage, Timer, Event> after -> out.after(after.delayMs(), after.timer());
        case Out.Emit<PexMessage, Timer, Event>(Event event) -> observe(event);
        default -> throw new AssertionError("unexpected effect: " + effect);
      }
    }

    private void observe(Event event) {
      switch (event) {
        case Event.Probing ignored -> fleet.probes++;
        case Event.Split split -> splits.add(split.dataCentre());
        case Event.SplitEnded ended -> {
          splits.remove(ended.dataCentre());
          endedSplits++;
        }
        default -> {}
      }
    }

    @Override
    public String toString() {
      return site + (isSeed ? " seed " : " service ") + identity.number() + " " + splits;
    }
  }
}
