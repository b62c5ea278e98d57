package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** What event streams need from the gossipsub router, during one of its steps. */
public interface RouterView {

  /** Returns the time of the current step. */
  long nowMs();

  RandomGenerator random();

  /** Returns the connected subscribers of a topic that support streams and are in good standing. */
  List<PeerId> subscribers(String topic);

  /** Returns a connected subscriber of a topic that does not support streams, or null. */
  @Nullable PeerId plainSubscriber(String topic);

  /** Returns whether a connected peer supports {@link StreamControl.Digests}. */
  boolean readsDigests(PeerId peer);

  boolean isInMesh(String topic, PeerId peer);

  /** Returns whether a peer is connected, supports streams, and may know that a topic is joined. */
  boolean isMember(String topic, PeerId peer);

  /** Returns whether a peer is on the topic's subscriber list, if there is one. */
  boolean maySubscribe(String topic, PeerId peer);

  /** Returns whether a connected peer is in another data centre. */
  boolean isRemote(PeerId peer);

  /** Returns whether a peer has stalled or is losing messages. */
  boolean isSlow(PeerId peer);

  /** Returns whether messages to a peer pass a relay that limits the bytes of a circuit. */
  boolean isLimited(PeerId peer);

  /** Returns the round-trip time to a peer in milliseconds, or 0 if it is not known. */
  long roundTripMs(PeerId peer);

  /** Returns the bytes of repairs in the send queue of a peer. */
  long queuedRepairBytes(PeerId peer);

  /** Returns whether a topic has a validator. */
  boolean isValidated(String topic);

  /** Returns the size limit for an event of a topic. */
  int maxEventBytes(String topic);

  /** Returns the most bytes of batches of a topic that this peer can receive in one RPC. */
  int maxRepairBytes(String topic);

  /** Returns whether the rules of its topic allow a batch message. It does not verify it. */
  boolean allows(GossipMessage batch);

  /** Returns whether a message is at or below a high-water mark that an earlier process stored. */
  boolean isFromBeforeRestart(GossipMessage message);

  void send(PeerId to, StreamControl message);

  void dial(PeerId peer);

  void emit(OrderingEvent event);

  /** Delivers a plain message to the local subscribers. */
  void deliverPlain(Bytes id, GossipMessage message, PeerId from);

  /** Requests a call of {@link StreamDelivery#tick} after {@link StreamDelivery#TICK_MS}. */
  void scheduleTick();

  /** Requests a call of {@link StreamDelivery#sendRepairs} within a few milliseconds. */
  void scheduleRepairs();
}
