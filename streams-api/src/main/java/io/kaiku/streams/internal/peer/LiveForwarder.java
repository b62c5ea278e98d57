package io.kaiku.streams.internal.peer;

import io.kaiku.durable.actor.DurableModule;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.topic.TopicManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a keeper forward the live events of one topic, for publishers and subscribers that cannot
 * dial each other. The keeper joins the topic only while a neighbour subscribes to it, so a topic
 * without subscribers causes no gossip, and no publisher takes the keeper for its first subscriber.
 * Thread-safe.
 */
final class LiveForwarder {
  private static final Logger LOG = LoggerFactory.getLogger(LiveForwarder.class);

  private final String topic;
  private final PeerId self;
  private final DurableModule module;
  private final PubSub pubSub;
  private final TopicManager topics;
  private @Nullable Registration joined;
  private boolean warned;

  LiveForwarder(
      String topic, PeerId self, DurableModule module, PubSub pubSub, TopicManager topics) {
    this.topic = topic;
    this.self = self;
    this.module = module;
    this.pubSub = pubSub;
    this.topics = topics;
  }

  /** Joins or leaves the topic. Other keepers do not count, or they would keep each other in it. */
  synchronized void update() {
    boolean isNeeded =
        module.lists().mayForward(topic, self)
            && pubSub.state(topic).peers().stream().anyMatch(peer -> !module.isKeeper(topic, peer));
    if (isNeeded && joined == null) {
      join();
    } else if (!isNeeded && joined != null) {
      joined.close();
      joined = null;
    }
  }

  private void join() {
    try {
      joined = topics.get(topic).join();
    } catch (KaikuException.TopicRefused e) {
      if (!warned) {
        warned = true;
        LOG.warn(
            "this keeper cannot forward the live events of topic {}: {}", topic, e.getMessage());
      }
    }
  }
}
