package io.kaiku.durable.core.consume;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Fetches random streams in a random order, and compares the result with the sorted log. */
class BatchMergerPropertyTest {

  private static final class Reading implements StreamReader.Destination {
    final List<Batch> log = new ArrayList<>();
    final List<Batch> delivered = new ArrayList<>();
    final BatchMerger merger = new BatchMerger(this);
    private final Map<StreamId, Long> position = new HashMap<>();

    Reading(RandomGenerator random) {
      var author =
          new MessageAuthor(SimPeer.numbered(0).bytes(), Bytes.EMPTY, any -> Bytes.utf8("s"), 1);
      List<StreamWriter> writers =
          Stream.generate(() -> new StreamWriter("orders", author, random)).limit(6).toList();
      for (int timeMs = 1; timeMs <= 40; timeMs++) {
        StreamWriter writer = writers.get(random.nextInt(writers.size()));
        writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.utf8("event")));
        log.add(writer.seal(SignaturePolicy.STRICT_SIGN, false, timeMs).validBatch());
      }
    }

    Set<StreamId> outstanding(int announced) {
      return log.subList(0, announced).stream()
          .filter(batch -> batch.first() == merger.next(batch.stream()))
          .map(Batch::stream)
          .collect(Collectors.toCollection(LinkedHashSet::new));
    }

    void fetch(StreamId stream) {
      long next = merger.next(stream);
      log.stream()
          .filter(batch -> batch.stream().equals(stream) && batch.first() == next)
          .forEach(batch -> merger.add(KeptBatch.of(batch), 0));
    }

    void release(int announced) {
      merger.release(
          outstanding(announced), batch -> log.subList(0, announced).contains(batch.signed()));
    }

    @Override
    public long next(StreamId stream) {
      return position.getOrDefault(stream, 0L) + 1;
    }

    @Override
    public boolean hasRoom() {
      return true;
    }

    @Override
    public void onBatch(KeptBatch batch) {
      delivered.add(batch.signed());
      position.put(batch.stream(), batch.last());
    }

    @Override
    public void onMissed(StreamId stream, long last, long count) {
      throw new AssertionError("no event is missing");
    }
  }

  @Test
  void fetchingTheLowestWatermarkDeliversTheSortedLogWithinAnyMemoryLimit() {
    SeedRunner.each(
        40,
        seed -> {
          var random = new SplittableRandom(seed);
          var reading = new Reading(random);
          BatchMerger merger = reading.merger;
          int size = reading.log.size();
          int maxBytes = random.nextInt(8_000);
          int announced = 0;
          for (int step = 0; step < 4 * size; step++) {
            announced = Math.min(size, announced + random.nextInt(4));
            reading.fetch(reading.log.get(random.nextInt(size)).stream());
            reading.outstanding(announced).stream()
                .min(Comparator.comparingLong(merger::watermarkMs))
                .ifPresent(reading::fetch);
            reading.release(announced);
            merger.trim(maxBytes, stream -> {});
            assertThat(merger.bytes()).isBetween(0L, (long) maxBytes);
          }
          assertThat(reading.delivered).isEqualTo(reading.log);
        });
  }

  @Test
  void aFlushEndsTheWaitOnlyBeyondItsLimits() {
    var reading = new Reading(new SplittableRandom(1));
    StreamId stream = reading.log.getFirst().stream();
    reading.fetch(stream);
    reading.fetch(stream);
    reading.release(reading.log.size());
    long bytes = reading.merger.bytes();

    reading.merger.flush(bytes, 0);
    assertThat(reading.delivered).isEmpty();
    reading.merger.flush(bytes - 1, 0);
    assertThat(reading.delivered).hasSize(1);
    reading.merger.flush(bytes, 1);
    assertThat(reading.delivered).hasSize(2);
  }
}
