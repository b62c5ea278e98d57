package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.concurrent.DrainLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Signs and publishes the plain copies of local batches, in order, for subscribers that do not
 * support streams. Thread-safe.
 */
final class CopyPublisher {
  /**
   * The limits for the batches that wait for their copies although their publish is complete. The
   * {@link PublishWindow} bounds the other batches.
   */
  static final int MAX_LATE_EVENTS = 65_536;

  static final long MAX_LATE_BYTES = 64L << 20;

  private final MessageAuthor author;
  private final PublishQueue queue;
  private final Executor executor;
  private final Queue<Task> tasks = new ConcurrentLinkedQueue<>();
  private final DrainLoop loop = new DrainLoop(this::drain);
  private int lateEvents;
  private long lateBytes;

  /** The copies of a batch, or a marker without a batch. */
  private record Task(
      @Nullable Batch batch, Consumer<List<CompletionStage<PublishResult>>> onQueued) {}

  /**
   * Creates an idle publisher.
   *
   * @param executor signs the copies; its thread blocks while the publish queue is full
   */
  CopyPublisher(MessageAuthor author, PublishQueue queue, Executor executor) {
    this.author = author;
    this.queue = queue;
    this.executor = executor;
  }

  /** Publishes the copies of a batch. The result lists a peer as acknowledged if it has all. */
  CompletionStage<PublishResult> publish(Batch batch) {
    var queued = new CompletableFuture<List<CompletionStage<PublishResult>>>();
    submit(new Task(batch, queued::complete));
    return queued.thenCompose(
        results ->
            results.stream()
                .reduce((earlier, next) -> earlier.thenCombine(next, CopyPublisher::merge))
                .orElseThrow());
  }

  /**
   * Publishes the copies of a batch whose publish is complete. Returns false, and publishes
   * nothing, if too many such copies are waiting.
   */
  synchronized boolean publishLate(Batch batch) {
    int events = batch.count();
    int bytes = batch.message().encodedSize();
    if (lateEvents + events > MAX_LATE_EVENTS || lateBytes + bytes > MAX_LATE_BYTES) {
      return false;
    }
    countLate(events, bytes);
    submit(new Task(batch, results -> countLate(-events, -bytes)));
    return true;
  }

  /** Returns a future that completes when all earlier copies are in the publish queue. */
  CompletionStage<Void> whenIdle() {
    var idle = new CompletableFuture<Void>();
    submit(new Task(null, none -> executor.execute(() -> idle.complete(null))));
    return idle;
  }

  /**
   * Returns the result of a batch together with that of its copies, if it has any. A failure of the
   * copies counts only if the batch has no recipient.
   */
  static CompletionStage<PublishResult> combine(
      PublishResult batch, @Nullable CompletionStage<PublishResult> copies) {
    if (copies == null) {
      return CompletableFuture.completedFuture(batch);
    }
    CompletionStage<PublishResult> both =
        copies.thenApply(
            plain -> {
              PublishResult all =
                  union(batch, plain, concat(batch.acknowledged(), plain.acknowledged()));
              return plain.sent().isEmpty() ? all : all.copied();
            });
    return batch.acknowledged().isEmpty() && batch.sent().isEmpty()
        ? both
        : both.exceptionally(failure -> batch);
  }

  private static PublishResult merge(PublishResult first, PublishResult second) {
    return union(
        first,
        second,
        first.acknowledged().stream().filter(second.acknowledged()::contains).toList());
  }

  private static PublishResult union(
      PublishResult first, PublishResult second, List<PeerId> acknowledged) {
    List<PeerId> all =
        concat(
            concat(first.acknowledged(), first.sent()),
            concat(second.acknowledged(), second.sent()));
    return new PublishResult(
        first.topic(),
        first.id(),
        acknowledged,
        all.stream().filter(peer -> !acknowledged.contains(peer)).toList(),
        concat(first.remoteDataCentres(), second.remoteDataCentres()));
  }

  private static <T> List<T> concat(List<T> first, List<T> second) {
    return Stream.concat(first.stream(), second.stream()).distinct().toList();
  }

  private synchronized void countLate(int events, long bytes) {
    lateEvents += events;
    lateBytes += bytes;
  }

  private void submit(Task task) {
    tasks.add(task);
    loop.signalYielding(executor);
  }

  /** Handles one task, so that a long backlog does not keep the carrier thread. */
  private void drain() {
    Task task = tasks.poll();
    if (task == null) {
      return;
    }
    loop.signalYielding(executor);
    List<CompletionStage<PublishResult>> results = new ArrayList<>();
    Batch batch = task.batch;
    for (int i = 0; batch != null && i < batch.count(); i++) {
      results.add(queue.publish(author.createCopy(batch, i), Long.MAX_VALUE));
    }
    // The results may be known already, and their callbacks must not delay the next copies.
    executor.execute(() -> task.onQueued.accept(results));
  }
}
