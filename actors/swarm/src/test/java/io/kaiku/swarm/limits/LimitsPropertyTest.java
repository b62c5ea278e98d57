package io.kaiku.swarm.limits;

import static io.kaiku.swarm.FakePeerIds.peer;
import static io.kaiku.swarm.limits.LimitsTest.assertNothingHeld;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.swarm.limits.ScopeLimit.Counts;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * For any sequence of reservations and releases, the counts match a naive model, no limit is
 * exceeded, nothing that fits is refused, and closing everything releases everything.
 */
class LimitsPropertyTest {
  private static final List<String> PROTOCOLS = List.of("/a", "/b", "/c");
  private static final int PEERS = 4;
  private static final int PER_ADDRESS = 3;

  static IntStream seeds() {
    return IntStream.range(0, 200);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void countsMatchTheModel(int seed) {
    new Model(seed).run();
  }

  private record Stream(Direction direction, String protocol, Runnable release) {}

  private static final class Link {
    final Direction direction;
    final InetAddress ip;
    final List<Stream> streams = new ArrayList<>();
    Limits.ConnectionScope scope;
    PeerId peer;

    Link(Direction direction, InetAddress ip) {
      this.direction = direction;
      this.ip = ip;
    }
  }

  private static final class Model {
    private final Random random;
    private final LimitsConfig config;
    private final Limits limits;
    private final List<Link> links = new ArrayList<>();
    private long nowMs;

    Model(int seed) {
      random = new Random(seed);
      Map<ScopeKind, ScopeLimit> scopes = new EnumMap<>(ScopeKind.class);
      for (ScopeKind kind : ScopeKind.values()) {
        scopes.put(kind, new ScopeLimit(counts(), counts()));
      }
      config = new LimitsConfig(scopes, new PrefixLimitsConfig(PER_ADDRESS, 1, List.of()));
      limits = new Limits(config);
    }

    private Counts counts() {
      return new Counts(1 + random.nextInt(8), 1 + random.nextInt(8), 1 + random.nextInt(12));
    }

    void run() {
      for (int step = 0; step < 500; step++) {
        nowMs += random.nextInt(500);
        act();
        check();
      }
      links.forEach(link -> link.scope.close());
      assertNothingHeld(limits);
    }

    private void act() {
      Link link = links.isEmpty() ? null : links.get(random.nextInt(links.size()));
      int choice = random.nextInt(10);
      if (link == null || choice < 3) {
        connect();
      } else if (choice == 3 && link.peer == null) {
        attach(link);
      } else if (choice == 4) {
        link.scope.close();
        links.remove(link);
      } else if (link.peer != null && (choice < 8 || link.streams.isEmpty())) {
        open(link);
      } else if (!link.streams.isEmpty()) {
        link.streams.remove(random.nextInt(link.streams.size())).release().run();
      }
    }

    private void connect() {
      Direction direction = random.nextBoolean() ? Direction.INBOUND : Direction.OUTBOUND;
      Link link = new Link(direction, Multiaddr.of("/ip4/8.8.8." + random.nextInt(6)).ip().get());
      try {
        link.scope =
            direction == Direction.OUTBOUND
                ? limits.openOutbound()
                : limits.openInbound(Optional.of(link.ip), () -> onEvicted(link), nowMs);
        links.add(link);
      } catch (RefusedException full) {
        assertThat(full).hasMessageContaining("kaiku.swarm.limits.");
      }
    }

    private void onEvicted(Link link) {
      assertThat(link.peer).as("only half-open connections are evicted").isNull();
      assertThat(links.remove(link)).isTrue();
    }

    private void attach(Link link) {
      PeerId peer = peer(random.nextInt(PEERS));
      boolean fits =
          fits(ScopeKind.PEER, true, link.direction, held(peer::equals))
              && fits(ScopeKind.SYSTEM, true, link.direction, held(known -> true));
      try {
        link.scope.setPeer(peer, nowMs);
        assertThat(fits).isTrue();
        link.peer = peer;
      } catch (RefusedException full) {
        assertThat(fits && !full.rule().contains("prefix")).isFalse();
      }
    }

    private void open(Link link) {
      Direction direction = random.nextBoolean() ? Direction.INBOUND : Direction.OUTBOUND;
      String protocol = PROTOCOLS.get(random.nextInt(PROTOCOLS.size()));
      boolean fits =
          fits(ScopeKind.PEER, false, direction, held(link.peer::equals))
              && fits(ScopeKind.SYSTEM, false, direction, held(known -> true))
              && fits(ScopeKind.CONNECTION, false, direction, streams(List.of(link), ""))
              && fits(ScopeKind.PROTOCOL, false, direction, streams(links, protocol))
              && fits(ScopeKind.PROTOCOL_PEER, false, direction, streams(of(link.peer), protocol));
      try {
        link.streams.add(
            new Stream(direction, protocol, link.scope.openStream(direction, protocol)));
        assertThat(fits).isTrue();
      } catch (RefusedException full) {
        assertThat(fits).isFalse();
      }
    }

    private void check() {
      assertThat(limits.systemScope()).isEqualTo(held(known -> true));
      for (int i = 0; i < PEERS; i++) {
        assertThat(limits.countsOf(peer(i))).isEqualTo(held(peer(i)::equals));
      }
      for (String protocol : PROTOCOLS) {
        assertThat(limits.countsOf(protocol)).isEqualTo(streams(links, protocol));
      }
      for (Link one : links) {
        long same =
            links.stream()
                .filter(link -> link.peer != null && link.direction == Direction.INBOUND)
                .filter(link -> link.ip.equals(one.ip))
                .count();
        assertThat(same).isLessThanOrEqualTo(PER_ADDRESS);
      }
    }

    private List<Link> of(PeerId peer) {
      return links.stream().filter(link -> peer.equals(link.peer)).toList();
    }

    /**
     * Counts connections in and out, then substreams in and out, of the matching authenticated
     * peers.
     */
    private int[] held(Predicate<PeerId> filter) {
      List<Link> all =
          links.stream().filter(link -> link.peer != null && filter.test(link.peer)).toList();
      int[] held = streams(all, "");
      all.forEach(link -> held[link.direction == Direction.INBOUND ? 0 : 1]++);
      return held;
    }

    private static int[] streams(List<Link> of, String protocol) {
      int[] held = new int[4];
      for (Link link : of) {
        for (Stream stream : link.streams) {
          if (protocol.isEmpty() || protocol.equals(stream.protocol())) {
            held[stream.direction() == Direction.INBOUND ? 2 : 3]++;
          }
        }
      }
      return held;
    }

    /** Returns whether one more connection or substream fits the limit. */
    private boolean fits(ScopeKind kind, boolean connection, Direction direction, int[] held) {
      ScopeLimit limit = config.of(kind);
      Counts max = connection ? limit.connections() : limit.streams();
      int in = held[connection ? 0 : 2];
      int out = held[connection ? 1 : 3];
      boolean directionFits =
          direction == Direction.INBOUND ? in < max.inbound() : out < max.outbound();
      return directionFits && in + out < max.total();
    }
  }
}
