package io.kaiku.streams.internal.spi;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.services.core.TopicFilter;
import io.kaiku.streams.Peer;
import io.kaiku.streams.internal.peer.PeerRuntime;
import io.kaiku.streams.internal.peer.SubscriberFinderModule;
import io.kaiku.streams.topic.PublishGate;
import io.kaiku.streams.topic.Topic;
import java.util.concurrent.CompletableFuture;

/**
 * Tells a publisher whether anyone would see the live events of a topic. While nobody would, it can
 * spare the work of sealing them. Thread-safe.
 */
public final class Audience {
  private final PeerRuntime peer;
  private final PubSub pubSub;
  private final String topic;
  private final TopicFilter.Key key;

  public Audience(Peer publisher, String topic) {
    this.peer = publisher.runtime();
    this.pubSub = peer.durable().pubSub();
    this.topic = topic;
    this.key = SubscriberFinderModule.keyOf(topic, pubSub);
  }

  /**
   * Returns whether the events of a topic must be stored. The future is usually complete already,
   * and its callbacks must not block. It fails if the peer cannot reach its network.
   */
  public static CompletableFuture<Boolean> isDurable(Topic topic) {
    return PublishGate.isDurable(topic);
  }

  /** Returns the number of this peer's subscriptions. */
  public int local() {
    return pubSub.countSinks(topic);
  }

  /** Returns whether another peer subscribes, or may be about to. */
  public boolean mayBeRemote() {
    return pubSub.isExpectingPeers()
        || pubSub.outlet().isPresent()
        || !pubSub.state(topic).peers().isEmpty()
        || peer.services().environment().directory().index().subscribers().stream()
            .anyMatch(offer -> offer.topics().mayContain(key));
  }

  /**
   * Returns the size up to which a payload is certain to be accepted. It is negative if each must
   * be published at once, because it is observed or may be refused.
   */
  public int deferrableBytes() {
    TopicConfig rules = pubSub.topicConfig(topic);
    return rules.publishesBatches()
            && !peer.observations().isActive()
            && rules.refusalOf(pubSub.authorizer(), topic, peer.handle().id(), 0) == null
        ? rules.maxDataBytes() - EventAttributes.MAX_BYTES
        : -1;
  }

  /** Counts events as published that have waited for a subscriber in vain. */
  public void recordUnclaimed(int events) {
    pubSub.recordUnclaimed(topic, events);
  }
}
