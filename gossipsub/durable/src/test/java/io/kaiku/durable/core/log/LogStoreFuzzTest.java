package io.kaiku.durable.core.log;

import static io.kaiku.durable.core.log.Disks.SMALL;
import static io.kaiku.durable.core.store.Batches.appendEvents;
import static io.kaiku.durable.core.store.Batches.event;
import static io.kaiku.durable.core.store.Batches.noise;
import static io.kaiku.durable.core.store.Batches.scrubAll;
import static io.kaiku.durable.core.store.Batches.stream;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Opens stores with mutated files. Half of the mutations get valid checksums, to reach the parsers.
 */
class LogStoreFuzzTest {
  private static final String TOPIC = "t";
  private static final List<StreamId> STREAMS = List.of(stream(TOPIC, 1), stream(TOPIC, 2));

  @Test
  void aStoreWithAMalformedFileStaysUsable() {
    fuzz(500);
  }

  @Test
  @Tag("long")
  void aStoreWithAMalformedFileStaysUsableWithManySeeds() {
    fuzz(8_000);
  }

  private static void fuzz(int seeds) {
    var original = new SimDisk(new SplittableRandom(0));
    TopicStore filled = LogStore.open(original, new SplittableRandom(0), SMALL).topic(TOPIC);
    STREAMS.forEach(stream -> appendEvents(filled, stream, 1, 15));
    for (int i = 0; i < 4; i++) {
      filled.put(noise(i, 4), noise(i, 20));
    }
    SeedRunner.each(seeds, seed -> check(original.copy(), new SplittableRandom(seed)));
  }

  private static void check(SimDisk disk, SplittableRandom random) throws IOException {
    String file = disk.files().get(random.nextInt(disk.files().size()));
    boolean validChecksums = random.nextBoolean() && file.matches(".*\\.(segment|index|state)");
    Bytes content =
        validChecksums
            ? mutateRecords(disk, file, random)
            : mutate(Disks.content(disk, file), random);
    disk.truncate(file, 0);
    disk.write(file, 0, content);

    TopicStore topic = LogStore.open(disk, random, SMALL).topic(TOPIC);
    for (StreamId stream : topic.streams()) {
      for (long number = 1; number <= 15; number++) {
        StoredBatch batch = topic.read(stream, number);
        assertThat(batch != null).isEqualTo(topic.held(stream).contains(number));
        if (!validChecksums && batch != null) {
          assertThat(batch).isEqualTo(event(stream, number));
        }
      }
    }
    scrubAll(topic, 1_000);
    if (!file.endsWith(".segment") && !validChecksums) {
      assertThat(STREAMS).allMatch(stream -> topic.held(stream).equals(Ranges.of(1, 15)));
    }
    StoredBatch added = event(stream(TOPIC, 3), 1);
    topic.dropBefore(Long.MAX_VALUE);
    topic.append(added);
    assertThat(topic.streams()).containsExactly(added.stream());
    assertThat(topic.read(added.stream(), 1)).isEqualTo(added);
  }

  private static Bytes mutateRecords(SimDisk disk, String path, SplittableRandom random)
      throws IOException {
    int suffix = path.lastIndexOf('.');
    var file = new RecordFile(disk, path, HexFormat.fromHexDigitsToLong(path, suffix - 16, suffix));
    List<RecordFile.Entry> entries = new ArrayList<>();
    file.scan(entries::add, metadata -> {});
    int victim = random.nextInt(entries.size());
    Bytes content = Bytes.EMPTY;
    for (int i = 0; i < entries.size(); i++) {
      Bytes metadata = entries.get(i).metadata();
      Bytes body = entries.get(i).body();
      if (i == victim && (metadata.isEmpty() || random.nextInt(4) == 0)) {
        body = mutate(body, random);
      } else if (i == victim) {
        metadata = mutate(metadata, random);
      }
      content = content.concat(file.encode(content.size(), metadata, body));
    }
    return content;
  }

  /** Replaces a range with other bytes, or cuts off the end. */
  private static Bytes mutate(Bytes input, SplittableRandom random) {
    int from = random.nextInt(input.size() + 1);
    int to = Math.min(input.size(), from + random.nextInt(1, 9));
    Bytes head = input.slice(0, from);
    return switch (random.nextInt(6)) {
      case 0 -> head;
      case 1 -> head.concat(noise(random.nextLong(), random.nextInt(40)), input.slice(to));
      case 2 -> head.concat(Bytes.wrap(new byte[to - from]), input.slice(to));
      case 3 ->
          head.concat(Bytes.fromHex("7f" + "ff".repeat(7)).slice(0, to - from), input.slice(to));
      default -> head.concat(noise(random.nextLong(), to - from), input.slice(to));
    };
  }
}
