package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/** An input to the router from the local peer. */
public sealed interface GossipsubCommand {
  /** Sets the configuration of a topic. It applies to messages that arrive from now on. */
  record Configure(String topic, TopicConfig config) implements GossipsubCommand {}

  /**
   * Releases the configuration of a topic that is not joined. The configuration still applies to
   * the cached and pending messages of the topic until the topic expires or is used again.
   */
  record Release(String topic) implements GossipsubCommand {}

  /** Replaces the policy and the service names by which authors and subscribers are checked. */
  record Authorize(Authorizer authorizer) implements GossipsubCommand {}

  /** Joins topics, and announces them together. Their messages are delivered and forwarded. */
  record Subscribe(List<String> topics) implements GossipsubCommand {}

  /** Leaves topics. */
  record Unsubscribe(List<String> topics) implements GossipsubCommand {}

  /**
   * Leaves all topics because the peer is about to stop. No PRUNE is sent, because its back-off
   * would keep this peer out of the meshes after a restart.
   */
  record UnsubscribeAll() implements GossipsubCommand {}

  /**
   * Queues messages for publishing; their topics need not be joined. The caller must have validated
   * those of other authors. Each has exactly one result: {@link GossipsubEvent.Published}, {@link
   * GossipsubEvent.PublishRejected} or {@link GossipsubEvent.PublishLost}. A message is ignored if
   * a publish with the same token (request id) has no result yet.
   *
   * @param firstToken identifies the first message in its result; the following messages have
   *     consecutive tokens. The messages of a topic are sent in token order.
   */
  record Publish(long firstToken, List<GossipMessage> messages) implements GossipsubCommand {
    public Publish(long token, GossipMessage message) {
      this(token, List.of(message));
    }
  }

  /** Reports what became of a published message in the send queue of one peer. */
  record SendCompleted(PeerId peer, Bytes id, SendOutcome outcome) implements GossipsubCommand {}

  /** The outcome of sending one message to one peer. */
  enum SendOutcome {
    /** The peer has acknowledged the message, or has declined it with IDONTWANT. */
    ACKNOWLEDGED,
    /** The message was written, but no acknowledgement will follow. */
    WRITTEN,
    /** The connection closed before the message was written. */
    DISCONNECTED,
    /** The message was dropped from a full send queue. */
    OVERFLOW,
    /** The message expired in the send queue. */
    EXPIRED
  }

  /**
   * Sets whether more peers are expected to connect, as during bootstrapping. While they are, the
   * result of a publish to a topic without remote subscribers waits for the first subscriber.
   */
  record ExpectPeers(boolean expected) implements GossipsubCommand {}

  /**
   * Requests one {@link GossipsubEvent.Flushed} as soon as no publish waits for room in a send
   * queue, and the event streams are {@linkplain
   * io.kaiku.gossipsub.core.ordering.StreamDelivery#isReadyToClose ready to close}.
   */
  record AwaitFlush() implements GossipsubCommand {}

  /**
   * Continues the unfinished publishes of the crashed router that this one has replaced. A router
   * with inherited state publishes nothing until then, so that its topics and their allow-lists can
   * be configured first.
   */
  record ResumePublishing() implements GossipsubCommand {}

  /** Sends all queued publishes regardless of room, and disables resends: the peer is stopping. */
  record FinishPublishing() implements GossipsubCommand {}

  /**
   * Answers a {@link GossipsubEvent.Validate}.
   *
   * @param ticket the request id of that event; the command is ignored if the message is no longer
   *     pending
   */
  record CompleteValidation(long ticket, ValidationResult result) implements GossipsubCommand {}

  /** Answers an {@link io.kaiku.gossipsub.core.ordering.OrderingEvent.Verify}. */
  record CompleteRepair(long ticket, boolean authentic) implements GossipsubCommand {}

  /**
   * Reports that the validator has rejected an event of an event stream. Its author is penalised if
   * it is a neighbour.
   */
  record RejectEvent(String topic, PeerId author) implements GossipsubCommand {}

  /**
   * Reports that the validator has accepted an event of a batch, which may now be forwarded and
   * announced.
   */
  record AcceptBatch(Batch batch) implements GossipsubCommand {}

  /**
   * Reports that the validator has rejected every event of a batch. The neighbours that have pushed
   * it are penalised. They are not for fewer events, because they cannot remove one from its batch.
   */
  record RejectBatch(Batch batch) implements GossipsubCommand {}

  /** The result of validating a message (gossipsub v1.1, "Extended Validators"). */
  enum ValidationResult {
    /** The message is delivered and forwarded. */
    ACCEPT,
    /** The message is dropped, and the peers that sent it are penalised. */
    REJECT,
    /** The message is dropped without a penalty. */
    IGNORE,
    /** The signature is invalid, so no field can be trusted and the id is not marked as seen. */
    FORGED
  }

  /** Sets the application-specific score of a peer (P5), which applies until it is set to zero. */
  record SetAppScore(PeerId peer, double score) implements GossipsubCommand {}

  /** Sends a partial message to a peer that supports them. */
  record SendPartial(PeerId to, Extension.Partial part) implements GossipsubCommand {}

  /** Sends the local subscriptions to a peer again. */
  record ResendSubscriptions(PeerId peer) implements GossipsubCommand {}
}
