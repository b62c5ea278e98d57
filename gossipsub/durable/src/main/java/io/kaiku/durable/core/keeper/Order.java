package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * How a {@link Keeper} agrees on its batches with the other keepers. The defaults are those of a
 * topic that takes no events.
 */
sealed interface Order permits SealedOrder, TopicOrder {
  /** Returns why this order cannot serve a request that its sender may make, or null. */
  @Nullable Refusal refusalOf(PeerId from, DurableMessage request);

  /** Returns why it takes no batch at all, or null. */
  @Nullable Refusal refusal();

  default @Nullable Leadership leader() {
    return null;
  }

  /** Returns the latest time of day that a new event can get. */
  long clockMs();

  /** Returns the offset of the topic's last event, or 0. */
  default long lastOffset() {
    return 0;
  }

  /** Returns a row of a table, or a refusal. */
  default DurableMessage respondTo(DurableMessage.GetRow request) {
    return new DurableMessage.Refused(request.client(), request.request(), Refusal.NO_TABLE);
  }

  /** Marks the purged events as gone. */
  default void applyPurge() {}

  default Trimming trimming() {
    return Trimming.NONE;
  }

  /**
   * Returns whether the topic's settings are known to be current, so that it may delete by them.
   */
  default boolean knowsSettings() {
    return false;
  }

  /** Returns the state of the other sites, if it leads a replicated topic. */
  default List<Wire.SiteReport> sites() {
    return List.of();
  }

  /** Returns the events that the other sites of a replicated topic have yet to import. */
  default List<Hold> holdsOfSites() {
    return List.of();
  }

  /** Returns the publishers whose events count against a quota. */
  default Set<PeerId> authors() {
    return Collections.emptySet();
  }

  /** Returns how many events of a publisher count against its quota. */
  default long eventsOf(PeerId author) {
    return 0;
  }

  /** Returns the usage of the limits that the topic shares with others. */
  default List<Limit.Usage> usage() {
    return List.of();
  }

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

  /** Stores a record that another keeper has sent, and returns whether it could. */
  default boolean restore(KeptBatch record) {
    return false;
  }

  /** Retries the writes that wait for space, and returns whether all are done. */
  default boolean writeWaiting() {
    return true;
  }

  /**
   * Moves the horizon as far as the keepers agree, and returns the time before which batches are
   * deleted.
   */
  long agreeOnHorizon(Expiry expiry);

  /** Returns whether the keeper's sync includes the batches, and not only its state. */
  boolean syncsBatches();
}
