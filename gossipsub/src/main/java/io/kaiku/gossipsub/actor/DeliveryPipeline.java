package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.MessageVerifier;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.concurrent.DrainLoop;
import io.kaiku.node.protocol.Tools;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The stages that a received message passes outside the router. Each start of the router's actor
 * creates a new pipeline:
 *
 * <ol>
 *   <li>{@link #dropIfDuplicate}, on the event loop, drops copies of the most recently delivered
 *       messages before they reach the mailbox. It is only a shortcut: the router detects all other
 *       duplicates.
 *   <li>{@link #validate} verifies the signature on the actor's dispatcher, then calls the topic's
 *       validator through its {@link EventValidation}, and returns the result to the router.
 *   <li>{@link #deliver} dispatches each message that the router has accepted to local subscribers,
 *       and {@link #missed} each gap. The events of event streams go through the {@link
 *       EventDispatcher}, which runs the validator on each.
 * </ol>
 *
 * <p>The router's validation queue bounds the messages that wait here. Unless noted otherwise,
 * methods are called in the router's actor.
 */
final class DeliveryPipeline {
  private static final int RECENT_SLOTS = 1_024;

  /** The number of signatures that a verification queue verifies before it releases its thread. */
  private static final int VERIFY_BATCH = 16;

  private final PubSub pubSub;
  private final Tools tools;
  private final RouterMetrics metrics;
  private final Executor dispatcher;
  private final ObjLongConsumer<ValidationResult> results;
  private final List<VerificationQueue> verificationQueues = new ArrayList<>();

  /** The id function of each topic whose duplicates are dropped on the event loop. */
  private final Map<String, MessageIdFunction> filteredTopics = new ConcurrentHashMap<>();

  /**
   * A direct-mapped cache of recently delivered ids. It is discarded at each heartbeat so that it
   * never outlasts the seen cache.
   */
  private volatile @Nullable AtomicReferenceArray<@Nullable MessageKey> recent;

  /**
   * The number of messages dropped since shutdown began, for each topic that had subscribers. Null
   * before shutdown.
   */
  private @Nullable Map<String, Long> droppedAtShutdown;

  private volatile boolean closed;

  private record MessageKey(String topic, Bytes id) {}

  /**
   * The reference-counted flow-control credit of one RPC. It is returned to the sender when all
   * signatures in the RPC have been verified, so a peer that sends faster than this one can verify
   * is slowed down and loses nothing. Thread-safe.
   */
  static final class Credit {
    private final Runnable onReleased;
    private final AtomicInteger references = new AtomicInteger(1);

    /** Creates a credit with one reference, which the caller must release. */
    Credit(Runnable onReleased) {
      this.onReleased = onReleased;
    }

    void retain() {
      references.incrementAndGet();
    }

    void release() {
      if (references.decrementAndGet() == 0) {
        onReleased.run();
      }
    }
  }

  /**
   * Creates an empty pipeline.
   *
   * @param dispatcher runs signature verification
   * @param results receives each validation result with its ticket, on any thread
   */
  DeliveryPipeline(
      PubSub pubSub,
      Tools tools,
      RouterMetrics metrics,
      Executor dispatcher,
      ObjLongConsumer<ValidationResult> results) {
    this.pubSub = pubSub;
    this.tools = tools;
    this.metrics = metrics;
    this.dispatcher = dispatcher;

    this.results = results;
    for (int i = 0; i < pubSub.settings().verifiers(); i++) {
      verificationQueues.add(new VerificationQueue());
    }
  }

  /**
   * Applies the configuration of a topic. Duplicates are not dropped on the event loop if they
   * count towards mesh delivery scores (P3), or if the id function is application code, which may
   * block an event loop.
   */
  void configure(String topic, TopicConfig config, boolean joined) {
    var score =
        Objects.requireNonNullElse(config.score(), pubSub.settings().router().score().topic());
    if (joined && config.hasBuiltInIds() && !score.expectsDeliveries()) {
      filteredTopics.put(topic, config.messageId());
    } else {
      filteredTopics.remove(topic);
    }
  }

  /**
   * Returns true, and counts the message, if it is a copy of a recently delivered one. Thread-safe.
   * The message caches the id that is computed here, which saves the router that work.
   */
  boolean dropIfDuplicate(GossipMessage message) {
    MessageIdFunction ids = filteredTopics.get(message.topic());
    var slots = recent;
    if (ids == null || slots == null) {
      return false;
    }
    Bytes id = message.id(ids);
    boolean duplicate = new MessageKey(message.topic(), id).equals(slots.getAcquire(slotOf(id)));
    if (duplicate) {
      metrics.onEarlyDuplicate(message.topic());
    }
    return duplicate;
  }

  /**
   * Starts the validation of a message.
   *
   * @param credit the flow-control credit of the message's RPC. It is retained during signature
   *     verification, which slows down the sender, but not while the application's validator runs.
   */
  void validate(Validate request, Credit credit) {

    if (request.verifySignature()) {
      credit.retain();
      queueOf(request.message()).add(verifier -> verify(verifier, request, credit));
    } else {
      runValidator(request);
    }
  }

  /** Dispatches a received or locally published message to the subscribers of its topic. */
  void deliver(Delivered delivered, boolean local) {
    String topic = delivered.message().topic();
    remember(topic, delivered.id());
    TopicTable.Entry entry = pubSub.topics.get(topic);
    long nowMs = tools.clock().nowMs();
    long missed = 0;
    for (PubSub.Sink sink : entry.sinks) {
      missed += sink.deliver(delivered, local, nowMs);
    }
    boolean isPublic = entry.isPublic();
    metrics.onDelivered(topic, 1, local, isPublic);
    pubSub.recordMissed(topic, missed);
    PubSub.Tracer tracer = pubSub.tracer;
    if (tracer != null && delivered.message().isTraced() && pubSub.mayTrace(topic)) {
      tracer.onDelivered(delivered);
    }
  }

  /** Dispatches the next events of an event stream. */
  void deliver(OrderingEvent.Deliver events, boolean local) {
    String topic = events.batch().stream().topic();
    if (!events.repeated()) {
      metrics.onDelivered(topic, events.count(), local, pubSub.topics.get(topic).isPublic());
    }
    pubSub.events.deliver(events, local);
  }

  /**
   * Checks repaired batches behind the other messages of their author; the result is passed on any
   * thread.
   */
  void verify(List<Batch> batches, Consumer<Boolean> result) {
    queueOf(batches.getFirst().message())
        .add(verifier -> result.accept(Batch.areAuthentic(batches, verifier::verify)));
  }

  /** Reports messages that were dropped without a validation result. */
  void missed(String topic, int count) {
    if (droppedAtShutdown == null) {
      for (PubSub.Sink sink : pubSub.topics.get(topic).sinks) {
        sink.missed(count);
        pubSub.recordMissed(topic, count);
      }
    } else if (droppedAtShutdown.computeIfPresent(topic, (same, sum) -> sum + count) != null) {
      tools.counters().count("close.undelivered", count);
    }
  }

  void heartbeat() {
    recent = null;
  }

  /**
   * Starts counting the messages that are dropped during shutdown, so that they can be logged. The
   * subscribers are about to complete and can no longer be notified.
   */
  void beginShutdown(Set<String> topics) {
    droppedAtShutdown =
        topics.stream()
            .filter(topic -> !topic.equals(PubSub.OVERLAY_TOPIC))
            .filter(topic -> !pubSub.topics.get(topic).sinks.isEmpty())
            .collect(Collectors.toMap(topic -> topic, topic -> 0L));
  }

  /** Discards the pending verifications, and logs the messages dropped during shutdown. */
  void close() {
    closed = true;
    if (droppedAtShutdown != null) {
      droppedAtShutdown.forEach(RouterMetrics::logDroppedAtClose);
    }
  }

  private VerificationQueue queueOf(GossipMessage message) {
    return verificationQueues.get(
        Math.floorMod(Objects.hashCode(message.from()), verificationQueues.size()));
  }

  private void verify(MessageVerifier verifier, Validate request, Credit credit) {
    try {
      if (verifier.verify(request.message())) {
        runValidator(request);
      } else {
        results.accept(ValidationResult.FORGED, request.ticket());
      }
    } finally {
      credit.release();
    }
  }

  private void remember(String topic, Bytes id) {
    var slots = recent;
    if (slots == null) {
      slots = new AtomicReferenceArray<>(RECENT_SLOTS);
      recent = slots;
    }
    slots.setRelease(slotOf(id), new MessageKey(topic, id));
  }

  private static int slotOf(Bytes id) {
    return id.hashCode() & (RECENT_SLOTS - 1);
  }

  private void runValidator(Validate request) {
    EventValidation validation =
        request.runValidator()
            ? pubSub.topics.get(request.message().topic()).eventValidation
            : null;
    if (validation == null) {
      results.accept(ValidationResult.ACCEPT, request.ticket());
    } else {
      validation.add(request, result -> results.accept(result, request.ticket()));
    }
  }

  /**
   * Verifies signatures one at a time. All messages of an author use the same queue, which keeps
   * their order.
   */
  private final class VerificationQueue {
    private final MessageVerifier verifier = new MessageVerifier();
    private final Queue<Consumer<MessageVerifier>> tasks = new ConcurrentLinkedQueue<>();
    private final DrainLoop loop = new DrainLoop(this::verifyBatch);

    void add(Consumer<MessageVerifier> task) {
      tasks.add(task);
      loop.signalYielding(dispatcher);
    }

    private void verifyBatch() {
      try {
        for (int i = 0; i < VERIFY_BATCH && !closed && !tasks.isEmpty(); i++) {
          tasks.remove().accept(verifier);
        }
      } finally {
        if (closed) {
          tasks.clear();
        } else if (!tasks.isEmpty()) {
          loop.signalYielding(dispatcher);
        }
      }
    }
  }
}
