package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Probes.print;

import io.kaiku.durable.actor.CatalogueClient;
import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionStage;

/**
 * The operations on keepers for which there is no API. A release runs this class only while its
 * samples are recorded, so it can follow changes of the internal types.
 */
record KeeperOperations(EventBus bus) {
  private static final String BALLAST = "ballast";
  private static final int BALLAST_BYTES = 64 << 10;

  /** Founds a group of the keepers in the settings, which is led from a data centre. */
  void found(String dataCentre) {
    var plan = new GroupPlan(catalogue().listedKeepers(), dataCentre);
    await(catalogue().found(keeperIn(dataCentre), plan, KeeperOperations::report));
  }

  /** Moves the leader to a data centre, and waits until all members have caught up. */
  void prefer(String dataCentre) {
    await(
        catalogue()
            .changePlan(
                keeperIn(dataCentre),
                plan -> new GroupPlan(plan.keepers(), dataCentre),
                KeeperOperations::report));
  }

  void convert(String topic) {
    await(catalogue().convert(topic, /* isForced= */ false, KeeperOperations::report));
  }

  /**
   * Fills the log of the leader in a data centre until a checkpoint is almost due. No setting
   * shortens the interval between checkpoints.
   */
  void approachCheckpoint(String dataCentre) {
    await(bus.catalogue().declare(TopicDefinition.of(BALLAST)));
    DurableTopic<Bytes> ballast = ballast();
    var random = new SplittableRandom(1);
    long target = CatalogueConfig.Limits.DEFAULT.checkpointBytes() - 2 * BALLAST_BYTES;
    for (long missing; (missing = target - logBytes(dataCentre)) > 0; ) {
      List<CompletionStage<Stored>> results = new ArrayList<>();
      for (int i = 0; i < Math.clamp(missing / BALLAST_BYTES / 2, 1, 32); i++) {
        byte[] noise = new byte[BALLAST_BYTES];
        random.nextBytes(noise);
        results.add(ballast.publish(Bytes.wrap(noise)));
      }
      results.forEach(Probes::await);
    }
  }

  /** Adds small entries until a majority has confirmed the checkpoint, and deletes the ballast. */
  void completeCheckpoint(String dataCentre) throws Exception {
    long due = CatalogueConfig.Limits.DEFAULT.checkpointBytes();
    for (long bytes; (bytes = logBytes(dataCentre)) > due / 2 && bytes < due; ) {
      await(ballast().publish(Bytes.EMPTY));
    }
    awaitUntil(() -> logBytes(dataCentre) < due / 2);
    await(bus.catalogue().delete(BALLAST));
  }

  private DurableTopic<Bytes> ballast() {
    return bus.topic(BALLAST, Codec.bytes()).durable();
  }

  private long logBytes(String dataCentre) {
    return await(catalogue().status(keeperIn(dataCentre))).usage().stream()
        .filter(usage -> usage.limit() == Limit.LOG)
        .findFirst()
        .orElseThrow()
        .used();
  }

  private PeerId keeperIn(String dataCentre) {
    return catalogue().listedKeepers().entrySet().stream()
        .filter(keeper -> keeper.getValue().equals(dataCentre))
        .findFirst()
        .orElseThrow()
        .getKey();
  }

  private CatalogueClient catalogue() {
    return bus.peer().runtime().durableModule().catalogue();
  }

  private static void report(String progress) {
    print("progress", progress);
  }

  /** Returns the value that it has written to a new table, or why that has failed. */
  String tryTable() {
    try {
      var unused = ApiStages.join(bus.catalogue().declare(TopicDefinition.table("prices")));
      var prices = bus.table("prices", Codec.utf8());
      var unusedVersion = ApiStages.join(prices.put("tea", "written"));
      return ApiStages.join(prices.get("tea")).orElseThrow().value();
    } catch (DurableException e) {
      return Causes.describe(e);
    }
  }
}
