package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.ReplicaChanges;
import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * How a {@link Keeper} takes batches, and agrees on them with the other keepers. Reads,
 * subscriptions, repair and deletion are the same for both orders.
 */
sealed interface Order permits PublisherOrder, TopicOrder {
  /** Returns why this order cannot serve a request that its sender may make, or null. */
  @Nullable Refusal refusalOf(PeerId from, DurableMessage request);

  /** Handles a permitted message that the keeper itself does not. */
  void onMessage(PeerId from, DurableMessage message);

  /** Returns why it takes no batch at all, or null. */
  @Nullable Refusal refusal();

  /** Returns why a publisher cannot start another stream, or null. */
  @Nullable Refusal refusalOfNewStream(PeerId author);

  @Nullable Leadership leader();

  /** Returns the latest time of day that a new event can get. */
  long clockMs();

  /** Returns the offset of the topic's last event, or 0. */
  long lastOffset();

  /** Returns the state of the other sites, if it leads a replicated topic. */
  default List<Wire.SiteReport> sites() {
    return List.of();
  }

  /** Returns the events that the other sites of a replicated topic have yet to import. */
  default List<Hold> holdsOfSites() {
    return List.of();
  }

  /** Returns the publishers whose events count against a quota. */
  Set<PeerId> authors();

  /** Returns how many events of a publisher count against its quota. */
  long eventsOf(PeerId author);

  boolean mayHoldEventsOf(PeerId author);

  /** Returns the usage of the limits that only this order has. */
  List<Limit.Usage> usage();

  /** Returns the version in the settings if a stored manifest applies instead, and otherwise 0. */
  long ignoredVersion();

  /**
   * Returns the highest number that can belong to a stream now. Stored batches beyond it do not
   * count.
   */
  long limitOf(StreamIndex.KeptStream stream);

  /**
   * Returns how far a stream is stable, given that another keeper reports it as stable up to {@code
   * reported}.
   */
  long stableOf(StreamIndex.KeptStream stream, long reported);

  /** Returns whether to poll another keeper, which is known to have news or not. */
  boolean needsPoll(PeerId other, BooleanSupplier hasNews);

  /** Returns whether a peer is to hold all events, even if it is not yet in the manifest. */
  boolean copiesTopic(PeerId peer);

  /** Returns false if another keeper is known to be absent. */
  boolean mayRespond(PeerId other);

  /** Returns the time after which a poll must have been sent for its response to be still valid. */
  long validSinceMs();

  /** Returns the manifest to send to a keeper that has a version. */
  @Nullable Manifest manifestForKeeper(long version);

  /** Handles the response of a keeper of the topic to a poll. */
  void onReplica(PeerId other, ReplicaChanges changes);

  /** Handles the manifest of a keeper that may have a different topic under this name. */
  void onOtherTopic(PeerId other, @Nullable Manifest manifest);

  /** Stores a record that another keeper has sent, and returns whether it could. */
  boolean restore(KeptBatch record);

  /** Retries the writes that wait for space, and returns whether all are done. */
  boolean writeWaiting();

  /**
   * Moves the horizon as far as the keepers agree, and returns the time before which batches are
   * deleted.
   */
  long agreeOnHorizon(Expiry expiry);

  /** Returns whether the keeper's sync includes the batches, and not only its state. */
  boolean syncsBatches();

  void onSynced();
}
