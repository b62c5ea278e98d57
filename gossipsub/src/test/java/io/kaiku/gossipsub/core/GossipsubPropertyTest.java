package io.kaiku.gossipsub.core;

import static io.kaiku.gossipsub.core.TestRouter.peer;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.CompleteValidation;
import io.kaiku.gossipsub.core.GossipsubCommand.Configure;
import io.kaiku.gossipsub.core.GossipsubCommand.Subscribe;
import io.kaiku.gossipsub.core.GossipsubCommand.Unsubscribe;
import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubConfig.PeerLimits;
import io.kaiku.gossipsub.core.GossipsubConfig.RouterLimits;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.IHave;
import io.kaiku.gossipsub.core.rpc.Rpc.PeerInfo;
import io.kaiku.gossipsub.core.rpc.Rpc.Prune;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** For any sequence of commands and RPCs, the router does not throw and its state stays bounded. */
class GossipsubPropertyTest {
  private static final int PEERS = 20;
  private static final int TOPICS = 12;
  private static final RouterLimits LIMITS =
      new RouterLimits(new PeerLimits(5, 64, 3, 40, 3), 8, 65_536, 65_536, 100, 999);
  private static final GossipsubConfig CONFIG =
      SpecDefaults.with(LIMITS, TopicConfig.signed()).withDataCentre("dc 0");

  private static final class Chaos {
    final SplittableRandom random;
    final TestRouter router = new TestRouter(CONFIG);
    final Set<Integer> up = new HashSet<>();
    final Set<String> joined = new HashSet<>();
    long lastTicket;

    Chaos(long seed) {
      random = new SplittableRandom(seed);
      router.command(new Configure("topic 1", TopicConfig.unsigned()));
      router.command(new Configure("topic 2", TopicConfig.unsigned().withValidation(true)));
    }

    void step() {
      switch (random.nextInt(15)) {
        case 0 -> up();
        case 1 -> down();
        case 2 -> join();
        case 3 -> leave();
        case 4 -> router.publish(1, topic(), data());
        case 5, 6 -> completeValidation();
        case 7 -> heartbeat();
        case 8 -> router.repairTick();
        default -> router.receive(random.nextInt(PEERS), rpc());
      }
      check();
    }

    private void up() {
      int peer = random.nextInt(PEERS);
      up.add(peer);
      Direction direction = random.nextBoolean() ? Direction.INBOUND : Direction.OUTBOUND;
      router.up(
          peer, direction, Gossipsub.PROTOCOLS.get(random.nextInt(Gossipsub.PROTOCOLS.size())));
    }

    private void down() {
      int peer = random.nextInt(PEERS);
      up.remove(peer);
      router.down(peer);
    }

    private void join() {
      String topic = topic();
      router.command(new Subscribe(List.of(topic)));
      joined.add(topic);
    }

    private void leave() {
      String topic = topic();
      joined.remove(topic);
      router.command(new Unsubscribe(List.of(topic)));
    }

    private void completeValidation() {
      ValidationResult[] results = ValidationResult.values();
      long ticket = Math.max(0, lastTicket - random.nextInt(10));
      router.command(new CompleteValidation(ticket, results[random.nextInt(results.length)]));
    }

    private void heartbeat() {
      router.nowMs += random.nextInt(20) == 0 ? random.nextLong(100_000) : random.nextLong(1_000);
      router.handle(new In.Fired<>(GossipsubTimer.HEARTBEAT));
    }

    private String topic() {
      return switch (random.nextInt(20)) {
        case 0 -> "";
        case 1 -> "x".repeat(65);
        default -> "topic " + random.nextInt(TOPICS);
      };
    }

    private Bytes data() {
      return Bytes.utf8("data " + random.nextInt(50) + "x".repeat(random.nextInt(3_000)));
    }

    private Bytes id() {
      return Bytes.utf8("id " + random.nextInt(200));
    }

    private Rpc rpc() {
      return switch (random.nextInt(9)) {
        case 4 -> Rpc.idontwant(some(100, i -> id()));
        case 5 ->
            Gossipsub.hello(Gossipsub.PROTOCOLS.getFirst(), "dc " + random.nextInt(3))
                .orElseThrow();
        case 6 ->
            Rpc.ofExtensions(
                Rpc.Priority.CONTROL,
                List.of(
                    new Extension.Feed(
                        topic(), List.of(Extension.PushMode.values()).get(random.nextInt(4))),
                    new Extension.Reached(id(), "dc 1"),
                    new Extension.Partial(topic(), id(), id(), id())));
        case 7 ->
            Rpc.ofMessage(
                message(),
                id(),
                Rpc.Priority.FORWARD,
                Extension.Served.EMPTY.plus(some(10, i -> random.nextInt(PEERS))));
        case 0 ->
            Rpc.control(
                some(10, i -> new SubOpts(topic(), random.nextBoolean())),
                some(5, i -> topic()),
                some(5, i -> new Prune(topic(), random.nextLong(), some(40, n -> info()))));
        case 1 -> Rpc.gossip(some(5, i -> new IHave(topic(), some(100, n -> id()))), List.of());
        case 2 -> Rpc.gossip(List.of(), some(100, i -> id()));
        default -> Rpc.ofMessages(some(6, i -> message()));
      };
    }

    private PeerInfo info() {
      return new PeerInfo(
          peer(random.nextInt(99)).bytes(), random.nextBoolean() ? id() : Bytes.EMPTY);
    }

    private GossipMessage message() {
      return random.nextBoolean()
          ? GossipMessage.unsigned(topic(), data())
          : TestRouter.signedBy(random.nextInt(PEERS), topic(), data().utf8());
    }

    private <T> List<T> some(int max, IntFunction<T> make) {
      List<T> list = new ArrayList<>();
      for (int i = random.nextInt(max); i >= 0; i--) {
        list.add(make.apply(i));
      }
      return list;
    }

    private void check() {
      for (GossipsubEvent.Validate validate : router.events(GossipsubEvent.Validate.class)) {
        lastTicket = validate.ticket();
      }
      for (Delivered message : router.events(Delivered.class)) {
        if (!message.from().equals(TestRouter.SELF)) {
          assertThat(joined).contains(message.message().topic());
        }
      }
      for (var effect : router.effects) {
        if (effect instanceof Out.Send<Rpc, GossipsubTimer, GossipsubEvent>(var to, var rpc)) {
          assertThat(up).contains(to.bytes().beInt(34));
          assertThat(rpc.isEmpty()).isFalse();
          assertThat(rpc.encoded().size()).isLessThanOrEqualTo(64 * 1024);
        }
      }
      for (int i = 0; i < TOPICS; i++) {
        String topic = "topic " + i;
        assertThat(router.gossipsub.peersOf(topic)).containsAll(router.gossipsub.meshOf(topic));
        assertThat(router.gossipsub.meshOf(topic)).hasSizeLessThanOrEqualTo(PEERS);
        assertThat(joined.contains(topic) || router.gossipsub.meshOf(topic).isEmpty()).isTrue();
      }
      RouterFootprint footprint = RouterFootprint.of(router.gossipsub);
      assertThat(footprint.peers()).isEqualTo(up.size());
      assertThat(footprint.topics()).isLessThanOrEqualTo(TOPICS + 2);
      assertThat(footprint.remoteTopicsBytes()).isLessThanOrEqualTo(64L * up.size());
      assertThat(footprint.seen()).isLessThanOrEqualTo(100 * (TOPICS + 2));
      assertThat(footprint.pending()).isLessThanOrEqualTo(8);
      assertThat(footprint.pendingBytes()).isLessThanOrEqualTo(65_536);
      assertThat(footprint.cachedBytes()).isLessThanOrEqualTo(65_536);
      assertThat(footprint.promises()).isLessThanOrEqualTo(IWantScheduler.MAX_MESSAGES);
      assertThat(footprint.backoffs()).isLessThanOrEqualTo(BackoffTable.MAX_ENTRIES);
    }

    /** Disconnects all peers, lets time pass, and asserts that none of their state remains. */
    void assertStateIsReleased() {
      for (int i = 0; i < PEERS; i++) {
        router.down(i);
      }
      up.clear();
      for (int i = 0; i < 10; i++) {
        router.heartbeats();
      }
      router.nowMs += 3_600_000;
      router.heartbeats().heartbeats();
      assertThat(RouterFootprint.of(router.gossipsub))
          .isEqualTo(new RouterFootprint(0, joined.size(), 0, 0, 0, 0, 0, 0, 0, 0));
    }
  }

  @Test
  void nothingThrowsAndEverythingStaysBounded() {
    runChaos(10);
  }

  @Test
  @Tag("long")
  void nothingThrowsAndEverythingStaysBoundedWithManySeeds() {
    runChaos(60);
  }

  private static void runChaos(int seeds) {
    SeedRunner.each(
        seeds,
        seed -> {
          var chaos = new Chaos(seed);
          for (int i = 0; i < 2_000; i++) {
            chaos.step();
          }
          chaos.assertStateIsReleased();
        });
  }
}
