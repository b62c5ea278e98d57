package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.node.metrics.Counters;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.StreamsConfig;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates the topics and subscriptions of one peer, and drains them when it stops. Thread-safe. It
 * is internal, and is in this package only to reach the constructors of the API types.
 */
public final class TopicManager {
  private static final Logger LOG = LoggerFactory.getLogger(TopicManager.class);
  private static final Executor SUBSCRIBER_THREADS =
      task -> Thread.ofVirtual().name("kaiku-subscriber").start(task);

  private final PubSub pubSub;
  private final StreamsConfig config;
  private final Counters counters;
  private final MessageBuffer.SpillBudget spillBudget;
  private final TopicRegistry registry;
  private final TopicMetrics metrics;
  private final PublishGate gate;
  private final Set<Subscription> openSubscriptions = ConcurrentHashMap.newKeySet();

  /**
   * Creates a manager without topics.
   *
   * @param peerTag identifies the peer in metrics
   * @param onRules receives the lists in the rules of a topic, or null if it has no rules
   */
  public TopicManager(
      PubSub pubSub,
      String peerTag,
      StreamsConfig config,
      Counters counters,
      BiConsumer<String, @Nullable TopicAccess> onRules,
      Durability durability) {
    this.gate = new PublishGate(durability, pubSub);
    this.pubSub = pubSub;
    this.config = config;
    this.counters = counters;
    this.spillBudget = new MessageBuffer.SpillBudget(config.maxSpillBytes());
    this.registry = new TopicRegistry(pubSub, config.topics(), onRules);
    this.metrics = new TopicMetrics(pubSub, peerTag);
  }

  /** Returns a topic with its current rules. */
  public Topic get(String name) {
    return registry.register(new Topic(name, this, null));
  }

  /**
   * Returns a topic with these rules.
   *
   * @throws KaikuException.TopicRefused if it already has different ones
   */
  public Topic get(String name, TopicRules rules) {
    return registry.register(new Topic(name, this, rules));
  }

  /** Returns the topics that {@link TopicRegistry} retains, sorted by name. */
  public List<Topic> all() {
    return registry.all().stream()
        .filter(topic -> !topic.name().equals(PubSub.OVERLAY_TOPIC))
        .sorted(Comparator.comparing(Topic::name))
        .toList();
  }

  public Router router() {
    return new Router(pubSub);
  }

  /** Returns a stage that completes when no event waits to learn whether its topic is durable. */
  public CompletionStage<Void> whenDecided() {
    return gate.whenIdle();
  }

  /**
   * Flushes pending publishes, leaves every topic, and waits for subscribers to empty their
   * buffers.
   *
   * @param caller a subscriber that is running on this thread is not waited for
   * @param callerBlocks whether that also applies to a consumer that has this thread as a worker
   * @param timeoutMs after this time, the remaining events are dropped and logged
   * @return a stage that never fails
   */
  public CompletionStage<Void> drain(Thread caller, boolean callerBlocks, long timeoutMs) {
    CompletableFuture<Void> published = pubSub.drain().toCompletableFuture();
    CompletableFuture<?>[] delivered =
        openSubscriptions.stream()
            .filter(subscription -> !subscription.runsOn(caller, callerBlocks))
            .map(open -> open.ended().handle((done, failure) -> done).toCompletableFuture())
            .toArray(CompletableFuture[]::new);
    return CompletableFuture.allOf(published, CompletableFuture.allOf(delivered))
        .thenCompose(done -> gate.whenIdle())
        .completeOnTimeout(null, timeoutMs, TimeUnit.MILLISECONDS)
        .thenRunAsync(this::abandonSubscriptions, SUBSCRIBER_THREADS);
  }

  /** Fails the events that are still held, because the peer is about to disconnect. */
  public void close() {
    gate.close();
  }

  private void abandonSubscriptions() {
    for (Subscription subscription : openSubscriptions) {
      int dropped = subscription.abandon();
      if (dropped > 0) {
        counters.count("close.unhandled", dropped);
        LOG.atWarn()
            .addKeyValue("topic", subscription.topic())
            .log(
                "dropped {} buffered events of topic {} because the peer closed before its"
                    + " subscriber had finished; make the handler faster, or raise"
                    + " kaiku.streams.shutdown-timeout",
                dropped,
                subscription.topic());
      }
    }
  }

  public void removeMetrics() {
    metrics.removeAll();
  }

  void exportMetrics(String topic) {
    metrics.export(topic);
  }

  PublishGate gate() {
    return gate;
  }

  PubSub pubSub() {
    return pubSub;
  }

  TopicRegistry registry() {
    return registry;
  }

  long maxBlockMs() {
    return config.maxBlockMs();
  }

  Subscription subscribe(Topic topic, Buffer buffer, ElementReceiver receiver) {
    TopicMetrics.Exported exported = metrics.get(topic.name());
    Subscription subscription =
        new Subscription(
            topic.name(),
            buffer.withDefaults(config.bufferEvents(), config.bufferBytes()),
            spillBudget,
            exported == null ? null : exported.counts(),
            count -> pubSub.recordMissed(topic.name(), count),
            receiver,
            SUBSCRIBER_THREADS);
    subscription.start(topic::joinWith);
    trackUntilEnded(subscription, openSubscriptions);
    if (exported != null) {
      trackUntilEnded(subscription, exported.subscriptions());
    }
    return subscription;
  }

  /** Returns about how long the events of each topic wait for its slowest subscriber. */
  public Map<String, Long> sampleDelaysMs() {
    long nowMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    Map<String, Long> delays = new HashMap<>();
    for (Subscription open : openSubscriptions) {
      delays.merge(open.topic, open.delay.sample(open.counts(), nowMs), Math::max);
    }
    return delays;
  }

  private static void trackUntilEnded(Subscription subscription, Set<Subscription> set) {
    set.add(subscription);
    var unused = subscription.ended().whenComplete((done, failure) -> set.remove(subscription));
  }
}
