package io.kaiku.durable.core.log;

import static io.kaiku.durable.core.store.Batches.appendEvents;
import static io.kaiku.durable.core.store.Batches.noise;
import static io.kaiku.durable.core.store.Batches.readAll;
import static io.kaiku.durable.core.store.Batches.stream;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SimDisk;
import java.io.IOException;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks what each further topic costs a log store. */
class ManyTopicsTest {
  private static final Bytes KEY = Bytes.utf8("key");
  private static final List<String> NAMES = IntStream.range(0, 50).mapToObj(i -> "t" + i).toList();

  private final SplittableRandom random = new SplittableRandom(1);
  private final SimDisk disk = new SimDisk(random);

  @Test
  void anUnchangedTopicCostsTwoSyncsToOpenAndNothingAfterwards() {
    try (LogStore store = LogStore.open(disk, random, Disks.SMALL)) {
      for (String name : NAMES) {
        store.topic(name).put(KEY, KEY);
        appendEvents(store.topic(name), stream(name, 1), 1, 1);
      }
    }
    LogStore store = LogStore.open(disk, random, Disks.SMALL);
    long syncs = disk.syncs();
    List<TopicStore> topics = NAMES.stream().map(store::topic).toList();
    assertThat(disk.syncs() - syncs).isEqualTo(2L * NAMES.size());

    long operations = disk.operations();
    long read = disk.bytesRead();
    for (TopicStore topic : topics) {
      assertThat(topic.expiring(5)).isEmpty();
      topic.dropBefore(5);
      topic.flush();
      topic.syncState();
    }
    store.sync(NAMES);
    store.close();
    assertThat(disk.operations()).isEqualTo(operations);
    assertThat(disk.bytesRead()).isEqualTo(read);
  }

  @Test
  void theLargestActiveIndexIsSealedWhenAllTogetherExceedTheirHeap() {
    LogStore store = LogStore.open(disk, random, new LogStore.Options(80_000, 0, 40_000));
    appendEvents(store.topic("large"), stream("large", 1), 1, 300);
    assertThat(Disks.files(disk, ".index")).isEmpty();

    NAMES.forEach(name -> store.topic(name).append(Batches.event(stream(name, 1), 1)));

    assertThat(Disks.files(disk, ".index")).singleElement().asString().startsWith("large-");
    assertThat(readAll(store.topic("large"))).hasSize(300);
  }

  @Test
  @Tag("long")
  void theStateLogsShareTheirSlack() throws IOException {
    Bytes value = noise(1, 4_000);
    for (int start = 0; start < 10; start++) {
      try (LogStore store = LogStore.open(disk, random, LogStore.Options.DEFAULT)) {
        for (int put = 0; put < 4_000; put++) {
          store.topic("t" + put % 200).put(KEY, value);
        }
      }
      assertThat(disk.used() - disk.size("reserve")).isLessThan(48 << 20);
    }
  }
}
