package io.kaiku.identify.actor;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.kaiku.identify.core.Ping;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.Slot;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * The unfinished calls of {@link PingModule#ping}, by session ID. Their listeners and futures run
 * user code, so they are invoked on virtual threads and never in the actor. Thread-safe.
 */
final class PingSessionRegistry {
  private static final ThreadFactory THREADS = Thread.ofVirtual().name("kaiku-ping").factory();

  private record Call(
      Ping.Command.Start start,
      Duration interval,
      AtomicBoolean started,
      AtomicInteger results,
      Consumer<PingModule.Result> listener,
      CompletableFuture<Void> done) {}

  private final AtomicLong lastSession = new AtomicLong();
  private final Map<Long, Call> calls = new ConcurrentSkipListMap<>();

  /** Registers a call and sends its command to the actor. */
  CompletionStage<Void> add(
      PeerHandle peer,
      Slot<Ping.Command> actor,
      PeerId remote,
      int count,
      Duration interval,
      Consumer<PingModule.Result> listener) {
    long session = lastSession.incrementAndGet();
    if (session == 1) { // covers calls made between the end of the actor and the end of the peer
      var unused = peer.stopped().whenComplete((stopped, failure) -> failAll());
    }
    var start = new Ping.Command.Start(session, remote, count);
    var done = new CompletableFuture<Void>();
    calls.put(
        session,
        new Call(start, interval, new AtomicBoolean(), new AtomicInteger(), listener, done));
    actor.tell(start);
    var unused =
        done.whenComplete(
            (finished, failure) -> {
              if (calls.remove(session) != null) {
                actor.tell(new Ping.Command.Cancel(session));
              }
            });
    if (actor.isClosed()) {
      failAll();
    }
    return done;
  }

  /** Returns the commands of all calls, oldest first. */
  List<Ping.Command.Start> pending() {
    return calls.values().stream().map(Call::start).toList();
  }

  /** Returns true exactly once for an unfinished call, so that it is not started twice. */
  boolean markStarted(long session) {
    Call call = calls.get(session);
    return call != null && !call.started.getAndSet(true);
  }

  /**
   * Passes a result to a call's listener, waits for the interval if another ping follows, and runs
   * {@code next} unless the call has ended. The wait is on the listener's thread, because the actor
   * scheduler would round a short interval up to its tick.
   */
  void deliver(long session, PingModule.Result result, Runnable next) {
    Call call = calls.get(session);
    if (call != null) {
      THREADS
          .newThread(
              () -> {
                try {
                  call.listener.accept(result);
                  boolean isLast = call.results.incrementAndGet() == call.start.count();
                  call.done.get(isLast ? 0 : NANOSECONDS.convert(call.interval), NANOSECONDS);
                } catch (TimeoutException stillRunning) {
                  next.run();
                } catch (Throwable thrown) {
                  call.done.completeExceptionally(thrown);
                }
              })
          .start();
    }
  }

  void finish(long session) {
    complete(session, done -> done.complete(null));
  }

  void failAll() {
    var cause = new IllegalStateException("the local peer or its ping actor was stopped");
    calls.keySet().forEach(session -> complete(session, done -> done.completeExceptionally(cause)));
  }

  private void complete(long session, Consumer<CompletableFuture<Void>> completion) {
    Call call = calls.remove(session);
    if (call != null) {
      THREADS.newThread(() -> completion.accept(call.done)).start();
    }
  }
}
