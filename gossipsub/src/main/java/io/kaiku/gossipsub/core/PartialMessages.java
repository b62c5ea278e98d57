package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * The partial messages extension of gossipsub. It carries parts between the application and the
 * peers that support them. Peers that request partial messages receive no full ones.
 */
final class PartialMessages {
  /**
   * The suffix that marks a request for partial messages. The flags of a subscription are stored in
   * {@link RemoteTopics}, as the topic name plus a suffix.
   */
  private static final String REQUESTS_SUFFIX = "\0wants";

  private static final String SUPPORTS_SUFFIX = "\0sends";

  private final RouterContext context;

  PartialMessages(RouterContext context) {
    this.context = context;
  }

  void handleSubscription(Neighbour from, SubOpts subscription) {
    if (from.hello == null || !from.hello.partialMessages()) {
      return;
    }
    boolean supports =
        subscription.subscribe()
            && (subscription.requestsPartial() || subscription.supportsPartial());
    if (supports || context.remoteTopics.contains(from, subscription.topic() + SUPPORTS_SUFFIX)) {
      set(from, subscription.topic() + REQUESTS_SUFFIX, supports && subscription.requestsPartial());
      set(from, subscription.topic() + SUPPORTS_SUFFIX, supports);
      LocalTopic topic = context.topics.get(subscription.topic());
      if (topic != null) {
        context.topics.forceReport(topic);
      }
    }
  }

  void handlePartial(Neighbour from, Extension.Partial part) {
    LocalTopic topic = context.topics.joined(part.topic());
    if (topic == null || !topic.config.partial() || !context.isMember(topic.name, from.id)) {
      context.reportDrop(from.id, DropReason.NOT_JOINED, 1, "");
    } else if (!part.data().isEmpty()
        && topic.config.access().checkPublisher(context.authorizer, topic.name, from.id) != null) {
      // A part has no author, so its sender must be allowed to publish.
      context.reportDrop(from.id, DropReason.NO_PUBLISHER, 1, topic.name);
    } else {
      context.out.emit(new GossipsubEvent.PartialReceived(from.id, part));
    }
  }

  /**
   * Sends a partial message. A peer that supports them without requesting them gets only the
   * metadata.
   */
  void send(PeerId to, Extension.Partial part) {
    LocalTopic topic = context.topics.get(part.topic());
    Neighbour peer = context.peers.get(to);
    if (topic != null
        && peer != null
        && topic.peers.get(peer.index)
        && supportsPartial(topic, peer)) {
      Bytes data = requestsPartial(topic, peer) ? part.data() : Bytes.EMPTY;
      context.out.send(
          to,
          Rpc.ofExtensions(
              Priority.FORWARD,
              List.of(new Extension.Partial(topic.name, part.group(), data, part.metadata()))));
    }
  }

  boolean requestsPartial(LocalTopic topic, Neighbour peer) {
    return topic.config.partial()
        && context.remoteTopics.contains(peer, topic.name + REQUESTS_SUFFIX);
  }

  boolean supportsPartial(LocalTopic topic, Neighbour peer) {
    return topic.config.partial()
        && context.remoteTopics.contains(peer, topic.name + SUPPORTS_SUFFIX);
  }

  private void set(Neighbour peer, String flag, boolean value) {
    if (value) {
      context.remoteTopics.add(peer, flag);
    } else {
      context.remoteTopics.remove(peer, flag);
    }
  }
}
