package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.testing.CallbackSubscriber;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** One substream whose reader has stopped, and 99 others on the same connection. */
class StalledReaderTest {
  private static final int CHUNK = 16 * 1024;
  private static final int CHUNKS = 16;

  /** The maximum window of one substream, plus what its writer buffers. */
  private static final long MAX_BUFFERED_BYTES = (16L << 20) + (1 << 20);

  private ActorSystem<Void> system;
  private Peer alice;
  private Peer bob;

  @BeforeEach
  void start() {
    system = ActorSystem.create(Behaviors.empty(), "stalled");
    alice = Peer.builder().system(system).listen("127.0.0.1:0").startBlocking();
    bob = Peer.builder().system(system).listen("127.0.0.1:0").startBlocking();
    Wait.value(alice.connect(bob.addresses().getFirst()));
  }

  @AfterEach
  void stop() {
    alice.close();
    bob.close();
    system.terminate();
  }

  @Test
  void stallsOnlyItsOwnWriter() throws InterruptedException {
    LinkedBlockingQueue<PeerSubstream> unread = new LinkedBlockingQueue<>();
    bob.accept(unread::add, "/test/stalled");
    bob.handle("/test/flowing", peer -> org.apache.pekko.stream.javadsl.Flow.of(ByteString.class));
    AtomicLong written = new AtomicLong();
    Source.repeat(ByteString.fromArray(new byte[CHUNK]))
        .map(
            chunk -> {
              written.addAndGet(chunk.size());
              return chunk;
            })
        .via(alice.flow(bob.id(), "/test/stalled"))
        .runWith(Sink.ignore(), system);
    PeerSubstream stalled = unread.take();

    assertOtherSubstreamsFlow();
    long before = written.get();
    assertThat(before).isPositive().isLessThan(MAX_BUFFERED_BYTES);

    stalled.publisher().subscribe(CallbackSubscriber.each(chunk -> {}));
    Wait.until("the writer resumes", () -> written.get() > before + MAX_BUFFERED_BYTES);
  }

  @Test
  void blockingSubscriberDoesNotStallOtherSubstreams() {
    CompletableFuture<Void> called = new CompletableFuture<>();
    CompletableFuture<Void> released = new CompletableFuture<>();
    var blocking =
        CallbackSubscriber.<Bytes>each(
            chunk -> {
              called.complete(null);
              Wait.value(released);
            });
    bob.accept(substream -> substream.publisher().subscribe(blocking), "/test/blocked");
    var unused =
        Source.single(ByteString.fromArray(new byte[CHUNK]))
            .via(alice.flow(bob.id(), "/test/blocked"))
            .runWith(Sink.ignore(), system);
    Wait.value(called);

    bob.handle("/test/flowing", peer -> org.apache.pekko.stream.javadsl.Flow.of(ByteString.class));
    assertOtherSubstreamsFlow();
    released.complete(null);
  }

  private void assertOtherSubstreamsFlow() {
    List<CompletionStage<Integer>> others = new ArrayList<>();
    for (int i = 0; i < 99; i++) {
      others.add(
          Source.repeat(ByteString.fromArray(new byte[CHUNK]))
              .take(CHUNKS)
              .via(alice.flow(bob.id(), "/test/flowing"))
              .runFold(0, (sum, chunk) -> sum + chunk.size(), system));
    }
    for (CompletionStage<Integer> other : others) {
      assertThat(Wait.value(other)).isEqualTo(CHUNKS * CHUNK);
    }
  }
}
