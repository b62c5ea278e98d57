package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.Publish;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class PublishQueueTest {
  private static final PublishResult RESULT =
      new PublishResult("t", Bytes.EMPTY, List.of(), List.of(), List.of());
  private static final long NO_BLOCKING = -1;

  private final AtomicInteger wakes = new AtomicInteger();
  private final PublishQueue queue =
      new PublishQueue(
          new PublishWindow(3, 65_536, Runnable::run), Runnable::run, wakes::incrementAndGet);

  private static GossipMessage message(String text) {
    return GossipMessage.unsigned("t", Bytes.utf8(text));
  }

  private CompletableFuture<PublishResult> publish(String text, long maxBlockMs) {
    return queue.publish(message(text), maxBlockMs).toCompletableFuture();
  }

  private void fill() {
    queue.publishAll(List.of(message("a"), message("b"), message("c")));
    assertThat(queue.poll())
        .isEqualTo(new Publish(1, List.of(message("a"), message("b"), message("c"))));
  }

  private static void assertFailed(CompletableFuture<?> result, Class<?> type) {
    assertThat(result).isCompletedExceptionally();
    assertThat(result.exceptionNow()).isInstanceOf(type);
  }

  @Test
  void failsACallerThatCannotBlockLongEnough() {
    fill();
    var fourth = publish("d", 0);
    assertFailed(fourth, PublishException.QueueFull.class);
    assertThat(fourth.exceptionNow()).hasMessageContaining("3 messages");

    queue.complete(1, RESULT, events -> {});
    assertThat(publish("e", 0)).isNotDone();
    assertThat(queue.poll()).isEqualTo(new Publish(4, message("e")));
  }

  @Test
  void admitsNonBlockingPublishesInOrderAsRoomAppears() {
    fill();
    var fourth = publish("d", NO_BLOCKING);
    var fifth = publish("e", NO_BLOCKING);
    assertThat(queue.poll()).isNull();
    wakes.set(0);

    queue.complete(2, RESULT, events -> {});
    assertThat(wakes).hasValue(1);
    assertThat(queue.poll()).isEqualTo(new Publish(4, message("d")));
    queue.complete(4, RESULT, events -> {});
    queue.complete(5, RESULT, events -> {});
    assertThat(List.of(fourth.join(), fifth.join())).containsOnly(RESULT);
  }

  @Test
  void unblocksACallerWhenRoomAppears() throws Exception {
    fill();
    var result = new CompletableFuture<PublishResult>();
    Thread caller = Thread.ofVirtual().start(() -> result.complete(publish("d", 600_000).join()));
    while (caller.getState() != Thread.State.TIMED_WAITING) {
      Thread.onSpinWait();
    }
    queue.complete(1, RESULT, events -> {});
    queue.complete(4, RESULT, events -> {});
    assertThat(result.join()).isEqualTo(RESULT);
    caller.join();
  }

  @Test
  void limitsBytesButAdmitsOneMessageOfAnySize() {
    var large = publish("x".repeat(70_000), 0);
    assertFailed(publish("y", 0), PublishException.QueueFull.class);
    queue.complete(1, RESULT, events -> {});
    assertThat(large).isCompleted();
    assertThat(publish("y", 0)).isNotDone();
  }

  @Test
  void keepsTheFirstResultOfAPublish() {
    var result = publish("a", 0);
    queue.fail(1, topic -> new PublishException.Rejected(topic, "split it"));
    assertThat(queue.complete(1, RESULT, events -> {})).isFalse();
    assertFailed(result, PublishException.Rejected.class);
    assertThat(result.exceptionNow()).hasMessageContaining("split it");
  }

  @Test
  void givesARestartedRouterEveryUnfinishedPublish() {
    fill();
    queue.complete(2, RESULT, events -> {});
    var unused = publish("d", 0);
    assertThat(queue.pollAll())
        .containsExactly(
            new Publish(1, message("a")),
            new Publish(3, message("c")),
            new Publish(4, message("d")));
    assertThat(queue.poll()).isNull();
  }

  @Test
  void isIdleWhenEveryPublishHasAResult() {
    assertThat(queue.whenIdle().toCompletableFuture()).isCompleted();
    var unused = publish("a", 0);
    var idle = queue.whenIdle().toCompletableFuture();
    assertThat(idle).isNotDone();
    queue.complete(1, RESULT, events -> {});
    assertThat(idle).isCompleted();
  }

  @Test
  void closeFailsBlockedPublishesAndAbortFailsTheRest() {
    var admitted = publish("a", 0);
    var blocked = publish("x".repeat(70_000), NO_BLOCKING);

    queue.close();
    assertFailed(blocked, PublishException.Stopping.class);
    assertFailed(publish("c", 0), PublishException.Stopping.class);
    assertThat(admitted).isNotDone();

    assertThat(queue.abort()).isEqualTo(1);
    assertFailed(admitted, PublishException.Stopping.class);
  }

  @Test
  void aDirectResultStartsNoThread() {
    List<Runnable> threads = new ArrayList<>();
    var own = new PublishQueue(new PublishWindow(3, 65_536, threads::add), threads::add, () -> {});
    var direct = own.publishBatch(message("a"), true);
    var other = own.publishBatch(message("b"), false);
    own.complete(1, RESULT, events -> {});
    own.complete(2, RESULT, events -> {});
    assertThat(direct).isCompletedWithValue(RESULT);
    assertThat(other).isNotDone();
    assertThat(threads).hasSize(1);
  }
}
