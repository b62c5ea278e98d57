package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import io.kaiku.discovery.pex.core.PeerExchange;
import io.kaiku.gossipsub.actor.GossipsubModule;
import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.identify.actor.IdentifyModule;
import io.kaiku.identify.actor.IdentifySettings;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Closes buses at different moments and from different threads. Each has its own ActorSystem. */
@ResourceLock(CapturedLog.LOCK)
class EventBusCloseTest {
  private static final List<String> FIVE = IntStream.range(0, 5).mapToObj(i -> "e" + i).toList();

  private final BlockingQueue<String> received = new LinkedBlockingQueue<>();
  @AutoClose private EventBus other;

  @BeforeEach
  void start() {
    other = builder().startBlocking();
    other.topic("t", Codec.utf8()).subscribe(event -> received.add(event.value()));
  }

  private static EventBusBuilder builder() {
    return EventBus.builder().network("test").listen("127.0.0.1:0");
  }

  private EventBusBuilder member() {
    return builder().seeds(TestBuses.hostAndPort(other));
  }

  @Test
  void eventsPublishedJustBeforeCloseArrive() {
    try (EventBus shortLived = member().startBlocking()) {
      EventTopic<String> topic = shortLived.topic("t", Codec.utf8());
      FIVE.forEach(
          event -> {
            var ignored = topic.publish(event);
          });
    }
    Wait.until("all have arrived", () -> received.size() == FIVE.size());
    assertThat(received).containsExactlyElementsOf(FIVE);
  }

  @Test
  void closeWaitsForBufferedEventsToBeHandled() {
    Semaphore allowed = new Semaphore(0);
    BlockingQueue<String> handled = new LinkedBlockingQueue<>();
    EventBus bus = builder().startBlocking();
    EventTopic<String> topic = bus.topic("t", Codec.utf8());
    var subscription =
        topic.subscribe(
            event -> {
              allowed.acquire();
              handled.add(event.value());
            });
    FIVE.forEach(event -> Wait.value(topic.publish(event)));
    Wait.until("all events are buffered", () -> subscription.counts().offered() == FIVE.size());

    CompletableFuture<Void> closed = CompletableFuture.runAsync(bus::close);
    allowed.release(4);
    Wait.until("four are handled", () -> handled.size() == 4);
    assertThat(closed).isNotDone();
    allowed.release();

    Wait.value(closed);
    assertThat(handled).containsExactlyElementsOf(FIVE);
  }

  @Test
  void stuckHandlerIsAbandonedAfterTheTimeout() {
    CountDownLatch never = new CountDownLatch(1);
    EventBus bus = builder().config("kaiku.streams.shutdown-timeout = 100ms").startBlocking();
    EventTopic<String> topic = bus.topic("t", Codec.utf8());
    var subscription = topic.subscribe(event -> never.await());
    FIVE.forEach(event -> Wait.value(topic.publish(event)));
    Wait.until("the handler has the first event", () -> subscription.counts().delivered() == 1);

    try (CapturedLog logged = new CapturedLog()) {
      Wait.value(CompletableFuture.runAsync(bus::close));
      logged.awaitLine("dropped 4 buffered events of topic t");
    }
    assertThat(subscription.counts().missed()).isEqualTo(4);
    never.countDown();
  }

  @Test
  void logsOwnEventsThatArePublishedWhileClosing() {
    EventBus bus = builder().startBlocking();
    EventTopic<String> replies = bus.topic("replies", Codec.utf8());
    var repliesEnded = replies.subscribe(event -> received.add(event.value())).ended();
    EventTopic<String> requests = bus.topic("requests", Codec.utf8());
    requests.subscribe(
        event -> {
          Wait.value(repliesEnded);
          Wait.value(replies.publish("late"));
        });
    Wait.value(requests.publish("x"));

    try (CapturedLog logged = new CapturedLog()) {
      bus.close();
      logged.awaitLine("published to replies while the peer is closing");
    }
  }

  @Test
  void aHandlerMayCloseItsBus() {
    CompletableFuture<String> closed = new CompletableFuture<>();
    EventBus bus = builder().startBlocking();
    EventTopic<String> topic = bus.topic("t", Codec.utf8());
    topic.subscribe(
        event -> {
          bus.close();
          closed.complete(event.value());
        });
    FIVE.forEach(
        event -> {
          var ignored = topic.publish(event);
        });
    assertThat(Wait.value(closed)).isEqualTo("e0");
  }

  @Test
  void startCallbackMayCloseTheBus() {
    Wait.value(member().start().thenAccept(EventBus::close));
  }

  @Test
  void publishCallbackMayCloseTheBus() {
    EventBus bus = member().startBlocking();
    Wait.value(bus.topic("t", Codec.utf8()).publish("x").thenAccept(published -> bus.close()));
    assertThat(Wait.value(bus.peer().stopped())).isNotNull();
  }

  /** The stage completes when the wait for the subscriber's data centre times out. */
  @Test
  void aPublishCallbackThatWaitedForPeerMetadataRunsOnAVirtualThreadAndMayClose() {
    EventBus bus =
        builder()
            .open()
            .config("kaiku.streams.publish.data-centre-timeout = 200ms")
            .startBlocking();
    NodeTransports transports = NodeTransports.start(ConfigFactory.empty());
    PeerHandle silent = startSubscriberThatSendsNoMetadata(transports);
    try {
      Wait.value(bus.peer().connect(silent.self().listenAddresses().getFirst()));
      EventTopic<String> topic = bus.topic("t", Codec.utf8());
      Wait.value(topic.ready());
      CompletableFuture<Thread> callback = new CompletableFuture<>();

      Thread.startVirtualThread(
          () -> {
            var unused =
                topic
                    .publish("x")
                    .thenRun(
                        () -> {
                          bus.close();
                          callback.complete(Thread.currentThread());
                        });
          });

      assertThat(Wait.value(callback)).matches(Thread::isVirtual, "is virtual");
      assertThat(bus.stop().toCompletableFuture()).isDone();
    } finally {
      bus.close();
      Wait.value(silent.stop());
      Wait.value(transports.close());
    }
  }

  private PeerHandle startSubscriberThatSendsNoMetadata(NodeTransports transports) {
    var gossipsub = new GossipsubModule(GossipsubSettings.load());
    var identify =
        new IdentifyModule(
            IdentifySettings.parse(ConfigFactory.load().getConfig("kaiku.identify")));
    PeerConfig config =
        PeerConfig.parse(ConfigFactory.empty())
            .withListen(List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/0")));
    Identity identity = Identity.ed25519(Bytes.wrap(new byte[32]));
    PeerHandle peer =
        Wait.value(
            PeerSupervisor.start(
                other.peer().system(),
                new PeerSettings(identity, config, transports, List.of(identify, gossipsub))));
    var unused = peer.swarm().handle(List.of(PeerExchange.PROTOCOL), substream -> {});
    gossipsub.pubSub(peer).join("t", null);
    return peer;
  }

  @Test
  void peerListenerMayCloseTheBus() {
    EventBus bus = member().startBlocking();
    CountDownLatch closed = new CountDownLatch(1);
    bus.peer()
        .onPeers(
            change -> {
              bus.close();
              closed.countDown();
            });
    Wait.until("the bus is closed", () -> closed.getCount() == 0);
  }

  /** The stream ends with the ActorSystem, so it must not wait for the system to terminate. */
  @Test
  void streamInTheOwnSystemMayCloseTheBus() {
    EventBus bus = builder().startBlocking();
    EventTopic<String> topic = bus.topic("t", Codec.utf8());
    var ended = topic.consumer().source().runForeach(event -> bus.close(), bus.peer().system());
    Wait.until("the topic is joined", () -> topic.raw().peers().joined());
    Wait.value(topic.publish("x"));
    Wait.value(bus.peer().system().getWhenTerminated());
    Wait.value(ended.handle((done, failure) -> true));
  }

  @Test
  void concurrentClosesAreIdempotent() {
    EventBus bus = member().startBlocking();
    List<CompletableFuture<Void>> closing =
        IntStream.range(0, 10).mapToObj(i -> CompletableFuture.runAsync(bus::close)).toList();
    closing.forEach(Wait::value);
    bus.close();
  }
}
