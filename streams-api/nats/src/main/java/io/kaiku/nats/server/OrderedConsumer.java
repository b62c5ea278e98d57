package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.AckSubject;
import io.kaiku.nats.core.PullQueue;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventReplay;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * An ephemeral consumer without acknowledgements, which is a replay. If it is lost, its client
 * creates another that starts after the last sequence.
 *
 * <p>It first replays the events that exist, and holds the latest of them back until it knows
 * whether another follows. Exactly the last one therefore reports that none is pending.
 */
final class OrderedConsumer extends JetStreamConsumer {

  /** The limit on buffered events. An event counts as at most half of it, so any two fit. */
  private static final int MAX_BUFFER_BYTES = 512 << 10;

  private static final int EVENT_OVERHEAD_BYTES = 1_024;

  /**
   * The longest idle time after the owner has disconnected, as it usually creates a new consumer.
   */
  private static final long ABANDONED_MS = 30_000;

  final Client owner;

  private final DurableTopic<Bytes> topic;
  private final Instant created = Instant.now();
  private final long firstOffset;
  private final Sequences sequences;
  private final Deque<Message<Bytes>> buffer = new ArrayDeque<>();
  private final Semaphore room = new Semaphore(MAX_BUFFER_BYTES);
  private CompletableFuture<?> replay;
  private boolean isFollowing;
  private long takenMs = Gateway.nowMs();

  /** The offset of the latest event of the replay, or -1 before the first. */
  private volatile long readOffset = -1;

  OrderedConsumer(
      Gateway gateway,
      Consumers.Key key,
      String stream,
      ConsumerConfig config,
      Client owner,
      DurableTopic<Bytes> topic,
      Sequences sequences) {
    super(gateway, key, stream, config);
    this.owner = owner;
    this.topic = topic;
    this.sequences = sequences;
    this.firstOffset = config.firstOffset(sequences.last(), purged());
    this.replay = read(topic.replay(start()));
    wake();
  }

  private Start start() {
    if (readOffset >= 0) {
      return Start.atOffset(readOffset + 1);
    }
    return firstOffset > 0
        ? Start.atOffset(Math.min(firstOffset, sequences.last() + 1))
        : Start.at(Instant.ofEpochMilli(config.firstTimeMs()));
  }

  private CompletableFuture<?> read(EventReplay<Bytes> events) {
    CompletableFuture<?> reading =
        events
            .onMissed(count -> gateway.execute(() -> onMissed(count)))
            .forEach(this::onEvent)
            .toCompletableFuture();
    gateway.after(reading, (done, failure) -> onReplayEnded(failure));
    return reading;
  }

  /** Runs on the thread of the replay. */
  private void onEvent(Message<Bytes> event) throws InterruptedException {
    readOffset = event.offset();
    if (event.offset() >= firstOffset && config.accepts(ConvertedEvent.subjectOf(event))) {
      room.acquire(weightOf(event));
      gateway.execute(
          () -> {
            buffer.add(event);
            wake();
          });
    }
  }

  private static int weightOf(Message<Bytes> event) {
    return Math.min(EVENT_OVERHEAD_BYTES + event.value().size(), MAX_BUFFER_BYTES / 2);
  }

  private void onReplayEnded(@Nullable Throwable failure) {
    if (hasEnded()) {
      return;
    } else if (failure != null) {
      gateway.report(
          "consumer.failed",
          1,
          () -> "an ordered consumer of " + owner + " has ended: " + Causes.describe(failure));
      end(DELETED);
      return;
    }
    isFollowing = true;
    replay = read(topic.replay(start()).following());
    wake();
  }

  @Override
  @Nullable Message<Bytes> peek() {
    while (!buffer.isEmpty() && isPurged(buffer.getFirst())) {
      room.release(weightOf(buffer.remove()));
    }
    return !isFollowing && buffer.size() < 2 ? null : buffer.peekFirst();
  }

  @Override
  long pendingAfter(Message<Bytes> event) {
    return Math.max(buffer.size() - 1, isFollowing ? 0 : sequences.countAfter(event.offset()));
  }

  @Override
  boolean take(Receiver receiver, AckSubject subject, long nowMs) {
    room.release(weightOf(buffer.remove()));
    takenMs = nowMs;
    return true;
  }

  @Override
  PullQueue.Supply supply(long nowMs) {
    return isFollowing && buffer.isEmpty() ? PullQueue.Supply.DRAINED : PullQueue.Supply.EXPECTED;
  }

  /** Returns whether its replay may hold events that it has read ahead. */
  boolean readsAhead() {
    return !isFollowing || room.hasQueuedThreads();
  }

  /** Returns when it has started, or last delivered an event. */
  long takenMs() {
    return takenMs;
  }

  /** Returns whether the client that has created it has gone, and no other pulls. */
  boolean isAbandoned() {
    return owner.session.isClosed() && pulls.size() == 0;
  }

  @Override
  void maintain(long nowMs) {
    // After a change to the policy "interest", its successor is one that the keepers know.
    if (trimming().removesFinished()
        || nowMs - usedMs
            >= Math.min(config.expiresMs(), isAbandoned() ? ABANDONED_MS : Long.MAX_VALUE)) {
      end(DELETED);
    }
  }

  @Override
  boolean settle(AckSubject subject, String body) {
    return true;
  }

  @Override
  CompletionStage<?> commit() {
    return CompletableFuture.completedFuture(true);
  }

  /** Returns the sequence after which it continues. */
  long position() {
    return Math.max(Math.max(streamSequence(), purged()), firstOffset - 1);
  }

  @Override
  Progress progress() {
    return progress(
        Long.MAX_VALUE, 0, 0, isFollowing ? buffer.size() : sequences.countAfter(position()));
  }

  ObjectNode describe() {
    return progress().describe(stream, config, created, streamSequence());
  }

  @Override
  CompletionStage<?> onEnd() {
    replay.cancel(false);
    room.release(Integer.MAX_VALUE - MAX_BUFFER_BYTES);
    return replay;
  }
}
