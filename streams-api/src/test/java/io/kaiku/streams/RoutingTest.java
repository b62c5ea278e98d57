package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

class RoutingTest {
  private static final PeerId PEER =
      Identity.generate(KeyType.ED25519, new SecureRandom()).peerId();
  private static final Routing<String> NOTHING = key -> Source.empty();
  private static final Routing<String> NEVER = key -> Source.never();
  private static final Routing<String> BROKEN =
      key -> Source.failed(new IllegalStateException("broken"));

  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "routing");
  }

  private static Routing<String> finds(String by, String... addresses) {
    List<Multiaddr> all = Arrays.stream(addresses).map(Multiaddr::of).toList();
    return key -> Source.single(new Located(PEER, all, by));
  }

  private static List<String> found(Routing<String> routing) {
    return Wait.value(routing.find("something").map(Located::by).runWith(Sink.seq(), system));
  }

  @Test
  void parallelMergesResultsAndIgnoresFailures() {
    assertThat(found(BROKEN.parallel(finds("one")).parallel(NOTHING).parallel(finds("two"))))
        .containsExactlyInAnyOrder("one", "two");
    assertThat(found(NEVER.parallel(finds("one")).first(1))).containsExactly("one");
  }

  @Test
  void raceEmitsAllResultsOfTheFirstToFindAny() {
    Routing<String> winner = finds("one").parallel(finds("one"));
    assertThat(found(NEVER.race(BROKEN).race(NOTHING).race(winner))).containsExactly("one", "one");
    assertThat(found(NOTHING.race(BROKEN))).isEmpty();
  }

  @Test
  void fallbackIsQueriedOnlyWithoutEarlierResults() {
    AtomicInteger lookups = new AtomicInteger();
    Routing<String> last =
        key -> {
          lookups.incrementAndGet();
          return finds("last").find(key);
        };
    assertThat(found(BROKEN.fallback(NOTHING).fallback(finds("one")).fallback(last)))
        .containsExactly("one");
    assertThat(lookups).hasValue(0);
    assertThat(found(BROKEN.fallback(NOTHING.fallback(last)))).containsExactly("last");
  }

  @Test
  void scopedFiltersAddresses() {
    Routing<String> routing =
        finds("both", "/ip4/10.0.0.1/tcp/1", "/ip4/8.8.8.8/tcp/1")
            .parallel(finds("private", "/ip4/10.0.0.2/tcp/1"));
    assertThat(
            Wait.value(
                routing.scoped(AddressScope.PUBLIC).find("something").runWith(Sink.seq(), system)))
        .containsExactly(new Located(PEER, List.of(Multiaddr.of("/ip4/8.8.8.8/tcp/1")), "both"));
  }

  @Test
  void cachedReplaysResultsUntilExpiryOrEviction() {
    AtomicInteger lookups = new AtomicInteger();
    Routing<String> routing =
        key -> {
          int time = lookups.incrementAndGet();
          return time == 1 ? Source.empty() : finds("time " + time).find(key);
        };
    Routing<String> cached = routing.cached(Duration.ofHours(1), 1);

    assertThat(found(cached)).isEmpty();
    assertThat(found(cached)).containsExactly("time 2");
    assertThat(found(cached)).containsExactly("time 2");
    assertThat(Wait.value(cached.find("another").runWith(Sink.ignore(), system))).isNotNull();
    assertThat(found(cached)).containsExactly("time 4");
    assertThat(found(routing.cached(Duration.ZERO, 10))).containsExactly("time 5");
  }
}
