package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.ordering.SealScheduler;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Tools;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Publishes events in the event streams of this peer: collects them into batches, signs those, and
 * passes them to the {@link PublishQueue}. It outlives the router. Thread-safe.
 *
 * <p>{@link SealScheduler} decides when a batch is sealed.
 */
public final class BatchPublisher {

  final ResultDemand demand;

  private final PubSub pubSub;
  private final PeerId self;
  private final MessageAuthor author;
  private final Tools tools;
  private final PublishWindow window;
  private final Sealer sealer;
  private final CopyPublisher copies;
  private final Map<String, Writer> writers = new ConcurrentHashMap<>();

  /** The sealed batches that have no result yet, by the sequence number of their first event. */
  private final Map<Long, OpenBatch> inFlight = new ConcurrentHashMap<>();

  /** Spares a run of events on one topic the decision of the policy. Any value is correct. */
  private @Nullable Permit lastPermit;

  private record Permit(Authorizer authorizer, String topic) {}

  /**
   * An event that shares its result with no other.
   *
   * @param batch the batch that contains only this event; null if it is plain or was rejected
   */
  public record SingleEvent(@Nullable Batch batch, CompletionStage<PublishResult> result) {}

  /** The events that share one result. */
  private static final class OpenBatch {
    final CompletableFuture<PublishResult> result = new CompletableFuture<>();
    int events;
    long bytes;
    boolean traceRequested;
    @Nullable Batch sealed;

    /** Null if the caller has sealed the batch. */
    @Nullable Writer writer;

    // Whether the sealer and the window know that the batch no longer waits. Guarded by this.
    boolean dispatched;
    boolean sent;

    /** The result of the plain copies, if there are any. */
    volatile @Nullable CompletionStage<PublishResult> copies;
  }

  BatchPublisher(PubSub pubSub, PeerId self, MessageAuthor author, Tools tools) {
    GossipsubSettings settings = pubSub.settings();
    this.pubSub = pubSub;
    this.self = self;
    this.author = author;
    this.tools = tools;
    this.window =
        settings.adaptiveWindow()
            ? PublishWindow.adaptive(
                settings.maxWaiting(), settings.maxWaitingBytes(), pubSub.executor)
            : new PublishWindow(settings.maxWaiting(), settings.maxWaitingBytes(), pubSub.executor);
    this.demand = new ResultDemand(settings, tools.clock()::nowMs);
    this.sealer = new Sealer(pubSub.executor);
    this.copies = new CopyPublisher(author, pubSub.publishQueue, pubSub.executor);
  }

  /**
   * Publishes an event in this peer's event stream of a topic, or as a plain message if the topic's
   * configuration does not allow that. Otherwise it behaves like {@link PubSub#publish}.
   *
   * @param optional further attributes, which are added if the topic has batches and they fit
   * @param trace whether to ask the {@link PubSub.Tracer} to trace the event's batch
   * @return the same instance for all events of a batch; callers must not complete it, and their
   *     callbacks must not block
   */
  public CompletionStage<PublishResult> publish(
      String topic, Batch.Entry given, Bytes optional, long maxBlockMs, boolean trace) {
    TopicConfig config = pubSub.publishConfig(topic);
    Batch.Entry event = withOptional(config, given, optional);
    String violation = violationOf(topic, config, event);
    if (violation != null) {
      return CompletableFuture.failedFuture(new PublishException.Rejected(topic, violation));
    }
    if (!config.publishesBatches()) {
      return pubSub.publishQueue.publish(
          event.attributes().isEmpty()
              ? pubSub.createMessage(topic, event.payload(), trace)
              : author.createForServer(
                  topic,
                  EventAttributes.decode(
                      withOptional(config.withOrdered(true), event, optional).attributes()),
                  event.payload()),
          maxBlockMs);
    }
    PublishException refusal = window.acquire(topic, event.size(), maxBlockMs);
    if (refusal != null) {
      return CompletableFuture.failedFuture(refusal);
    }
    CompletionStage<PublishResult> result = null;
    while (result == null) {
      result = writerOf(topic).add(config, event, trace);
    }
    return result;
  }

  /** Returns an event with further attributes, if the topic has batches and they fit. */
  public static Batch.Entry withOptional(TopicConfig config, Batch.Entry given, Bytes optional) {
    boolean fits =
        config.publishesBatches()
            && given.size() + optional.size() <= config.maxDataBytes()
            && given.attributes().size() + optional.size() <= EventAttributes.MAX_BYTES;
    return optional.isEmpty() || !fits
        ? given
        : new Batch.Entry(
            given.attributes().isEmpty() ? optional : given.attributes().concat(optional),
            given.payload());
  }

  /** Returns the author of this peer's messages, for a stream that the caller seals itself. */
  public MessageAuthor author() {
    return author;
  }

  /**
   * Publishes a batch that the caller has sealed with the {@link #author}. The caller must keep the
   * order of its stream, and limit the number of batches without a result. Its callbacks must not
   * block.
   */
  public CompletionStage<PublishResult> publishSealed(Batch sealed) {
    var batch = new OpenBatch();
    long key = sealed.seqnoOf(0);
    inFlight.put(key, batch);
    return pubSub
        .publishQueue
        .publishBatch(sealed.message(), true)
        .thenCompose(result -> CopyPublisher.combine(result, batch.copies))
        .whenComplete((result, failure) -> inFlight.remove(key));
  }

  /**
   * Publishes like {@link #publish} without blocking, but in a batch of its own, so that the caller
   * learns the event's position. That costs a signature for each event.
   */
  public SingleEvent publishAlone(String topic, Batch.Entry event, boolean trace) {
    TopicConfig config = pubSub.publishConfig(topic);
    if (!config.publishesBatches() || violationOf(topic, config, event) != null) {
      return new SingleEvent(
          null, publish(topic, event, Bytes.EMPTY, PublishWindow.NEVER_BLOCK, trace));
    }
    PublishException refusal = window.acquire(topic, event.size(), PublishWindow.NEVER_BLOCK);
    if (refusal != null) {
      return new SingleEvent(null, CompletableFuture.failedFuture(refusal));
    }
    OpenBatch batch = null;
    while (batch == null) {
      batch = writerOf(topic).addAlone(config, event, trace);
    }
    return new SingleEvent(batch.sealed, offRouter(batch.result));
  }

  /** Records whether the application has used the result of a batch with some events. */
  public void onResultDelivered(int events, boolean isUsed) {
    if (isUsed) {
      demand.onUsed();
    } else if (events == 1) {
      demand.onIgnored();
    }
  }

  /** Returns a stage for a caller that uses a result. Its callbacks may block. */
  CompletionStage<PublishResult> offRouter(CompletionStage<PublishResult> result) {
    demand.onUsed();
    return result.whenCompleteAsync((value, failure) -> {}, pubSub.executor);
  }

  /** Publishes the plain copies of a batch. Its result waits for them, unless it is complete. */
  void sendCopies(Batch batch) {
    OpenBatch pending = inFlight.get(batch.seqnoOf(0));
    if (pending != null) {
      pending.copies = copies.publish(batch);
    } else if (!copies.publishLate(batch)) {
      tools.counters().count("publish.lost", batch.count());
    }
  }

  /** Handles a batch that has left the router's queue. No link limits what is held or copied. */
  void onDispatched(Batch sealed, boolean held) {
    OpenBatch batch = inFlight.get(sealed.seqnoOf(0));
    if (batch != null && batch.writer != null) {
      batch.writer.onDispatched(batch, !held && batch.copies == null);
    }
  }

  /** Returns a future that completes when no event and no copy is in progress. */
  CompletionStage<Void> whenIdle() {
    return window.whenIdle().thenCompose(idle -> copies.whenIdle());
  }

  /** Sends the open batches, and rejects the blocked publishes and all later ones. */
  void close() {
    window.close();
    flush();
  }

  /** Sends the open batches. */
  void flush() {
    writers.values().forEach(Writer::flush);
  }

  /** Returns why a topic does not allow an event, with the remedy, or null if it does. */
  private @Nullable String violationOf(String topic, TopicConfig config, Batch.Entry event) {
    String refusal = refusalOf(topic, config, event.size());
    if (refusal == null && !config.publishesBatches() && !event.attributes().isEmpty()) {
      if (pubSub.outlet().isPresent()) {
        return config.policy() == SignaturePolicy.STRICT_SIGN
            ? DeviceEvents.refusalOf(event.attributes())
            : Rebroadcaster.ONLY_SIGNED;
      }
      return config.whyNoBatches()
          + ", so its events cannot have a key, a subject or headers: publish without them,"
          + " or remove that rule";
    }
    return refusal;
  }

  /** Returns why this peer may not publish an event of a size, or null. */
  @SuppressWarnings("ReferenceEquality") // Equal instances only cost another decision.
  private @Nullable String refusalOf(String topic, TopicConfig config, int bytes) {
    Authorizer authorizer = pubSub.authorizer();
    Permit last = lastPermit;
    boolean isPermitted = last != null && last.authorizer == authorizer && last.topic == topic;
    String refusal =
        config.refusalOf(isPermitted ? Authorizer.LISTS_ONLY : authorizer, topic, self, bytes);
    if (refusal == null && !isPermitted && authorizer.needsPolicy()) {
      lastPermit = new Permit(authorizer, topic);
    }
    return refusal;
  }

  private Writer writerOf(String topic) {
    Writer writer = writers.get(topic);
    return writer != null ? writer : addWriter(topic);
  }

  /** Adds a writer. At the limit, the less recently used half is dropped and gets new epochs. */
  private synchronized Writer addWriter(String topic) {
    int limit = pubSub.settings().router().limits().peer().maxTopics();
    if (writers.size() >= 2L * limit) {
      writers.values().stream()
          .map(writer -> Map.entry(writer, writer.sealedNanos))
          .sorted(Map.Entry.comparingByValue())
          .limit(limit)
          .forEach(entry -> entry.getKey().retireIfIdle());
    }
    return writers.computeIfAbsent(topic, Writer::new);
  }

  /**
   * The stream of one topic. Batches enter the publish queue under its lock, so they keep their
   * order.
   */
  private final class Writer {

    private final String topic;
    private final StreamWriter stream;
    private final SealScheduler.Slot<Runnable> slot = new SealScheduler.Slot<>(this::flush);
    private volatile long sealedNanos = System.nanoTime();
    private @Nullable OpenBatch open;
    private SignaturePolicy policy = SignaturePolicy.STRICT_SIGN;
    private boolean retired;

    Writer(String topic) {
      this.topic = topic;
      this.stream = new StreamWriter(topic, author, tools.random());
    }

    /** Adds an event, and returns the result of its batch, or null if this writer is retired. */
    synchronized @Nullable CompletionStage<PublishResult> add(
        TopicConfig config, Batch.Entry event, boolean trace) {
      if (retired) {
        return null;
      }
      if (!stream.fits(event, pubSub.settings().router().maxMessageBytes(config))) {
        flush();
      }
      OpenBatch batch = open == null ? new OpenBatch() : open;
      open = batch;
      policy = config.policy();
      stream.add(event);
      batch.bytes += event.size();
      batch.traceRequested |= trace;
      if (++batch.events == 1 && sealer.onOpened(slot, demand.isAbsent())) {
        flush();
      }
      return batch.result;
    }

    /**
     * Sends an event in a batch of its own, and returns that, or null if this writer is retired.
     */
    synchronized @Nullable OpenBatch addAlone(
        TopicConfig config, Batch.Entry event, boolean trace) {
      if (retired) {
        return null;
      }
      flush();
      var batch = new OpenBatch();
      open = batch;
      var unused = add(config, event, trace);
      flush();
      return batch;
    }

    synchronized void flush() {
      OpenBatch batch = open;
      if (batch == null) {
        return;
      }
      open = null;

      GossipMessage message =
          stream.seal(
              policy, pubSub.shouldTrace(topic, batch.traceRequested), tools.clock().nowMs());
      batch.sealed = message.validBatch();
      batch.writer = this;
      sealer.onSealed(slot, batch.events);
      long key = batch.sealed.seqnoOf(0);
      inFlight.put(key, batch);
      CompletionStage<PublishResult> sent =
          pubSub.publishQueue.publishBatch(message, batch.events == 1);
      sealedNanos = System.nanoTime();
      var unused =
          sent.thenCompose(result -> CopyPublisher.combine(result, batch.copies))
              .whenComplete(
                  (result, failure) -> {
                    Runnable finish = () -> finish(key, batch, result, failure);
                    // A result that is known already must not run callbacks under the lock.
                    if (Thread.holdsLock(this)) {
                      pubSub.executor.execute(finish);
                    } else {
                      finish.run();
                    }
                  });
    }

    /** It does not take the writer's lock, so the router never waits for a signature. */
    void onDispatched(OpenBatch batch, boolean sent) {
      boolean wasSent;
      synchronized (batch) {
        if (!batch.dispatched) {
          batch.dispatched = true;
          sealer.onDispatched(slot);
        }
        wasSent = batch.sent;
        batch.sent |= sent;
      }
      if (sent && !wasSent) {
        window.onSent(topic, batch.events, batch.bytes);
      }
    }

    private void finish(
        long key, OpenBatch batch, PublishResult result, @Nullable Throwable failure) {
      inFlight.remove(key);
      onDispatched(batch, true);
      sealer.onFinished(slot);
      window.release(batch.events, batch.bytes);
      if (failure == null) {
        batch.result.complete(result);
      } else {
        batch.result.completeExceptionally(failure);
      }
    }

    synchronized void retireIfIdle() {
      if (open == null && sealer.isIdle(slot)) {
        retired = true;
        writers.remove(topic);
      }
    }
  }
}
