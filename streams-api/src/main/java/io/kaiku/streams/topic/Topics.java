package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.StreamsConfig;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The topics of one peer, each with one set of rules, and who subscribes to them. Thread-safe. */
public final class Topics {
  private static final Logger LOG = LoggerFactory.getLogger(Topics.class);

  private static final Executor VIRTUAL =
      task -> Thread.ofVirtual().name("kaiku-subscriber").start(task);

  private static final int SHOWN = 100;

  private final PubSub pubSub;
  private final String peer;
  private final StreamsConfig config;
  private final Counters counters;
  private final MessageBuffer.Held held;
  private final TopicRegistry registry;
  private final Map<String, TopicMetrics> tallies = new HashMap<>();

  /** Shared by the topics that have no metrics of their own. */
  private final TopicMetrics unshown = new TopicMetrics();

  private final List<Runnable> metrics = new ArrayList<>();
  private final Set<Subscription> unfinished = ConcurrentHashMap.newKeySet();

  /**
   * No topic was used yet.
   *
   * @param peer its short name, for metrics
   */
  public Topics(PubSub pubSub, String peer, StreamsConfig config, Counters counters) {
    this.counters = counters;
    this.pubSub = pubSub;
    this.peer = peer;
    this.config = config;
    this.registry = new TopicRegistry(pubSub, config.topics());
    this.held = new MessageBuffer.Held(config.maxSpillBytes());
  }

  /**
   * Ends in order: publishes what waits, leaves every topic, and lets subscribers take what they
   * were given.
   *
   * @param caller whose subscriber is not waited for, if it runs one
   * @param atMostMs after which the rest is given up, and logged
   * @return never fails
   */
  public CompletionStage<Void> drain(Thread caller, long atMostMs) {
    CompletableFuture<Void> published = pubSub.drain().toCompletableFuture();
    CompletableFuture<?>[] handled =
        unfinished.stream()
            .filter(subscription -> !subscription.runsOn(caller))
            .map(one -> one.ended().handle((done, failure) -> done).toCompletableFuture())
            .toArray(CompletableFuture[]::new);
    return CompletableFuture.allOf(published, CompletableFuture.allOf(handled))
        .completeOnTimeout(null, atMostMs, TimeUnit.MILLISECONDS)
        .thenRunAsync(this::giveUp, VIRTUAL);
  }

  /** Ends every subscription; what still waits for its subscriber is dropped, and logged. */
  private void giveUp() {
    for (Subscription subscription : unfinished) {
      int waiting = subscription.abandon();
      if (waiting > 0) {
        counters.count("close.unhandled", waiting);
        LOG.atWarn()
            .addKeyValue("topic", subscription.topic())
            .log(
                "closed before a subscriber of {} had taken {} events that waited for it: make its"
                    + " handler faster, or wait for it before you close",
                subscription.topic(),
                waiting);
      }
    }
  }

  /** The topic as its rules are. */
  public Topic get(String name) {
    return registry.register(new Topic(name, this, null));
  }

  /**
   * The topic with these rules.
   *
   * @throws KaikuException.TopicRefused if it has others
   */
  public Topic get(String name, TopicRules wanted) {
    return registry.register(new Topic(name, this, wanted));
  }

  /** A topic of which an object was made anew goes on; metrics show the first hundred topics. */
  synchronized TopicMetrics tally(String topic) {
    TopicMetrics known = tallies.get(topic);
    if (known != null) {
      return known;
    }
    if (tallies.size() >= SHOWN || topic.equals(PubSub.OVERLAY_TOPIC)) {
      return unshown;
    }
    TopicMetrics tally = new TopicMetrics();
    tallies.put(topic, tally);
    metrics.addAll(tally.show(peer, topic));
    Map<String, String> tags = Map.of("peer", peer, "topic", topic);
    for (String name : List.of(MetricNames.TOPIC_PEERS, "gossipsub.peers.total")) {
      metrics.add(Metrics.gauge(name, tags, () -> pubSub.state(topic).peers().size()));
    }
    for (String name : List.of(MetricNames.TOPIC_MESH, "gossipsub.mesh.peers.total")) {
      metrics.add(Metrics.gauge(name, tags, () -> pubSub.state(topic).meshPeers().size()));
    }
    return tally;
  }

  /** What is below all topics. */
  public Router router() {
    return new Router(pubSub);
  }

  /** Shows no metrics any more. */
  public synchronized void hide() {
    metrics.forEach(Runnable::run);
  }

  /** Returns the topics that {@link TopicRegistry} retains, sorted by name. */
  public List<Topic> all() {
    return registry.all().stream()
        .filter(topic -> !topic.name().equals(PubSub.OVERLAY_TOPIC))
        .sorted(Comparator.comparing(Topic::name))
        .toList();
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

  Subscription subscribe(
      Topic topic,
      TopicMetrics tally,
      Buffer buffer,
      Flow.Subscriber<? super Received> subscriber) {
    Buffer bounded = buffer.orElse(config.bufferEvents(), config.bufferBytes());
    Subscription subscription = new Subscription(topic.name(), bounded, held, subscriber, VIRTUAL);
    subscription.begin(topic::joinWith);
    unfinished.add(subscription);
    tally.begun(subscription);
    var unused =
        subscription
            .ended()
            .whenComplete(
                (done, failure) -> {
                  unfinished.remove(subscription);
                  tally.ended(subscription);
                });
    return subscription;
  }
}
