package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.SPEC;
import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.DurableMessage.Managed;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

/** One client or topic must not hold up the others of a keeper. */
class OrderedIsolationSimTest {
  private static final PeerId STRANGER = SimPeer.numbered(99);

  @Test
  void eachBatchNeedsItsOwnSignature() {
    var world = DurableWorld.ordered(1, 1);
    var signatures = new AtomicInteger();
    append(
        world,
        2,
        signed ->
            signatures.getAndIncrement() == 0
                ? Bytes.utf8("wrong")
                : DurableWorld.sign(STRANGER.bytes(), signed));

    assertThat(world.keeper(0).events)
        .contains(new KeeperEvent.Rejected(STRANGER, Refusal.INVALID));
    assertThat(world.keeper(0).status().report().getHeld()).isZero();
  }

  @Test
  void theLimitOnProducersSparesRunningPublishersAndOtherTopics() {
    var world = new DurableWorld(1);
    world.limits = new CatalogueConfig.Limits(1 << 20, 600_000, 16, 100, 4);
    world.startOrdered(1, SPEC).operator().declare("other", SPEC);
    SimPublisher running = world.addPublisher();
    running.store(1);
    append(world, 10, signed -> DurableWorld.sign(STRANGER.bytes(), signed));
    append(world, 1, signed -> DurableWorld.sign(STRANGER.bytes(), signed));

    assertThat(world.keeper(0).events)
        .contains(new KeeperEvent.Rejected(STRANGER, Refusal.PRODUCER_LIMIT));
    running.store(1);
    world.addPublisher(it -> it.topic = "other").store(1);
  }

  @Test
  void aBurstOfRequestsLeavesRoomForOtherClients() {
    var world = DurableWorld.ordered(1, 1);
    SimKeeper keeper = world.keeper(0);
    Map<Long, Integer> replies = new HashMap<>();
    keeper.tamper =
        message -> {
          if (message instanceof Managed reply) {
            replies.merge(reply.client(), 1, Integer::sum);
          }
          return message;
        };
    for (int i = 0; i < 4_096; i++) {
      keeper.receive(STRANGER, new Manage(1, i, CatalogueRequest.list("")));
      keeper.receive(STRANGER, new Manage(2, i, CatalogueRequest.find(TOPIC)));
    }
    keeper.receive(world.operator().id, new Manage(3, 1, CatalogueRequest.find(TOPIC)));
    world.run(100);

    assertThat(replies).isEqualTo(Map.of(1L, 16, 2L, 512 - 16, 3L, 1));
  }

  @Test
  void aCheckpointSyncsNoIdleTopic() {
    var world = new DurableWorld(1);
    world.limits = CatalogueConfig.Limits.DEFAULT;
    world.startOrdered(1, SPEC);
    for (int i = 0; i < 20; i++) {
      world.operator().declare("topic-" + i, SPEC);
    }
    long syncs = world.run(590_000).keeper(0).disk.syncs();

    assertThat(world.run(20_000).keeper(0).disk.syncs() - syncs).isBetween(1L, 10L);
  }

  @Test
  void theQueuedBatchesOfADeletedTopicDoNotFillTheLog() {
    var world = DurableWorld.ordered(1, 3);
    SimKeeper leader = world.awaitLeader();
    long version = world.operator().find(TOPIC).version();
    long before = leader.logFiles.lastIndex();
    // Each batch needs an entry of its own.
    for (int stream = 0; stream < 100; stream++) {
      append(leader, 1, 250 << 10, signed -> DurableWorld.sign(STRANGER.bytes(), signed));
    }

    leader.receive(world.operator().id, new Manage(1, 1, CatalogueRequest.delete(TOPIC, version)));
    world.run(3_000);

    assertThat(leader.logFiles.lastIndex() - before).isBetween(2L, 50L);
  }

  private static void append(DurableWorld world, int count, UnaryOperator<Bytes> signer) {
    append(world.keeper(0), count, 0, signer);
    world.run(100);
  }

  /** Sends the first batches of a new stream in one request. */
  private static void append(
      SimKeeper keeper, int count, int eventBytes, UnaryOperator<Bytes> signer) {
    var writer =
        new StreamWriter(
            TOPIC,
            new MessageAuthor(STRANGER.bytes(), Bytes.EMPTY, signer::apply, 1),
            keeper.world.random);
    List<Batch> batches = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.wrap(new byte[eventBytes])));
      batches.add(
          writer.seal(SignaturePolicy.STRICT_SIGN, false, DurableWorld.EPOCH_MS).validBatch());
    }
    keeper.receive(
        STRANGER,
        new Append(
            batches.getFirst().stream().epoch(),
            0,
            batches.stream().map(batch -> batch.message().encoded()).toList()));
  }

  @Test
  void anImportLeavesEventIdsForTheOtherTopics() {
    var shared = new DurableWorld(1);
    shared.limits = new CatalogueConfig.Limits(64 << 10, 5_000, 16, 80, 10_000);
    shared.startOrdered(1, DurableWorld.SPEC).operator().declare("import", DurableWorld.SPEC);
    SimPublisher importer = shared.addPublisher(publisher -> publisher.topic = "import");
    SimPublisher other = shared.addPublisher();
    for (SimPublisher publisher : List.of(importer, other)) {
      assertThat(shared.keeper(0).status().refusal()).isNull();
      for (int i = 0; i < 100; i++) {
        shared.run(100);
        publisher.publishWithIdOf(null);
      }
    }

    assertThat(importer.stored).isEqualTo(80);
    assertThat(other.stored).isEqualTo(10);
    assertThat(shared.keeper(0).groupStatus().usage())
        .contains(new Limit.Usage(Limit.EVENT_IDS, 90, 80, "import"));
  }
}
