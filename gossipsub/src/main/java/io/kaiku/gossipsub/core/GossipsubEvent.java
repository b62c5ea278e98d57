package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubCommand.SendOutcome;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/** An output of the router for the local peer. */
public sealed interface GossipsubEvent {
  /**
   * Requests the validation of a message, which is neither delivered nor forwarded until {@link
   * GossipsubCommand.CompleteValidation} arrives. Results may arrive in any order, and time out
   * after 30 s. In topics with a validator, acceptances take effect in arrival order.
   *
   * @param from the peer that forwarded the message first, which need not be its author
   * @param verifySignature whether {@link io.kaiku.gossipsub.core.rpc.MessageVerifier} must check
   *     the signature and the author
   * @param runValidator whether the application's validator must be called
   */
  record Validate(
      long ticket,
      Bytes id,
      GossipMessage message,
      PeerId from,
      boolean verifySignature,
      boolean runValidator)
      implements GossipsubEvent {}

  /**
   * Delivers a valid message of a joined topic, or a locally published one, at most once.
   *
   * @param from the peer that forwarded the message first; the local peer for its own messages
   */
  record Delivered(Bytes id, GossipMessage message, PeerId from) implements GossipsubEvent {}

  /** An output of the delivery of event streams, such as the next batch of a stream. */
  record Ordering(OrderingEvent event) implements GossipsubEvent {}

  /**
   * Received messages were dropped without a validation result: the validation queue was full, the
   * validator timed out, or the peer is stopping. They are not authenticated, and a copy from
   * another peer may still be delivered later.
   */
  record Missed(String topic, int count) implements GossipsubEvent {}

  /**
   * A publish has succeeded. If the result names no peer, the topic had no remote subscriber, and
   * the message is kept for 10 s for the first one.
   */
  record Published(long token, PublishResult result) implements GossipsubEvent {}

  /** A message cannot be published; {@code reason} gives the cause and the remedy. */
  record PublishRejected(long token, String reason) implements GossipsubEvent {}

  /** A message has not left this peer, which was isolated for as long as it held the message. */
  record PublishIsolated(long token) implements GossipsubEvent {}

  /** A message was dropped from every send queue; {@code cause} is that of the last drop. */
  record PublishLost(long token, SendOutcome cause) implements GossipsubEvent {}

  /**
   * A local batch no longer waits for room in the send queues. It is repeated for a resend.
   *
   * @param held whether it waits for the first subscriber of its topic, instead of being sent
   */
  record Dispatched(Batch batch, boolean held) implements GossipsubEvent {}

  /** The peer may leave its topics; answers {@link GossipsubCommand.AwaitFlush}. */
  record Flushed() implements GossipsubEvent {}

  /** A published message was discarded because no remote peer subscribed to its topic in time. */
  record Unclaimed(String topic, int events) implements GossipsubEvent {}

  /**
   * The subscribers or the mesh of a topic that this peer uses have changed.
   *
   * @param peers the number of connected subscribers
   * @param meshPeers the number of those in the mesh
   */
  record TopicChanged(String topic, int peers, int meshPeers) implements GossipsubEvent {}

  /** A PRUNE has offered a bounded number of other peers. Their signed records are unverified. */
  record PeersExchanged(PeerId from, String topic, List<Rpc.PeerInfo> peers)
      implements GossipsubEvent {}

  /** A peer already has a message, so the copy in its send queue can be cancelled. */
  record IDontWantReceived(PeerId from, Bytes id) implements GossipsubEvent {}

  /**
   * The send queue is full for a peer that can receive the message of the current RPC only through
   * the local peer. The sender of the RPC should be slowed down until that queue has room, so that
   * a burst is not lost.
   */
  record Backpressure(PeerId busyPeer) implements GossipsubEvent {}

  /** A partial message has arrived in a topic that has them enabled. */
  record PartialReceived(PeerId from, Extension.Partial part) implements GossipsubEvent {}

  /** Input from a peer was dropped. {@code topic} is empty unless this peer uses the topic. */
  record Dropped(PeerId from, DropReason reason, int count, String topic)
      implements GossipsubEvent {}

  /** The reason for dropping input from a peer. The names appear in metrics and must not change. */
  enum DropReason {
    /** The message has been seen, or is being validated. */
    DUPLICATE,
    /** The topic of the message is not joined. */
    NOT_JOINED,
    /** The message names the local peer as its author. */
    OUR_OWN,
    /** The message violates the signature policy of its topic. */
    POLICY,
    /** The author is not on the topic's publisher allow-list. */
    NO_PUBLISHER,
    /** A subscription is from a peer that is not on the topic's subscriber allow-list. */
    NO_SUBSCRIBER,
    /** The policy does not let the author publish on the topic. */
    NOT_GRANTED,
    /** No credential of the author, or no policy, has arrived in time. */
    UNKNOWN_AUTHOR,
    /** The payload exceeds the limit of the topic. */
    TOO_LARGE,
    /** The sequence number is at or below the author's high-water mark. */
    REPLAYED,
    /** The peer gater dropped the message because the validation queue is overloaded. */
    THROTTLED,
    /** The peer sent more IDONTWANT ids than the limit per heartbeat. */
    IDONTWANT_FLOOD,
    /** The message id function failed, or returned an empty or overlong id. */
    NO_ID,
    /** The validation queue is full. */
    QUEUE_FULL,
    /** The validation timed out. */
    VERDICT_LATE,
    /** The signature is invalid. */
    FORGED,
    /** The validator rejected the message. */
    REJECTED,
    /** The validator ignored the message. */
    IGNORED,
    /** A topic name is empty or too long. */
    TOPIC_NAME,
    /** The peer subscribed to more topics that this peer does not use than are recorded. */
    TOPIC_LIMIT,
    /** The peer sent more GRAFTs and subscription changes than the limit per heartbeat. */
    CHURN,
    /** The peer sent a GRAFT during a back-off. */
    EARLY_GRAFT,
    /** The peer sent more IHAVE ids than the limit per heartbeat. */
    IHAVE_FLOOD,
    /** The peer sent more IWANT ids than the limit per heartbeat. */
    IWANT_FLOOD,
    /** The peer announced a message with IHAVE but did not answer the IWANT in time. */
    BROKEN_PROMISE,
    /** The score of the peer is below the graylist threshold, so its RPC was not processed. */
    GRAYLISTED,
    /** The RPC came from a peer that is no longer connected. */
    UNKNOWN_PEER,
    /** The payload of a batch message is not a valid batch. */
    MALFORMED_BATCH
  }
}
