package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/** What the local user asks of the router. */
public sealed interface GossipsubCommand {
  /** Sets the rules of a topic; they hold for messages that come from now on. */
  record Configure(String topic, TopicConfig config) implements GossipsubCommand {}

  /**
   * Releases the rules of a topic that is not joined. They still protect its cached and pending
   * messages until the topic expires or is used again.
   */
  record Release(String topic) implements GossipsubCommand {}

  /**
   * Joins topics: their messages are delivered and forwarded from now on. Other peers are told of
   * all of them at once.
   */
  record Subscribe(List<String> topics) implements GossipsubCommand {}

  /** Leaves topics. */
  record Unsubscribe(List<String> topics) implements GossipsubCommand {}

  /**
   * Leaves all topics because the peer is about to stop: others are told, and not pruned, so that
   * they take it into their meshes again as soon as it is back.
   */
  record UnsubscribeAll() implements GossipsubCommand {}

  /**
   * Publishes to a topic, joined or not: it is delivered here if we joined, and sent to the peers
   * of the topic. {@link GossipsubEvent.Published} or {@link GossipsubEvent.PublishRejected}
   * answers it; where no peer is there yet, when one comes or {@link Expect} says that none does.
   *
   * @param token handed back in the answer
   * @param again whether a former router has delivered it here already
   */
  record Publish(long token, GossipMessage message, boolean again) implements GossipsubCommand {}

  /**
   * Sends a message of ours again, whose peers have all gone before they had it; answered as {@link
   * Publish}.
   */
  record Resend(long token, Bytes id, GossipMessage message) implements GossipsubCommand {}

  /** Who may still come to hear what nobody has heard; so long its publish is not answered. */
  record Expect(Company company) implements GossipsubCommand {}

  /** Who is there beside the peers that are known to speak gossipsub. */
  enum Company {
    /** Nobody: a publish is answered at once. */
    NOBODY,
    /** Others are connected: the first publishes to a topic wait for who has just subscribed. */
    SOMEBODY,
    /** We are about to meet our network: publishes wait for it. */
    NETWORK
  }

  /**
   * Answers a {@link GossipsubEvent.Validate}.
   *
   * @param ticket that of the event; one that is not waiting any more is ignored
   */
  record CompleteValidation(long ticket, ValidationResult verdict) implements GossipsubCommand {}

  /** What the application thinks of a peer, P5; it holds until it is set to zero. */
  record SetAppScore(PeerId peer, double score) implements GossipsubCommand {}

  /** Sends a partial message to a peer that takes such. */
  record SendPartial(PeerId to, Extension.Partial part) implements GossipsubCommand {}

  /** Tell a peer once more which topics we have joined. */
  record ResendSubscriptions(PeerId peer) implements GossipsubCommand {}

  /** What becomes of a message (gossipsub v1.1, "Extended Validators"). */
  enum ValidationResult {
    /** It is delivered and forwarded. */
    ACCEPT,
    /** It is dropped, and whoever sent it should have known. */
    REJECT,
    /** It is dropped, and nobody is to blame. */
    IGNORE,
    /** Its signature does not hold, so nothing in it is true, its id included. */
    FORGED
  }
}
