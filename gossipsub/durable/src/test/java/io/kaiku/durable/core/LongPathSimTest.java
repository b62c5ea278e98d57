package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Measures how much one round trip of 80 ms carries. */
class LongPathSimTest {
  private static final int ROUND_TRIP_MS = 80;
  private static final int EVENTS_PER_MIB = 16;

  private static DurableWorld world(int keepers) {
    var world = new DurableWorld(1);
    world.limits = CatalogueConfig.Limits.DEFAULT;
    world.startOrdered(keepers, DurableWorld.SPEC);
    world.net.latency((from, to, random) -> ROUND_TRIP_MS / 2);
    return world;
  }

  @Test
  void aPublisherAndAReaderFillThePathAndReturnTheirMemory() {
    DurableWorld world = world(1);
    SimPublisher publisher = world.addPublisher();
    publisher.paddingBytes = (1 << 20) / EVENTS_PER_MIB;
    world.run(1_000);

    publisher.publish(28 * EVENTS_PER_MIB);
    long mostPerRoundTrip = 0;
    for (int round = 0; round < 8; round++) {
      long before = publisher.stored;
      world.run(ROUND_TRIP_MS);
      mostPerRoundTrip = Math.max(mostPerRoundTrip, publisher.stored - before);
    }
    assertThat(mostPerRoundTrip).isGreaterThan(11L * EVENTS_PER_MIB);
    world.run(1_000);
    assertThat(publisher.open).isEmpty();

    List<Integer> pagesMiB = new ArrayList<>();
    world.keeper(0).tamper =
        message -> {
          if (message instanceof Page page) {
            pagesMiB.add(page.batches().stream().mapToInt(Bytes::size).sum() >> 20);
          }
          return message;
        };
    assertThat(world.checker.verdictOf(world.replay(SubscriptionChange.BEGINNING)).isExactlyOnce())
        .isTrue();
    assertThat(Collections.max(pagesMiB)).isGreaterThanOrEqualTo(11);
    assertThat(pagesMiB.stream().mapToInt(size -> size).sum())
        .as("nothing is sent twice")
        .isLessThanOrEqualTo(28);
    assertThat(world.processes).allMatch(process -> process.borrowedBytes == 0);
  }

  @Test
  @Tag("long")
  void pagesOfSmallEventsGrowForAReplicaButNotForAReaderWithoutMemory() {
    DurableWorld world = world(3);
    world.keeper(2).kill();
    SimPublisher publisher = world.addPublisher();
    for (int event = 0; event < 56_000; event++) {
      publisher.publish("", "");
    }
    world.runUntil("all is stored", publisher.open::isEmpty);
    List<Integer> pageBytes = new ArrayList<>();
    for (SimKeeper keeper : world.keepers) {
      keeper.tamper =
          message -> {
            if (message instanceof Page page) {
              pageBytes.add(page.batches().stream().mapToInt(Bytes::size).sum());
            }
            return message;
          };
    }

    world.keeper(2).start();
    world.run(4_000);
    assertThat(world.keeper(2).status().report().getBehind()).isZero();
    int replicaBytes = Collections.max(pageBytes);

    pageBytes.clear();
    world.maxBorrowedBytes = 0;
    assertThat(world.replay(SubscriptionChange.BEGINNING)).hasSize(56_000);
    assertThat(replicaBytes).isGreaterThan(Collections.max(pageBytes) * 3 / 2);
  }
}
