package io.kaiku.durable.core;

import io.kaiku.durable.core.keeper.EarlierStore;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.SignedBatches;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoredBatch;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Takes events as a lone keeper of release 1.2 does with publisher order. It serves no reader. */
final class EarlierKeeper {
  private static final List<String> TOPICS =
      List.of(DurableWorld.TOPIC, DeadLetterRecord.topicFor(DurableWorld.TOPIC));

  private final SimKeeper keeper;
  private final Manifest manifest;

  EarlierKeeper(SimKeeper keeper) {
    this.keeper = keeper;
    this.manifest = manifestOf(1, List.of(keeper), List.of());
    TOPICS.forEach(topic -> EarlierStore.putManifest(keeper.store, topic, manifest));
  }

  /** Returns a world whose only keeper is of release 1.2. */
  static DurableWorld start(DurableWorld world) {
    var keeper = new SimKeeper(world, "eu");
    world.keepers.add(keeper);
    keeper.manifest = manifestOf(1, world.keepers, List.of());
    keeper.isEarlier = true;
    keeper.start();
    return world;
  }

  /**
   * Stops that keeper, and leaves the stores that some keepers would have before their upgrade.
   * Each batch is at the first keeper and at one other.
   */
  static void stop(DurableWorld world, int count, List<SimKeeper> retired) {
    SimKeeper first = world.keeper(0);
    first.isEarlier = false;
    List<StoredBatch> batches = new ArrayList<>();
    first.changeStore(
        store -> TOPICS.forEach(topic -> batches.addAll(Batches.readAll(store.topic(topic)))));
    for (int i = 1; i < count; i++) {
      var added = new SimKeeper(world, DurableWorld.DATA_CENTRES.get(i % 3));
      world.keepers.add(added);
      added.isEarlier = true;
      added.start();
      added.isEarlier = false;
    }
    Manifest manifest = manifestOf(count == 1 ? 1 : 2, world.keepers, retired);
    for (SimKeeper keeper : world.keepers) {
      int index = world.keepers.indexOf(keeper);
      keeper.manifest = manifest;
      keeper.changeStore(
          store -> {
            for (int i = index - 1; index > 0 && i < batches.size(); i += count - 1) {
              store.topic(batches.get(i).stream().topic()).append(batches.get(i));
            }
            TOPICS.forEach(topic -> EarlierStore.putManifest(store, topic, manifest));
          });
    }
  }

  private static Manifest manifestOf(long version, List<SimKeeper> all, List<SimKeeper> retired) {
    int copies = Math.min(2, all.size());
    return new Manifest(
        version,
        DurableWorld.placesOf(all),
        retired.stream().map(keeper -> keeper.id).toList(),
        copies,
        copies,
        DurableWorld.WEEK,
        Manifest.Access.OPEN);
  }

  @Nullable DurableMessage respondTo(Envelope request, long nowMs) {
    EventStore store = keeper.store;
    if (request.message() instanceof Describe probe) {
      long clockMs = keeper.clockMs(nowMs);
      return new Description(
          probe.client(),
          probe.sentMs(),
          manifest,
          clockMs,
          store.id(),
          null,
          null,
          null,
          List.of());
    }
    if (!(request.message() instanceof Append append)) {
      return null;
    }
    var topic = store.topic(request.topic());
    Ranges events = Ranges.EMPTY;
    for (KeptBatch batch :
        SignedBatches.verify(request.topic(), append.batches(), author -> true, signed -> true)) {
      if (!topic.held(batch.stream()).contains(batch.first())) {
        topic.append(batch.toStored());
      }
      events = events.union(Ranges.of(batch.first(), batch.last()));
    }
    topic.sync();
    return new Ack(append.epoch(), manifest.version(), store.id(), events, null);
  }
}
