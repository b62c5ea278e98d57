package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The running clients of one peer, and the limits on their number. Thread-safe. */
final class ClientRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(ClientRegistry.class);
  private static final int MAX_CLIENTS = 4_096;

  final Set<TopicClient<?, ?, ?>> all = ConcurrentHashMap.newKeySet();

  final Map<Destination, TopicPublisher> publishers = new ConcurrentHashMap<>();

  /** The running clients, by the ID in their messages. */
  final Map<Long, TopicClient<?, ?, ?>> routes = new ConcurrentHashMap<>();

  volatile @Nullable RoutingActor root;

  private final List<Runnable> gaugeRemovers = new ArrayList<>();

  private final LogThrottle limitLog = new LogThrottle();

  private final PeerId self;
  private boolean stopped;

  /** What a publisher writes to: a topic, or one mailbox of a postbox. */
  record Destination(String topic, @Nullable Mailbox mailbox) {
    Destination {
      mailbox = Mailbox.isPostbox(topic) ? mailbox : null;
    }
  }

  ClientRegistry(PeerId self) {
    this.self = self;
  }

  /** Returns the publisher of a destination, and starts one if there is none. */
  synchronized TopicPublisher addPublisher(
      Destination destination, Supplier<TopicPublisher> factory) {
    requireRoom(destination.topic, true);
    return publishers.computeIfAbsent(destination, same -> start(factory.get()));
  }

  /** Starts a client, or throws {@link DurableFailure}. */
  synchronized <K extends TopicClient<?, ?, ?>> K start(K client) {
    requireRoom(client.topic, client instanceof TopicPublisher);
    exportLimits();
    all.add(client);
    RoutingActor current = root;
    if (current != null) {
      current.onOpened(client);
    }
    return client;
  }

  /**
   * Publishers are counted apart, so that they never keep a consumer from starting. Dead letters
   * have room in reserve, because a consumer would stop without a publisher for them.
   */
  private void requireRoom(String topic, boolean isPublisher) {
    if (stopped) {
      throw DurableFailure.stopped();
    }
    int count = isPublisher ? publishers.size() : otherClients();
    String kind =
        isPublisher
            ? "publishers of durable topics; that of a postbox recipient ends after a minute"
                + " without a message"
            : "consumers, replays and requests of durable topics";
    if (count >= (DeadLetterRecord.isDeadLetters(topic) ? 2 : 1) * MAX_CLIENTS) {
      throw new DurableFailure(
          DurableFailure.Kind.UNAVAILABLE, "this peer already has " + MAX_CLIENTS + " " + kind);
    }
    if (count >= MAX_CLIENTS * 4 / 5 && limitLog.record(1, System.nanoTime() / 1_000_000) > 0) {
      LOG.warn("this peer has {} of at most {} {}", count, MAX_CLIENTS, kind);
    }
  }

  private int otherClients() {
    return all.size() - publishers.size();
  }

  /** Exports the use of the limits on clients, from the first client on. */
  private void exportLimits() {
    if (gaugeRemovers.isEmpty()) {
      exportLimit("durable.publishers", publishers::size);
      exportLimit("durable.clients", this::otherClients);
    }
  }

  private void exportLimit(String limit, LongSupplier held) {
    Map<String, String> tags = Map.of("peer", Metrics.peerTag(self), "limit", limit);
    gaugeRemovers.add(Metrics.gauge(MetricNames.LIMITS_HELD, tags, held));
    gaugeRemovers.add(Metrics.gauge(MetricNames.LIMITS_MAX, tags, () -> MAX_CLIENTS));
  }

  Stream<SubscriptionClient> membersOf(String topic, String subscription) {
    return members()
        .filter(member -> member.topic.equals(topic))
        .filter(member -> member.options.name().equals(subscription))
        .filter(member -> !member.host.isStopping());
  }

  Stream<SubscriptionClient> members() {
    return all.stream()
        .filter(SubscriptionClient.class::isInstance)
        .map(SubscriptionClient.class::cast);
  }

  /** Ends all clients, and starts no more. */
  void close() {
    synchronized (this) {
      stopped = true;
      gaugeRemovers.forEach(Runnable::run);
      gaugeRemovers.clear();
    }
    all.forEach(TopicClient::abort);
  }
}
