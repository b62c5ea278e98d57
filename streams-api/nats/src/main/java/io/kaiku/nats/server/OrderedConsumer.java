package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.AckSubject;
import io.kaiku.nats.core.PullQueue;
import io.kaiku.nats.core.Subjects;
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

  /** The values that precede the changes, if it watches a bucket. */
  private final @Nullable BucketRows rows;

  private CompletableFuture<?> replay;
  private boolean isFollowing;
  private long takenMs = Context.nowMs();

  /** The offset of the latest event of the replay, or -1 before the first. */
  private volatile long readOffset = -1;

  OrderedConsumer(
      Context context,
      Topics topics,
      Host host,
      ConsumerKey key,
      String stream,
      ConsumerConfig config,
      Client owner,
      DurableTopic<Bytes> topic,
      Sequences sequences,
      @Nullable BucketRows rows) {
    super(context, topics, host, key, stream, config);
    this.owner = owner;
    this.topic = topic;
    this.sequences = sequences;
    this.rows = rows;
    if (rows == null) {
      this.firstOffset = config.firstOffset(sequences.last(), purged());
      this.replay = read(topic.replay(start()));
    } else {
      this.firstOffset = config.firstOffset(rows.lastOffset, 0);
      this.readOffset = rows.lastOffset;
      this.isFollowing = true;
      this.replay = read(topic.replay(start()).following());
    }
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
            .onMissed(count -> context.execute(() -> onGap(count)))
            .forEach(this::onEvent)
            .toCompletableFuture();
    context.after(reading, (done, failure) -> onReplayEnded(failure));
    return reading;
  }

  /** The client of a watcher creates another, which reads the rows that have changed. */
  private void onGap(long count) {
    if (rows == null) {
      onMissed(count);
    } else {
      end(DELETED);
    }
  }

  private int initialRows() {
    return rows == null ? 0 : rows.size();
  }

  /** Runs on the thread of the replay. */
  private void onEvent(Message<Bytes> stored) throws InterruptedException {
    Message<Bytes> event = rows == null ? stored : BucketMessage.of(stored);
    readOffset = event.offset();
    if (event.offset() >= firstOffset
        && (rows == null
            || (Subjects.isLiteral(event.subject())
                && !BucketMessage.removesMarker(stored.headers())))
        && config.accepts(ConvertedEvent.subjectOf(event))) {
      room.acquire(weightOf(event));
      context.execute(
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
      context.report(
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
    if (rows != null && rows.size() > 0) {
      return rows.first();
    }
    while (!buffer.isEmpty() && isPurged(buffer.getFirst())) {
      room.release(weightOf(buffer.remove()));
    }
    return !isFollowing && buffer.size() < 2 ? null : buffer.peekFirst();
  }

  @Override
  long pendingAfter(Message<Bytes> event) {
    return initialRows() > 0
        ? initialRows() - 1
        : Math.max(buffer.size() - 1, isFollowing ? 0 : sequences.countAfter(event.offset()));
  }

  @Override
  boolean take(Receiver receiver, AckSubject subject, long nowMs) {
    if (rows != null && rows.size() > 0) {
      rows.removeFirst();
    } else {
      room.release(weightOf(buffer.remove()));
    }
    takenMs = nowMs;
    return true;
  }

  @Override
  PullQueue.Supply supply(long nowMs) {
    return isFollowing && buffer.isEmpty() && initialRows() == 0
        ? PullQueue.Supply.DRAINED
        : PullQueue.Supply.EXPECTED;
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
        Long.MAX_VALUE,
        0,
        0,
        isFollowing ? initialRows() + buffer.size() : sequences.countAfter(position()));
  }

  ObjectNode describe() {
    return progress().describe(stream, config, created, streamSequence());
  }

  @Override
  CompletionStage<?> onEnd() {
    replay.cancel(false);
    if (rows != null) {
      rows.close();
    }
    room.release(Integer.MAX_VALUE - MAX_BUFFER_BYTES);
    return replay;
  }
}
