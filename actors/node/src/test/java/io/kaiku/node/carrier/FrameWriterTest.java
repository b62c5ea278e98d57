package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.netty.substream.OutboundSubscriber;
import io.kaiku.netty.substream.SubstreamExecutor;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.Flow;
import org.junit.jupiter.api.Test;

class FrameWriterTest {

  private final Deque<Bytes> waiting = new ArrayDeque<>();
  private final Window window = new Window();
  private final FrameWriter writer = new FrameWriter(window, waiting::poll);

  @Test
  void pollsTheSourceOnlyUnderDemand() {
    waiting.add(Bytes.utf8("a"));
    waiting.add(Bytes.utf8("b"));

    writer.start();
    assertThat(waiting).hasSize(2);

    window.subscription.request(1);
    assertThat(window.written).containsExactly(Bytes.utf8("a"));
    assertThat(waiting).hasSize(1);
  }

  @Test
  void writesNewMessagesAfterWake() {
    writer.start();
    window.subscription.request(5);
    waiting.add(Bytes.utf8("a"));
    assertThat(window.written).isEmpty();

    writer.wake();

    assertThat(window.written).containsExactly(Bytes.utf8("a"));
  }

  @Test
  void finishesAfterTheLastMessage() {
    waiting.add(Bytes.utf8("a"));
    writer.finish();
    writer.start();
    assertThat(window.completed).isFalse();

    window.subscription.request(1);
    assertThat(window.completed).isFalse();
    window.subscription.request(1);

    assertThat(window.written).hasSize(1);
    assertThat(window.completed).isTrue();
  }

  @Test
  void doesNotPollTheSourceAfterCancel() {
    waiting.add(Bytes.utf8("a"));
    writer.start();
    window.subscription.cancel();

    window.subscription.request(1);
    writer.wake();

    assertThat(waiting).hasSize(1);
  }

  @Test
  void unboundedDemandDoesNotOverflow() {
    writer.start();
    window.subscription.request(Long.MAX_VALUE);
    window.subscription.request(Long.MAX_VALUE);
    waiting.add(Bytes.utf8("a"));

    writer.wake();

    assertThat(window.written).hasSize(1);
  }

  /**
   * If the writer ignored demand, the queue of a peer that has stopped reading would drain into its
   * substream.
   */
  @Test
  void stalledSubstreamPullsLittleMoreThanItsWindow() {
    long[] taken = {0};
    FrameWriter toStalled =
        new FrameWriter(
            new OutboundSubscriber(new DirectExecutor(), new StallingWriter()),
            () -> {
              Bytes next = Bytes.wrap(new byte[taken[0] < 10_000 ? 100 : 1 << 20]);
              taken[0] += next.size();
              return next;
            });

    toStalled.start();

    assertThat(taken[0]).isBetween(256L << 10, 2L << 20);
  }

  /** A substream writer that becomes unwritable after 256 KiB. */
  private static final class StallingWriter implements OutboundSubscriber.Writer {
    private int queued;

    @Override
    public boolean isWritable() {
      return queued < 256 << 10;
    }

    @Override
    public int queuedBytes() {
      return queued;
    }

    @Override
    public void write(Bytes data) {
      queued += data.size();
    }

    @Override
    public void finish() {}

    @Override
    public void reset(ErrorCode code) {}
  }

  private static final class DirectExecutor implements SubstreamExecutor {
    @Override
    public boolean inEventLoop() {
      return true;
    }

    @Override
    public void execute(Runnable task) {
      task.run();
    }
  }

  private static final class Window implements Flow.Subscriber<Bytes> {
    final List<Bytes> written = new ArrayList<>();
    Flow.Subscription subscription;
    boolean completed;

    @Override
    public void onSubscribe(Flow.Subscription given) {
      subscription = given;
    }

    @Override
    public void onNext(Bytes item) {
      written.add(item);
    }

    @Override
    public void onError(Throwable cause) {
      throw new AssertionError(cause);
    }

    @Override
    public void onComplete() {
      completed = true;
    }
  }
}
