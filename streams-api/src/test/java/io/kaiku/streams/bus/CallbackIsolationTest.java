package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.datagram.PeerDatagrams;
import io.kaiku.streams.testing.CallbackSubscriber;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.slf4j.MDC;

/** User callbacks must not affect one another, and must not depend on the caller's thread. */
class CallbackIsolationTest {
  @AutoClose private final EventBus bus = EventBus.builder().listen("127.0.0.1:0").startBlocking();

  @Test
  void threadStateDoesNotPassToTheNextEvent() {
    EventTopic<String> topic = bus.topic("t", Codec.utf8());
    CountDownLatch queued = new CountDownLatch(1);
    List<String> states = new CopyOnWriteArrayList<>();
    topic.subscribe(
        event -> {
          states.add(Thread.currentThread().isInterrupted() + " " + MDC.get("order"));
          queued.await();
          MDC.put("order", event.value());
          Thread.currentThread().interrupt();
        });

    List.of("a", "b").forEach(event -> Wait.value(topic.publish(event)));
    queued.countDown();

    Wait.until("both events are handled", () -> states.size() == 2);
    assertThat(states).containsOnly("false null");
  }

  /** More busy handlers than carrier threads; each has a backlog of 20 s. */
  @Test
  void cpuBoundBacklogsDoNotStarveOtherTopics() {
    int handlers = Runtime.getRuntime().availableProcessors() + 1;
    int backlog = 2_000;
    int halfOfTheWork = (handlers - 1) * backlog / 2;
    EventTopic<String> busy = bus.topic("busy", Codec.utf8());
    CountDownLatch queued = new CountDownLatch(1);
    AtomicInteger handled = new AtomicInteger();
    AtomicInteger started = new AtomicInteger();
    AtomicBoolean finished = new AtomicBoolean();
    for (int i = 0; i < handlers; i++) {
      busy.subscribe(
          event -> {
            queued.await();
            if (event.value().equals("0")) {
              started.incrementAndGet();
            }
            long startNanos = System.nanoTime();
            while (!finished.get() && System.nanoTime() - startNanos < 10_000_000) {
              Thread.onSpinWait();
            }
            handled.incrementAndGet();
          });
    }
    for (int i = 0; i < backlog; i++) {
      var unused = busy.publish(String.valueOf(i));
    }
    Wait.value(busy.publish("last"));
    CompletableFuture<Integer> handledBeforeOther = new CompletableFuture<>();
    EventTopic<String> other = bus.topic("other", Codec.utf8());
    other.subscribe(event -> handledBeforeOther.complete(handled.get()));
    queued.countDown();
    Wait.until("all handlers are busy", () -> started.get() == handlers);

    try {
      Wait.value(other.publish("x"));
      assertThat(handled.get()).as("handled before publish completed").isLessThan(halfOfTheWork);
      assertThat(Wait.value(handledBeforeOther)).isLessThan(halfOfTheWork);
    } finally {
      finished.set(true);
    }
  }

  @Test
  void callbacksOfAClosedDatagramFlowDoNotRunOnTheClosingThread() {
    try (Peer remote = Peer.builder().listen("127.0.0.1:0").startBlocking()) {
      remote.acceptDatagrams(flow -> {}, "/live");
      Wait.value(bus.peer().connect(remote.addresses().getFirst()));
      PeerDatagrams flow = Wait.value(bus.peer().openDatagrams(remote.id(), "/live"));
      CompletableFuture<Thread> callback = new CompletableFuture<>();
      var unused = flow.closed().thenRun(() -> callback.complete(Thread.currentThread()));

      flow.close();

      assertThat(Wait.value(callback).isVirtual()).isTrue();
    }
  }

  @Test
  void closeWaitsWhateverTheThreadIsNamed() {
    CompletableFuture<Boolean> stoppedOnReturn = new CompletableFuture<>();
    Thread.ofPlatform()
        .name("kaiku-shutdown-hook")
        .start(
            () -> {
              bus.close();
              stoppedOnReturn.complete(bus.stop().toCompletableFuture().isDone());
            });

    assertThat(Wait.value(stoppedOnReturn)).isTrue();
  }

  @Test
  void closeOnAnEventLoopDoesNotDeadlock() {
    CompletableFuture<Boolean> returnedOnVirtualThread = new CompletableFuture<>();
    Flow.Subscriber<Bytes> closing =
        new CallbackSubscriber<>(
            1,
            chunk -> {
              bus.close();
              returnedOnVirtualThread.complete(Thread.currentThread().isVirtual());
            });
    bus.peer().accept(substream -> substream.publisherInPlace().subscribe(closing), "/close");

    try (Peer remote = Peer.builder().listen("127.0.0.1:0").startBlocking()) {
      Wait.value(remote.connect(bus.peer().addresses().getFirst()));
      Source.single(ByteString.fromString("x"))
          .via(remote.flow(bus.peer().id(), "/close"))
          .runWith(Sink.ignore(), remote.system());

      assertThat(Wait.value(returnedOnVirtualThread)).isFalse();
      Wait.value(bus.stop());
    }
  }

  @Test
  void closeOnADispatcherOfTheOwnSystemDoesNotDeadlock() {
    var system = bus.peer().system();

    Wait.value(CompletableFuture.runAsync(bus::close, system.executionContext()));

    assertThat(Wait.value(bus.stop())).isNotNull();
  }
}
