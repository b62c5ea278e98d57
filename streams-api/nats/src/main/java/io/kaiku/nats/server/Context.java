package io.kaiku.nats.server;

import io.kaiku.durable.actor.DurableModule;
import io.kaiku.kernel.text.Printable;
import io.kaiku.nats.core.TopicNames;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.internal.spi.ApiStages;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What all parts of a gateway share: the bus, the rights, the log, and the event loop that owns
 * their state. Its methods are thread-safe.
 */
final class Context {
  static final Logger LOG = LoggerFactory.getLogger("io.kaiku.nats");

  final EventBus bus;
  final DurableModule durable;
  final TopicNames names;
  final Counters counters;

  /** Distinguishes this gateway from others, and from its earlier runs. */
  final String id = HexFormat.of().toHexDigits(new SecureRandom().nextInt());

  final Access access;
  final ReplyTokens tokens = new ReplyTokens();
  private final ScheduledExecutorService loop;
  private final Map<String, LogThrottle> throttles = new ConcurrentHashMap<>();

  Context(EventBus bus, GatewayConfig config, ScheduledExecutorService loop) {
    this.bus = bus;
    this.loop = loop;
    this.names = config.names();
    this.counters = bus.peer().counters("nats");
    this.access = new Access(bus, config);
    this.durable = bus.peer().runtime().durableModule();
  }

  static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  /** Runs a task on the loop, unless that has ended. */
  void execute(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException stopped) {
      LOG.trace("the gateway has stopped", stopped);
    }
  }

  /** Runs a task on the loop after a delay. Its failure is logged. */
  void schedule(long delayMs, Runnable task) {
    var unused = timer(delayMs, task);
  }

  /** Schedules a task like {@link #schedule}, and returns its timer. */
  ScheduledFuture<?> timer(long delayMs, Runnable task) {
    return loop.schedule(() -> execute(task), delayMs, TimeUnit.MILLISECONDS);
  }

  /** Passes the value of a stage, or else the cause of its failure, to a callback on the loop. */
  <T> void after(CompletionStage<T> stage, BiConsumer<T, @Nullable Throwable> callback) {
    var unused =
        stage.whenComplete(
            (value, failure) ->
                execute(
                    () ->
                        callback.accept(value, failure == null ? null : ApiStages.cause(failure))));
  }

  /** Computes a value on the loop, and waits for it. The loop itself must not call this. */
  <T> T call(Supplier<T> task) {
    return await(CompletableFuture.supplyAsync(task, loop));
  }

  /** Runs a task on the loop, and waits for it. The loop itself must not call this. */
  void run(Runnable task) {
    var unused = await(CompletableFuture.runAsync(task, loop));
  }

  /** Runs a task that may block on a virtual thread. */
  static <T> CompletableFuture<T> inBackground(Supplier<T> task) {
    return CompletableFuture.supplyAsync(task, Thread.ofVirtual().name("kaiku-nats")::start);
  }

  /** Waits for a stage, and throws the cause of its failure. The loop must not call this. */
  static <T> T await(CompletionStage<T> stage) {
    try {
      return stage.toCompletableFuture().join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }

  /** Counts an event, and logs its description at most once a minute. */
  void report(String event, long times, Supplier<String> description) {
    counters.count(event, times);
    long count = throttles.computeIfAbsent(event, same -> new LogThrottle()).record(times, nowMs());
    if (count > 0) {
      LOG.warn(
          "{}{}",
          Printable.replaceControls(description.get(), '?'),
          count > 1 ? " (" + count + " times since the last warning)" : "");
    }
  }
}
