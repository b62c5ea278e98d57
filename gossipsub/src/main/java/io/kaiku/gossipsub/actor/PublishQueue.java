package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand.Publish;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Passes publishes from application threads to the router, and completes their futures. It limits
 * the number and size of the publishes that have no result yet, and blocks callers beyond that
 * limit. It outlives the router. Thread-safe.
 */
final class PublishQueue {
  private final int maxMessages;
  private final long maxBytes;
  private final Executor executor;
  private final Runnable wakeRouter;

  /** The requests that exceed the limits, in arrival order. */
  private final Deque<Request> blocked = new ArrayDeque<>();

  /**
   * The requests within the limits, by token (the request id that the router returns in its
   * result).
   */
  private final Map<Long, Request> admitted = new LinkedHashMap<>();

  /** The most recently admitted messages, which the router has not taken yet. */
  private final List<GossipMessage> unsubmitted = new ArrayList<>();

  private final List<CompletableFuture<Void>> idleListeners = new ArrayList<>();
  private long admittedBytes;
  private long lastToken;
  private boolean closed;

  private static final class Request {
    final GossipMessage message;
    final CompletableFuture<Void> unblocked = new CompletableFuture<>();
    final CompletableFuture<PublishResult> result = new CompletableFuture<>();

    Request(GossipMessage message) {
      this.message = message;
    }
  }

  /**
   * Creates an empty queue.
   *
   * @param maxBytes the limit for the sum of the payloads; a single message may exceed it
   * @param executor completes the futures, so that application callbacks do not delay the router
   * @param wakeRouter called on any thread when {@link #poll} has messages
   */
  PublishQueue(int maxMessages, long maxBytes, Executor executor, Runnable wakeRouter) {
    this.maxMessages = maxMessages;
    this.maxBytes = maxBytes;
    this.executor = executor;
    this.wakeRouter = wakeRouter;
  }

  /** Queues a message; see {@link PubSub#publish}. */
  CompletionStage<PublishResult> publish(GossipMessage message, long maxBlockMs) {
    var request = new Request(message);
    synchronized (this) {
      if (closed) {
        return CompletableFuture.failedFuture(new PublishException.Stopping(message.topic()));
      }
      blocked.add(request);
      admit();
    }
    if (maxBlockMs >= 0 && !awaitUnblocked(request, maxBlockMs) && cancelIfBlocked(request)) {
      return CompletableFuture.failedFuture(
          new PublishException.QueueFull(maxMessages, maxBytes, maxBlockMs));
    }
    return request.result.minimalCompletionStage();
  }

  /** Queues messages consecutively, without blocking. */
  synchronized List<CompletionStage<PublishResult>> publishAll(List<GossipMessage> messages) {
    return messages.stream().map(message -> publish(message, -1)).toList();
  }

  /** Returns the messages that were admitted since the last call, or null if there are none. */
  synchronized @Nullable Publish poll() {
    if (unsubmitted.isEmpty()) {
      return null;
    }
    var command = new Publish(lastToken - unsubmitted.size() + 1, List.copyOf(unsubmitted));
    unsubmitted.clear();
    return command;
  }

  /** Returns all admitted messages, because a crashed router may have lost some that it polled. */
  synchronized List<Publish> pollAll() {
    unsubmitted.clear();
    return admitted.entrySet().stream()
        .map(entry -> new Publish(entry.getKey(), entry.getValue().message))
        .toList();
  }

  /** Returns whether a command from {@link #pollAll} still has no result. */
  synchronized boolean isUnfinished(Publish command) {
    return admitted.containsKey(command.firstToken());
  }

  synchronized boolean hasUnsubmitted() {
    return !unsubmitted.isEmpty();
  }

  /**
   * Completes a publish. Returns false if it already has a result.
   *
   * @param onEvents receives the number of events that it has published
   */
  synchronized boolean complete(long token, PublishResult result, IntConsumer onEvents) {
    Request request = remove(token);
    if (request != null) {
      onEvents.accept(request.message.publishedEvents());
      executor.execute(() -> request.result.complete(result));
    }
    return request != null;
  }

  /** Fails a publish with an exception for its topic, unless it already has a result. */
  synchronized void fail(long token, Function<String, PublishException> failure) {
    Request request = remove(token);
    if (request != null) {
      fail(request, failure.apply(request.message.topic()));
    }
  }

  /** Returns a future that completes when no publish is in progress. */
  synchronized CompletionStage<Void> whenIdle() {
    var idle = new CompletableFuture<Void>();
    idleListeners.add(idle);
    notifyIfIdle();
    return idle;
  }

  /** Rejects the blocked publishes and all later ones. */
  synchronized void close() {
    closed = true;
    for (Request request : blocked) {
      request.unblocked.complete(null);
      fail(request, new PublishException.Stopping(request.message.topic()));
    }
    blocked.clear();
  }

  /** Closes the queue, fails the admitted publishes, and returns the number of their events. */
  synchronized int abort() {
    close();
    unsubmitted.clear();
    int events =
        admitted.values().stream().mapToInt(request -> request.message.publishedEvents()).sum();
    List.copyOf(admitted.keySet()).forEach(token -> fail(token, PublishException.Stopping::new));
    return events;
  }

  private void admit() {
    long before = lastToken;
    while (!blocked.isEmpty() && fits(blocked.element().message)) {
      Request request = blocked.remove();
      admitted.put(++lastToken, request);
      admittedBytes += request.message.data().size();
      unsubmitted.add(request.message);
      request.unblocked.complete(null);
    }
    if (lastToken != before) {
      wakeRouter.run();
    }
  }

  private boolean fits(GossipMessage message) {
    return admitted.isEmpty()
        || (admitted.size() < maxMessages && admittedBytes + message.data().size() <= maxBytes);
  }

  private static boolean awaitUnblocked(Request request, long maxBlockMs) {
    try {
      request.unblocked.get(maxBlockMs, TimeUnit.MILLISECONDS);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    } catch (ExecutionException | TimeoutException e) {
      return false;
    }
  }

  private synchronized boolean cancelIfBlocked(Request request) {
    return blocked.remove(request);
  }

  private @Nullable Request remove(long token) {
    Request request = admitted.remove(token);
    if (request != null) {
      admittedBytes -= request.message.data().size();
      admit();
      notifyIfIdle();
    }
    return request;
  }

  private void fail(Request request, PublishException failure) {
    executor.execute(() -> request.result.completeExceptionally(failure));
  }

  private void notifyIfIdle() {
    if (admitted.isEmpty() && blocked.isEmpty()) {
      idleListeners.forEach(idle -> executor.execute(() -> idle.complete(null)));
      idleListeners.clear();
    }
  }
}
