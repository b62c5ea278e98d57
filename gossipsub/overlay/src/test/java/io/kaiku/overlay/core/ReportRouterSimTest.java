package io.kaiku.overlay.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.overlay.core.ReportRouter.Command;
import io.kaiku.overlay.core.ReportRouter.Event;
import io.kaiku.overlay.core.ReportRouter.Timer;
import io.kaiku.overlay.core.RouterMessage.RoutedReport;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import io.kaiku.simkit.Topology;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ReportRouterSimTest {
  private record Arrival(int watcher, int member) {}

  /** The routers of a network. The overlay topic is modelled as a broadcast within 100 ms. */
  private static final class World {
    final SimNetwork<Command, RouterMessage, Timer, Event> net;
    final Set<PeerId> unresponsive = new HashSet<>();
    final List<Arrival> arrivals = new ArrayList<>();
    final List<Integer> publishers = new ArrayList<>();
    final int[] reportsReceived;
    final SplittableRandom random;
    int messages;
    int dropped;

    World(long seed, int peers, Topology topology) {
      random = new SplittableRandom(seed);
      reportsReceived = new int[peers];
      net = SimNetwork.seeded(seed, (id, own) -> unlessUnresponsive(id, new ReportRouter(id, own)));
      net.latency(Latency.uniform(1, 40)).answerWithinMs(3_000).told(this::onEvent);
      net.watch(
          (peer, in, effects, nowMs) -> {
            if (in instanceof In.Asked(var from, long id, RouterMessage message)) {
              messages++;
              reportsReceived[peer.index()] += message.reports().size();
            }
          });
      net.add(peers).wire(topology).runForMs(1);
    }

    private Machine<Command, RouterMessage, Timer, Event> unlessUnresponsive(
        PeerId id, ReportRouter router) {
      return (in, nowMs, out) -> {
        if (!unresponsive.contains(id)) {
          router.handle(in, nowMs, out);
        }
      };
    }

    private void onEvent(SimPeer<Command, RouterMessage, Timer, Event> peer, Event event) {
      switch (event) {
        case ReportRouter.Arrived(SignedStatus status) ->
            arrivals.add(new Arrival(peer.index(), Integer.parseInt(status.status().utf8())));
        case ReportRouter.Publish publish -> publishers.add(peer.index());
        case ReportRouter.Dropped() -> dropped++;
      }
    }

    PeerId id(int index) {
      return net.peer(index).id();
    }

    World announce(int... watchers) {
      for (int watcher : watchers) {
        var watching = new ReportRouter.Watching(id(watcher));
        net.peers()
            .forEach(peer -> net.after(random.nextLong(100), () -> net.command(peer, watching)));
      }
      return this;
    }

    /** Lets every member report once, and runs the network. */
    World report(long durationMs) {
      arrivals.clear();
      publishers.clear();
      for (var peer : net.peers()) {
        var status = new SignedStatus(Bytes.EMPTY, Bytes.utf8(Integer.toString(peer.index())));
        net.after(
            100 + random.nextLong(500), () -> net.command(peer, new ReportRouter.Send(status)));
      }
      net.runForMs(durationMs);
      return this;
    }

    /** Sends a neighbour many reports for peer 0 at once, and runs the network. */
    void flood(int from, int to, SignedStatus status, int reports) {
      var message = new RouterMessage(Map.of(), List.of(new RoutedReport(id(0), 0, status)));
      Machine<Integer, RouterMessage, Timer, Event> sender =
          (in, nowMs, out) -> {
            if (in instanceof In.Do(Integer count)) {
              IntStream.range(0, count).forEach(i -> out.ask(id(to), i, message));
            }
          };
      arrivals.clear();
      net.latency(Latency.constant(10));
      net.child(net.peer(from), sender, event -> true).accept(reports);
      net.runForMs(1_000);
    }

    List<Integer> arrivedAt(int watcher) {
      return arrivals.stream()
          .filter(each -> each.watcher == watcher)
          .map(Arrival::member)
          .toList();
    }
  }

  private static List<Integer> range(int from, int to) {
    return IntStream.range(from, to).boxed().toList();
  }

  @ParameterizedTest
  @ValueSource(ints = {20, 60, 200})
  void theReportsThatAMemberForwardsGrowWithTheLogarithmOfTheCluster(int peers) {
    var world = new World(peers, peers, Topology.randomRegular(12)).announce(0).report(10_000);
    Arrays.fill(world.reportsReceived, 0);
    world.messages = 0;

    world.announce(0).report(10_000);

    assertThat(world.arrivedAt(0)).containsExactlyInAnyOrderElementsOf(range(1, peers));
    assertThat(world.publishers).isEmpty();
    assertThat(Arrays.stream(world.reportsReceived).skip(1).average().orElseThrow())
        .as("reports that a member forwards per round, where the topic delivers all")
        .isLessThan(Math.log(peers) / Math.log(12));
    assertThat(world.messages / peers).as("messages of a member").isLessThan(12 + 3);
  }

  @Test
  void theFirstReportsWaitForTheirRoutesAndAnUnwatchedNetworkIsSilent() {
    var world = new World(1, 8, Topology.line());
    assertThat(world.report(5_000).messages).isZero();

    world.announce(0).report(40_000);
    assertThat(world.arrivedAt(0)).containsExactlyInAnyOrderElementsOf(range(1, 8));

    int before = world.messages;
    assertThat(world.report(60_000).messages).isEqualTo(before);
    assertThat(world.publishers).isEmpty();
  }

  @Test
  void everyWatcherGetsEveryReport() {
    var world = new World(1, 20, Topology.randomRegular(4)).announce(0, 19).report(3_000);

    assertThat(world.arrivedAt(0)).containsExactlyInAnyOrderElementsOf(range(1, 20));
    assertThat(world.arrivedAt(19)).containsExactlyInAnyOrderElementsOf(range(0, 19));
  }

  @Test
  void membersPublishWhileAWatcherWithoutRoutesIsAnnounced() {
    var world = new World(1, 10, Topology.full());
    world.unresponsive.add(world.id(9));

    world.announce(0, 9).report(20_000);
    assertThat(world.publishers).containsExactlyInAnyOrderElementsOf(range(0, 9));

    world.announce(0).net.runForMs(15_000);
    assertThat(world.report(2_000).arrivedAt(0)).hasSize(8);
    assertThat(world.publishers).isEmpty();
  }

  @Test
  void membersBehindAPeerThatDoesNotRoutePublish() {
    var world = new World(1, 6, Topology.line());
    world.unresponsive.add(world.id(3));

    world.announce(0).report(3_000);

    assertThat(world.arrivedAt(0)).containsExactlyInAnyOrder(1, 2);
    assertThat(world.publishers).containsExactlyInAnyOrder(4, 5);
  }

  @Test
  void membersPublishIfThereAreTooManyWatchers() {
    var world = new World(1, 12, Topology.randomRegular(4));

    world.announce(IntStream.rangeClosed(0, RouterMessage.MAX_WATCHERS).toArray()).report(3_000);

    assertThat(world.publishers).hasSize(12);
    assertThat(world.arrivals).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5})
  void reportsBypassKilledAndFrozenMembers(long seed) {
    var world = new World(seed, 40, Topology.randomRegular(8)).announce(0).report(3_000);
    List<PeerId> near = List.copyOf(world.net.peer(0).neighbours());
    world.unresponsive.add(near.get(0));
    world.net.peers().stream()
        .filter(peer -> peer.id().equals(near.get(1)))
        .forEach(world.net::kill);

    world.report(8_000);

    assertThat(world.arrivedAt(0)).hasSize(37).doesNotHaveDuplicates();
  }

  @Test
  void aKilledWatcherCausesNeitherPublishingNorEndlessUpdates() {
    var world = new World(1, 20, Topology.randomRegular(4)).announce(0).report(3_000);
    world.net.kill(world.net.peer(0));
    world.net.runForMs(3_000);
    int before = world.messages;

    world.report(10_000);

    assertThat(world.publishers).isEmpty();
    assertThat(world.messages).isEqualTo(before);
  }

  @Test
  void aFloodOfReportsFillsOnlyABoundedQueue() {
    var world = new World(1, 3, Topology.line()).announce(0).report(3_000);
    var large =
        new SignedStatus(Bytes.EMPTY, Bytes.utf8("0".repeat(SignedStatus.MAX_STATUS_BYTES)));

    world.flood(2, 1, large, 100);

    assertThat(world.arrivals).hasSize(5);
    assertThat(world.dropped).isEqualTo(95);
  }

  @Test
  void aNeighbourCannotMakeAWatcherVerifyAFloodOfReports() {
    var world = new World(1, 2, Topology.line()).announce(0).report(3_000);

    world.flood(1, 0, new SignedStatus(Bytes.EMPTY, Bytes.utf8("1")), 2_000);

    assertThat(world.arrivals).hasSize(ReportRouter.REPORT_BURST);
  }
}
