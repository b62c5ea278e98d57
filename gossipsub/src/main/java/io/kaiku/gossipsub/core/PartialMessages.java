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
 * The partial messages extension (gossipsub/partial-messages.md): carries parts between the
 * application and the peers that exchange such. Those who want parts get no whole messages.
 */
final class PartialMessages {
  /** Behind the name of a topic: the flags of a subscription are kept as {@link RemoteTopics}. */
  private static final String WANTS = "\0wants";

  private static final String SENDS = "\0sends";

  private final RouterContext context;

  PartialMessages(RouterContext context) {
    this.context = context;
  }

  void handleSubscription(Neighbour from, SubOpts said) {
    if (from.hello == null || !from.hello.partialMessages()) {
      return;
    }
    boolean sends = said.subscribe() && (said.requestsPartial() || said.supportsPartial());
    if (sends || context.remoteTopics.contains(from, said.topic() + SENDS)) {
      set(from, said.topic() + WANTS, sends && said.requestsPartial());
      set(from, said.topic() + SENDS, sends);
      LocalTopic topic = context.topics.get(said.topic());
      if (topic != null) {
        context.topics.forceReport(topic);
      }
    }
  }

  void handlePartial(Neighbour from, Extension.Partial part) {
    LocalTopic topic = context.topics.joined(part.topic());
    if (topic == null || !topic.config.partial() || !topic.config.access().isMember(from.id)) {
      context.reportDrop(from.id, DropReason.NOT_JOINED, 1, "");
    } else {
      context.out.emit(new GossipsubEvent.PartialReceived(from.id, part));
    }
  }

  /** Who only sends parts is told only what we have and want. */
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
    return topic.config.partial() && context.remoteTopics.contains(peer, topic.name + WANTS);
  }

  boolean supportsPartial(LocalTopic topic, Neighbour peer) {
    return topic.config.partial() && context.remoteTopics.contains(peer, topic.name + SENDS);
  }

  private void set(Neighbour peer, String flag, boolean value) {
    if (value) {
      context.remoteTopics.add(peer, flag);
    } else {
      context.remoteTopics.remove(peer, flag);
    }
  }
}
