package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand.Publish;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Passes publishes from application threads to the router, and completes their futures. It outlives
 * the router. Thread-safe.
 */
final class PublishQueue {
  private final PublishWindow window;
  private final Executor executor;
  private final Runnable wakeRouter;

  /** The requests by token (the request id that the router returns in its result). */
  private final Map<Long, Request> requests = new LinkedHashMap<>();

  /** The most recent messages, which the router has not taken yet. */
  private final List<GossipMessage> unsubmitted = new ArrayList<>();

  private long lastToken;
  private boolean closed;

  private record Request(
      GossipMessage message, CompletableFuture<PublishResult> result, boolean isDirect) {}

  /**
   * Creates an empty queue.
   *
   * @param window limits the plain messages
   * @param executor completes the futures, so that application callbacks do not delay the router
   * @param wakeRouter called on any thread when {@link #poll} has messages
   */
  PublishQueue(PublishWindow window, Executor executor, Runnable wakeRouter) {
    this.window = window;
    this.executor = executor;
    this.wakeRouter = wakeRouter;
  }

  /** Queues a plain message; see {@link PubSub#publish}. */
  CompletionStage<PublishResult> publish(GossipMessage message, long maxBlockMs) {
    var request = new Request(message, new CompletableFuture<>(), false);
    PublishWindow.Waiter waiter =
        window.acquireInTurn(
            message.topic(),
            message.data().size(),
            outcome -> {
              if (outcome == null) {
                enqueue(request);
              } else {
                fail(request, outcome);
              }
            });
    PublishException refusal =
        waiter == null || maxBlockMs < 0 ? null : window.await(waiter, maxBlockMs);
    return refusal == null
        ? request.result.minimalCompletionStage()
        : CompletableFuture.failedFuture(refusal);
  }

  /** Queues plain messages consecutively, without blocking. */
  List<CompletionStage<PublishResult>> publishAll(List<GossipMessage> messages) {
    synchronized (window) {
      return messages.stream().map(message -> publish(message, PublishWindow.NEVER_BLOCK)).toList();
    }
  }

  /**
   * Queues a batch, whose events have passed a window of their own.
   *
   * @param isDirect whether the router itself reports a success, which saves a thread. The
   *     callbacks must then be brief.
   */
  CompletionStage<PublishResult> publishBatch(GossipMessage batch, boolean isDirect) {
    var request = new Request(batch, new CompletableFuture<>(), isDirect);
    enqueue(request);
    return request.result;
  }

  private void enqueue(Request request) {
    synchronized (this) {
      if (closed) {
        fail(request, new PublishException.Stopping(request.message.topic()));
        return;
      }
      requests.put(++lastToken, request);
      unsubmitted.add(request.message);
    }
    wakeRouter.run();
  }

  /** Ends a request. The monitor of the window is never taken inside that of this queue. */
  private @Nullable Request remove(long token) {
    Request request;
    synchronized (this) {
      request = requests.remove(token);
    }
    if (request != null && !request.message.isBatch()) {
      window.release(1, request.message.data().size());
    }
    return request;
  }

  /** Returns the messages that were queued since the last call, or null if there are none. */
  synchronized @Nullable Publish poll() {
    if (unsubmitted.isEmpty()) {
      return null;
    }
    var command = new Publish(lastToken - unsubmitted.size() + 1, List.copyOf(unsubmitted));
    unsubmitted.clear();
    return command;
  }

  /** Returns all messages, because a crashed router may have lost some that it polled. */
  synchronized List<Publish> pollAll() {
    unsubmitted.clear();
    return requests.entrySet().stream()
        .map(entry -> new Publish(entry.getKey(), entry.getValue().message))
        .toList();
  }

  /** Returns whether a command from {@link #pollAll} still has no result. */
  synchronized boolean isUnfinished(Publish command) {
    return requests.containsKey(command.firstToken());
  }

  synchronized boolean hasUnsubmitted() {
    return !unsubmitted.isEmpty();
  }

  /**
   * Completes a publish. Returns false if it already has a result.
   *
   * @param onEvents receives the number of events that it has published
   */
  boolean complete(long token, PublishResult result, IntConsumer onEvents) {
    Request request = remove(token);
    if (request != null) {
      onEvents.accept(request.message.publishedEvents());
      if (request.isDirect) {
        request.result.complete(result);
      } else {
        executor.execute(() -> request.result.complete(result));
      }
    }
    return request != null;
  }

  /** Fails a publish with an exception for its topic, unless it already has a result. */
  void fail(long token, Function<String, PublishException> failure) {
    Request request = remove(token);
    if (request != null) {
      fail(request, failure.apply(request.message.topic()));
    }
  }

  private void fail(Request request, PublishException failure) {
    executor.execute(() -> request.result.completeExceptionally(failure));
  }

  /** Returns a future that completes when no plain message is in progress. */
  CompletionStage<Void> whenIdle() {
    return window.whenIdle();
  }

  /** Rejects the blocked publishes and all later ones. */
  void close() {
    window.close();
    synchronized (this) {
      closed = true;
    }
  }

  /** Closes the queue, fails the publishes in it, and returns the number of their events. */
  int abort() {
    close();
    List<Publish> unfinished = pollAll();
    unfinished.forEach(publish -> fail(publish.firstToken(), PublishException.Stopping::new));
    return unfinished.stream()
        .mapToInt(publish -> publish.messages().getFirst().publishedEvents())
        .sum();
  }
}
