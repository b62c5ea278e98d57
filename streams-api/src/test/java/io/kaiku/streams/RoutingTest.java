package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.testing.Poll;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

class RoutingTest {
  private static final PeerId SOMEBODY =
      Identity.generate(KeyType.ED25519, new SecureRandom()).peerId();
  private static final Routing<String> NOTHING = sought -> Source.empty();
  private static final Routing<String> NEVER = sought -> Source.never();
  private static final Routing<String> BROKEN =
      sought -> Source.failed(new IllegalStateException("broken"));

  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "routing");
  }

  @AfterAll
  static void stop() {
    system.terminate();
  }

  private static Routing<String> says(String by, String... addresses) {
    List<Multiaddr> all = Arrays.stream(addresses).map(Multiaddr::of).toList();
    return sought -> Source.single(new Located(SOMEBODY, all, by));
  }

  private static List<String> found(Routing<String> routing) {
    return Poll.done(routing.find("something").map(Located::by).runWith(Sink.seq(), system));
  }

  @Test
  void allAreAskedAndWhoFailsFindsNothing() {
    assertThat(found(BROKEN.parallel(says("one")).parallel(NOTHING).parallel(says("two"))))
        .containsExactlyInAnyOrder("one", "two");
    assertThat(found(NEVER.parallel(says("one")).first(1))).containsExactly("one");
  }

  @Test
  void theFastestWinsAndSaysAllThatItHas() {
    Routing<String> winner = says("one").parallel(says("one"));
    assertThat(found(NEVER.race(BROKEN).race(NOTHING).race(winner))).containsExactly("one", "one");
    assertThat(found(NOTHING.race(BROKEN))).isEmpty();
  }

  @Test
  void theNextIsAskedOnlyIfThoseBeforeHaveFoundNothing() {
    AtomicInteger asked = new AtomicInteger();
    Routing<String> last =
        sought -> {
          asked.incrementAndGet();
          return says("last").find(sought);
        };
    assertThat(found(BROKEN.fallback(NOTHING).fallback(says("one")).fallback(last)))
        .containsExactly("one");
    assertThat(asked).hasValue(0);
    assertThat(found(BROKEN.fallback(NOTHING.fallback(last)))).containsExactly("last");
  }

  @Test
  void onlySomeAddressesAreBelieved() {
    Routing<String> way =
        says("both", "/ip4/10.0.0.1/tcp/1", "/ip4/8.8.8.8/tcp/1")
            .parallel(says("private", "/ip4/10.0.0.2/tcp/1"));
    assertThat(
            Poll.done(
                way.scoped(AddressScope.PUBLIC).find("something").runWith(Sink.seq(), system)))
        .containsExactly(
            new Located(SOMEBODY, List.of(Multiaddr.of("/ip4/8.8.8.8/tcp/1")), "both"));
  }

  @Test
  void whatWasFoundIsSaidAgainForAWhile() {
    AtomicInteger asked = new AtomicInteger();
    Routing<String> way =
        sought -> {
          int time = asked.incrementAndGet();
          return time == 1 ? Source.empty() : says("time " + time).find(sought);
        };
    Routing<String> cached = way.cached(Duration.ofHours(1), 1);

    assertThat(found(cached)).isEmpty();
    assertThat(found(cached)).containsExactly("time 2");
    assertThat(found(cached)).containsExactly("time 2");
    assertThat(Poll.done(cached.find("another").runWith(Sink.ignore(), system))).isNotNull();
    assertThat(found(cached)).containsExactly("time 4");
    assertThat(found(way.cached(Duration.ZERO, 10))).containsExactly("time 5");
  }
}
