package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.NotUsed;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.Kill;
import org.apache.pekko.actor.PoisonPill;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.japi.Pair;
import org.apache.pekko.stream.BoundedSourceQueue;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Kills each actor of a peer while its own events, events between two other peers, and a substream
 * are in flight.
 */
class ActorCrashTest {
  /** The echo substream never ends, so closing its server must not wait for it. */
  private static final String NO_FLUSH = "kaiku.node.shutdown.flush-timeout = 100ms";

  private TestBuses network;
  private EventBus alice;
  private EventBus bob;
  private EventBus carol;

  @BeforeEach
  void start() {
    network = new TestBuses();
    alice = network.onLoopback("eu", "");
    bob = network.onLoopback("us", NO_FLUSH, TestBuses.hostAndPort(alice));
    carol = network.onLoopback("ap", "", TestBuses.hostAndPort(alice), TestBuses.hostAndPort(bob));
  }

  @AfterEach
  void stop() {
    List.of(carol, bob, alice).forEach(EventBus::close);
    network.close();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "gossipsub",
        "identify",
        "identify/identify",
        "identify/ping",
        "peers",
        "swarm",
        "swarm/remote-*",
        "peerstore"
      })
  void meshRecoversAndOtherTrafficContinues(String victim) throws Exception {
    Set<String> atAlice = ConcurrentHashMap.newKeySet();
    Set<String> atBob = ConcurrentHashMap.newKeySet();
    Set<String> atCarol = ConcurrentHashMap.newKeySet();
    topic(alice).subscribe(event -> atAlice.add(event.value()));
    topic(bob).subscribe(event -> atBob.add(event.value()));
    topic(carol).subscribe(event -> atCarol.add(event.value()));
    bob.peer().handle("/test/echo", peer -> Flow.of(ByteString.class));
    for (EventBus each : List.of(alice, bob, carol)) {
      Wait.value(topic(each).ready(2, Wait.TIMEOUT));
    }
    Set<String> echoed = ConcurrentHashMap.newKeySet();
    Pair<BoundedSourceQueue<ByteString>, PeerSubstream> stream = echo(echoed);
    PublishLoop loop = new PublishLoop(topic(bob));
    loop.start();

    for (Object poison : new Object[] {Kill.getInstance(), PoisonPill.getInstance()}) {
      int before = loop.published.get();
      Wait.until("events flow", () -> loop.published.get() > before);
      kill(alice, victim, poison);
      int after = loop.published.get();
      Wait.until(
          "alice receives bob's events again",
          () -> atAlice.stream().anyMatch(event -> PublishLoop.number(event) > after));
      String text = "after " + poison;
      Wait.value(topic(alice).publish(text));
      Wait.until("the event " + text, () -> atBob.contains(text) && atCarol.contains(text));
      stream.first().offer(ByteString.fromString(text));
      Wait.until("the bytes " + text, () -> echoed.contains(text));
    }
    int published = loop.stop();

    Wait.until(
        "every event of bob at carol",
        () ->
            atCarol.stream().filter(event -> PublishLoop.number(event) >= 0).count() == published);
    Wait.value(topic(alice).ready(2, Wait.TIMEOUT));
    assertThat(stream.second().closed().toCompletableFuture()).isNotDone();
    assertThat(alice.peer().stopped().toCompletableFuture()).isNotDone();
  }

  private static EventTopic<String> topic(EventBus bus) {
    return bus.topic("flow", Codec.utf8());
  }

  /** Publishes one event after the other until it is stopped. */
  private static final class PublishLoop {
    private static final String PREFIX = "event ";

    final AtomicInteger published = new AtomicInteger();
    private final EventTopic<String> topic;
    private final Thread thread = Thread.ofVirtual().unstarted(this::run);
    private volatile boolean stopped;

    PublishLoop(EventTopic<String> topic) {
      this.topic = topic;
    }

    void start() {
      thread.start();
    }

    /** Returns how many events were published. */
    int stop() throws InterruptedException {
      stopped = true;
      thread.join();
      return published.get();
    }

    /** Returns the number of an event from this loop, or -1 for any other event. */
    static int number(String event) {
      return event.startsWith(PREFIX) ? Integer.parseInt(event.substring(PREFIX.length())) : -1;
    }

    private void run() {
      while (!stopped) {
        Wait.value(topic.publish(PREFIX + published.get()));
        published.incrementAndGet();
      }
    }
  }

  private Pair<BoundedSourceQueue<ByteString>, PeerSubstream> echo(Set<String> echoed) {
    CompletableFuture<PeerSubstream> substream = new CompletableFuture<>();
    BoundedSourceQueue<ByteString> queue =
        Source.<ByteString>queue(16)
            .via(
                alice
                    .peer()
                    .flow(bob.peer().id(), "/test/echo")
                    .mapMaterializedValue(
                        opened -> {
                          var unused = opened.thenAccept(substream::complete);
                          return NotUsed.getInstance();
                        }))
            .toMat(Sink.foreach(chunk -> echoed.add(chunk.utf8String())), Keep.left())
            .run(network.system());
    return Pair.create(queue, Wait.value(substream));
  }

  private void kill(EventBus bus, String actor, Object poison) {
    var selection =
        Adapter.toClassic(network.system())
            .actorSelection("/system/kaiku-" + bus.peer().id() + "-*/" + actor);
    Wait.until(
        "the actor " + actor + " runs",
        () ->
            Wait.value(
                selection
                    .resolveOne(Duration.ofSeconds(1))
                    .handle((found, failure) -> failure == null)));
    selection.tell(poison, ActorRef.noSender());
  }
}
