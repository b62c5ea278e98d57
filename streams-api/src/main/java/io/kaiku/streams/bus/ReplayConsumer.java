package io.kaiku.streams.bus;

import io.kaiku.consumer.FailureLog;
import io.kaiku.consumer.HandlerRunner;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.kernel.queue.Job;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.kernel.queue.Task;
import io.kaiku.node.protocol.Tools;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.ObservedFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.Done;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Feeds a {@link KeyedQueue} from a replay. A replay is serial and ends at its first failure, so
 * its events need no state of their own, and one job stands for a whole stored batch.
 *
 * <p>The replay reads ahead and bounds the memory. Each task therefore queues only the next one.
 * This needs no feeding thread, and keeps the handler on a single thread.
 */
final class ReplayConsumer<T> {
  private static final Logger LOG = LoggerFactory.getLogger(EventReplay.class);

  private final ReplayReader<T> reader;
  private final MessageHandler<T> handler;
  private final KeyedQueue<Part> queue;
  private final HandlerRunner<Part> runner;
  private final EventLog<T> log;
  private final boolean follows;
  private final ObservedFuture<Done> done = new ObservedFuture<>();

  private static final class Part extends Job<Part> {
    final Replay.Event content;

    Part(Replay.Event content) {
      super(
          "replay",
          0,
          content instanceof Replay.Events events ? events.batch().encoded().size() : 0);
      this.content = content;
    }
  }

  ReplayConsumer(
      EventLog<T> log,
      ReplayReader<T> reader,
      QueuePolicy policy,
      boolean follows,
      MessageHandler<T> handler) {
    Tools tools = log.runtime.tools();
    this.log = log;
    this.follows = follows;
    this.reader = reader;
    this.handler = handler;
    this.queue = new KeyedQueue<>(policy, (part, nowMs) -> {});
    this.runner =
        new HandlerRunner<>(
            queue,
            unused -> this::handle,
            () -> {},
            new FailureLog(LOG, log.name(), "a replay of topic " + log.name(), log.counters),
            tools.clock()::nowMs,
            tools.alarms());
  }

  /** Starts reading, and returns the result of {@link EventReplay#forEach}. */
  CompletionStage<Done> start() {
    done.watch(failure -> reader.close());
    ApiFutures.runCallback(this::queueNext);
    return done;
  }

  private void queueNext() {
    var part = new Part(reader.take());
    runner.update(() -> queue.add(part));
  }

  private void handle(Task<Part> task) {
    try {
      if (done.isDone() || !reader.begin(task.jobs().getFirst().content)) {
        done.complete(Done.getInstance());
        return;
      }
      for (Message<T> next = reader.decodeNext();
          next != null && !done.isDone();
          next = reader.decodeNext()) {
        handler.on(next);
      }
      queueNext();
    } catch (Exception | Error e) {
      done.fail(e, follows ? cause -> {} : cause -> logFailure(log, cause));
      if (follows && !done.isCancelled()) {
        logFailure(log, e); // Such a replay should never end, so its caller may not wait for that.
      }
    }
  }

  /** Logs the failure of a replay, unless the bus is stopping. */
  static void logFailure(EventLog<?> log, Throwable cause) {
    if (!log.runtime.isShuttingDown()) {
      LOG.atError()
          .addKeyValue("topic", log.name())
          .setCause(cause)
          .log("a replay of topic {} has failed, and delivers no further events", log.name());
    }
  }
}
