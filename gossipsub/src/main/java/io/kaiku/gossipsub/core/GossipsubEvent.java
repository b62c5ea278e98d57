package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/** What the router tells its local user. */
public sealed interface GossipsubEvent {
  /**
   * A message waits for its verdict, which comes back as {@link
   * GossipsubCommand.CompleteValidation}; until then it is neither delivered nor forwarded.
   * Verdicts may come in any order; one that takes more than 30 s comes too late. Where the
   * application validates, acceptances take effect in arrival order.
   *
   * @param from the peer that sent it first, not its author
   * @param verifySignature whether signature and author are still to be checked, which is done by
   *     {@link io.kaiku.gossipsub.core.rpc.MessageVerifier}
   * @param runValidator whether the application is to judge it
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
   * A message of a joined topic, or one of our own, once.
   *
   * @param from the peer that sent it first, not its author; ourselves for our own
   */
  record Delivered(Bytes id, GossipMessage message, PeerId from) implements GossipsubEvent {}

  /**
   * Received messages were dropped without a validation result: the validation queue was full, the
   * validator timed out, or the router has retired. They are not authenticated, and a copy from
   * another peer may still be delivered later.
   */
  record Missed(String topic, int count) implements GossipsubEvent {}

  /**
   * A message was published.
   *
   * @param peers to whom it was handed; none: nobody was there, and who subscribes to the topic
   *     within 10 s is still given it
   */
  record Published(long token, Bytes id, String topic, List<PeerId> peers)
      implements GossipsubEvent {}

  /** A local message that no peer subscribed to in time was dropped from the pending queue. */
  record Unclaimed(String topic) implements GossipsubEvent {}

  /** A message cannot be published; {@code remedy} says why and what to do. */
  record PublishRejected(long token, String topic, String reason) implements GossipsubEvent {}

  /**
   * The peers of a topic that we joined or published to have changed.
   *
   * @param peers connected peers that subscribe to it
   * @param meshPeers those of them in our mesh
   */
  record TopicChanged(String topic, int peers, int meshPeers) implements GossipsubEvent {}

  /**
   * A peer that pruned us names others; their signed records are still to be verified. Bounded.
   *
   * @param from who names them
   */
  record PeersExchanged(PeerId from, String topic, List<Rpc.PeerInfo> peers)
      implements GossipsubEvent {}

  /** A peer has a message: what is queued of it for that peer need not be written. */
  record IDontWantReceived(PeerId from, Bytes id) implements GossipsubEvent {}

  /** A message of ours has entered a data centre through others. */
  record Reached(String topic, Bytes id, String dataCentre) implements GossipsubEvent {}

  /** A partial message, of a topic that takes such. */
  record PartialReceived(PeerId from, Extension.Partial part) implements GossipsubEvent {}

  /** Something of a peer was not taken; {@code topic} is empty unless it is one of ours. */
  record Dropped(PeerId from, DropReason reason, int count, String topic)
      implements GossipsubEvent {}

  /** Why something of a peer was not taken. */
  enum DropReason {
    /** A message that we had. */
    DUPLICATE,
    /** A message of a topic that we have not joined. */
    NOT_JOINED,
    /** A message that says it is ours. */
    OUR_OWN,
    /** A message whose fields the signature policy of its topic does not allow. */
    POLICY,
    /** A message whose author may not publish to its topic. */
    NO_PUBLISHER,
    /** A message with more payload than its topic carries. */
    TOO_LARGE,
    /** A message that its author has numbered below what we took long ago. */
    REPLAYED,
    /** A message that was left out by lot, while too many wait for a verdict. */
    THROTTLED,
    /** More IDONTWANT than a peer may send between two heartbeats, in ids. */
    IDONTWANT_FLOOD,
    /** A message without an id. */
    NO_ID,
    /** A message for which there was no place to wait for its verdict. */
    QUEUE_FULL,
    /** A message whose verdict took too long. */
    VERDICT_LATE,
    /** A message whose signature does not hold. */
    FORGED,
    /** A message that was judged invalid. */
    REJECTED,
    /** A message that was judged to be ignored. */
    IGNORED,
    /** A topic name that is empty or too long. */
    TOPIC_NAME,
    /** A subscription to a topic that we do not use, beyond what is remembered of a peer. */
    TOPIC_LIMIT,
    /** More GRAFTs and changes of our topics than a peer may send between two heartbeats. */
    CHURN,
    /** A GRAFT during back-off. */
    EARLY_GRAFT,
    /** More IHAVE than a peer may send between two heartbeats, in ids. */
    IHAVE_FLOOD,
    /** More IWANT than a peer may send between two heartbeats, in ids. */
    IWANT_FLOOD,
    /** A message that was announced to us, asked for, and not sent in time. */
    BROKEN_PROMISE,
    /** An RPC of a peer whose score is below the graylist threshold. */
    GRAYLISTED,
    /** An RPC of a peer that is not connected any more. */
    UNKNOWN_PEER
  }
}
