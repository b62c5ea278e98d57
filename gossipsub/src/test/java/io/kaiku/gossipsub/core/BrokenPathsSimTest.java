package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.BiPredicate;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Three data centres of a few nodes, each with a service that connects only to those nodes. The
 * service in eu publishes while some paths silently drop all traffic and their connections stay
 * open.
 */
class BrokenPathsSimTest {
  private static final int LAYOUTS = 40;
  private static final List<String> DATA_CENTRES = List.of("eu", "us", "ap");
  private static final String PROTOCOL = Gossipsub.PROTOCOLS.getFirst();

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 6})
  void eventsBypassACutPath(int nodes) {
    cutOnePath(nodes, 4);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 6})
  @Tag("long")
  void eventsBypassACutPathInEveryLayout(int nodes) {
    cutOnePath(nodes, LAYOUTS);
  }

  private static void cutOnePath(int nodes, int layouts) {
    SeedRunner.each(
        layouts,
        seed -> {
          var world = new World(seed, nodes);
          world.cut =
              (one, other) -> dataCentreOf(one).equals("eu") && dataCentreOf(other).equals("us");
          assertThat(world.maxLatencyMsOver(6_000)).isLessThan(4_000);

          world.cut = (one, other) -> false;
          assertThat(world.maxLatencyMsOver(1_000)).isLessThan(200);
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void eventsBypassAFrozenNode(int nodes) {
    freezeEachNode(nodes);
  }

  @Test
  @Tag("long")
  void eventsBypassAFrozenNodeOfALargeDataCentre() {
    freezeEachNode(6);
  }

  private static void freezeEachNode(int nodes) {
    SeedRunner.each(
        DATA_CENTRES.size() * nodes,
        seed -> {
          var world = new World(seed, nodes);
          world.frozen = DATA_CENTRES.size() + (int) seed - 1;
          world.cut = (one, other) -> one == world.frozen;
          assertThat(world.maxLatencyMsOver(6_000)).isLessThan(4_000);
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3, 6})
  void eventsEnterEachDataCentreOnceWithoutADirectConnection(int nodes) {
    countCrossings(nodes, 8);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3, 6})
  @Tag("long")
  void eventsEnterEachDataCentreOnceInEveryLayout(int nodes) {
    countCrossings(nodes, LAYOUTS);
  }

  private static void countCrossings(int nodes, int layouts) {
    SeedRunner.each(
        layouts,
        seed -> {
          var world = new World(seed, nodes);
          assertThat(world.maxLatencyMsOver(2_000)).isLessThan(200);
          assertThat(world.crossings / 2.0 / world.publishedMs.size()).isBetween(1.0, 1.2);
        });
  }

  private static String dataCentreOf(int peer) {
    return DATA_CENTRES.get(peer % DATA_CENTRES.size());
  }

  /** The first three peers are the services. */
  private static final class World {
    BiPredicate<Integer, Integer> cut = (one, other) -> false;
    int frozen = -1;
    int crossings;

    private final SimNetwork<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> net;
    private final List<PeerId> ids = new ArrayList<>();
    private final Map<Bytes, Long> publishedMs = new HashMap<>();
    private LongSummaryStatistics latencies = new LongSummaryStatistics();
    private final boolean servicesHaveLabels;
    private final int everyMs;
    private final Bytes payload;
    private final MessageAuthor author;

    World(long seed, int nodes) {
      var random = new SplittableRandom(seed);
      servicesHaveLabels = random.nextBoolean();
      everyMs = random.nextBoolean() ? 5 : 200;
      payload = Bytes.wrap(new byte[random.nextBoolean() ? 16 : 1_024]);
      net = SimNetwork.seeded(seed, this::spawn);
      net.protocol(PROTOCOL)
          .latency(Latency.uniform(1, 20))
          .told(this::onEvent)
          .add(DATA_CENTRES.size() * (1 + nodes));
      author = GossipsubNetwork.author(ids.getFirst());
      for (int one = 1; one < ids.size(); one++) {
        var peer = net.peer(one);
        net.command(peer, new GossipsubCommand.Subscribe(List.of("t")));
        for (var other : net.peers().subList(0, one)) {
          boolean service = other.index() < DATA_CENTRES.size();
          boolean dials = !service && random.nextBoolean();
          if (!service || dataCentreOf(one).equals(dataCentreOf(other.index()))) {
            net.after(
                random.nextInt(5_000),
                () -> net.connect(dials ? peer : other, dials ? other : peer));
          }
        }
      }
      net.runForMs(10_000);
      assertThat(maxLatencyMsOver(1_000)).isLessThan(200);
    }

    /**
     * Publishes for a while, asserts that every peer gets every message, and returns the highest
     * latency.
     */
    long maxLatencyMsOver(long durationMs) {
      publishedMs.clear();
      crossings = 0;
      latencies = new LongSummaryStatistics();
      for (long ms = 0; ms < durationMs; ms += everyMs) {
        var message = author.create("t", payload, SignaturePolicy.STRICT_SIGN, false);
        publishedMs.put(message.id(MessageIdFunction.ORIGIN), net.nowMs());
        net.command(net.peer(0), new GossipsubCommand.Publish(ms, message));
        net.runForMs(everyMs);
      }
      long due = (long) publishedMs.size() * (ids.size() - (frozen < 0 ? 0 : 1));
      net.runUntil(() -> latencies.getCount() >= due, 10_000);
      assertThat(latencies.getCount()).as("deliveries").isEqualTo(due);
      return latencies.getMax();
    }

    private String labelOf(int peer) {
      return peer >= DATA_CENTRES.size() || servicesHaveLabels ? dataCentreOf(peer) : "";
    }

    private Machine<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> spawn(
        PeerId id, RandomGenerator random) {
      int self = ids.size();
      ids.add(id);
      var settings =
          GossipsubSettings.parse(
              ConfigFactory.defaultReference().getConfig("kaiku.gossipsub"), labelOf(self), false);
      var router = new Gossipsub(id, settings.router(), new TestNetworkStatus(), random);
      return (in, nowMs, out) -> {
        if (in instanceof In.PeerUp(var peer, var link)) {
          out.send(peer, Gossipsub.hello(PROTOCOL, labelOf(self)).orElseThrow());
        }
        if (in instanceof In.Received(var from, var rpc)
            && !dataCentreOf(self).equals(dataCentreOf(ids.indexOf(from)))) {
          crossings += rpc.messages().size();
        }
        if (!(in instanceof In.Received(var from, var rpc) && isCut(self, ids.indexOf(from)))) {
          router.handle(in, nowMs, out);
        }
      };
    }

    private boolean isCut(int one, int other) {
      return cut.test(one, other) || cut.test(other, one);
    }

    private void onEvent(
        SimPeer<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> peer, GossipsubEvent event) {
      if (event instanceof GossipsubEvent.Validate validate) {
        net.command(
            peer,
            new GossipsubCommand.CompleteValidation(
                validate.ticket(), GossipsubCommand.ValidationResult.ACCEPT));
      } else if (event instanceof GossipsubEvent.Delivered delivered) {
        latencies.accept(net.nowMs() - publishedMs.get(delivered.id()));
      }
    }
  }
}
