package io.kaiku.durable.core.order;

import static io.kaiku.durable.core.order.SequencerFixture.ROSTER;
import static io.kaiku.durable.core.order.SequencerFixture.TOPIC;
import static io.kaiku.durable.core.order.SequencerFixture.WINDOW_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.ValueDecoder;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SequencerPropertyTest {

  /** Runs publishers whose batches arrive repeatedly and out of order. */
  private static SequencerFixture run(RandomGenerator random) {
    return run(random, false);
  }

  private static SequencerFixture run(RandomGenerator random, boolean changesRules) {
    var log = new SequencerFixture();
    List<StreamWriter> writers = Stream.generate(() -> log.writer(TOPIC)).limit(4).toList();
    List<LogCommand> sent = new ArrayList<>();
    for (int step = 0; step < 40; step++) {
      String[] ids =
          random
              .ints(random.nextInt(1, 12), 0, 60)
              .mapToObj(id -> id < 10 ? "" : "e" + id)
              .toArray(String[]::new);
      sent.add(new LogCommand.Publish(log.seal(writers.get(random.nextInt(4)), ids), 0));
      log.pass(random.nextInt(14_000));
      if (changesRules && random.nextInt(8) == 0) {
        log.hasLatestRules = !log.hasLatestRules;
        log.clockMs -= random.nextInt(2) * 310_000L;
      }
      log.apply(
          random
              .ints(5, Math.max(0, step - 4), step + 1)
              .mapToObj(sent::get)
              .toArray(LogCommand[]::new));
      if (random.nextInt(10) == 0) {
        log.reign++;
        log.apply(new LogCommand.Checkpoint());
      }
    }
    log.apply(sent.toArray(LogCommand[]::new));
    assertThat(log.records).hasSameSizeAs(sent);
    return log;
  }

  @Test
  void recordsFormOneChainWithEachBatchInOrderAndEachIdOnce() {
    SeedRunner.each(
        40,
        seed -> {
          Map<StreamId, Long> numbers = new HashMap<>();
          Map<Bytes, Long> seenMs = new HashMap<>();
          KeptBatch previous = null;
          for (KeptBatch record : run(new SplittableRandom(seed)).records) {
            assertThat(record.first()).isEqualTo(previous == null ? 1 : previous.last() + 1);
            assertThat(record.header().previous())
                .isEqualTo(previous == null ? Bytes.EMPTY : previous.hash());
            assertThat(numbers.merge(record.signed().stream(), (long) record.count(), Long::sum))
                .isEqualTo(record.signed().last());
            checkIds(record, seenMs);
            previous = record;
          }
        });
  }

  @Test
  void eachDuplicateIsAcknowledgedWithTheOffsetOfItsOriginal() {
    SeedRunner.each(
        10,
        seed -> {
          var random = new SplittableRandom(seed);
          var log = new SequencerFixture();
          Map<String, Long> originals = new HashMap<>();
          for (int batch = 0; batch < 10; batch++) {
            String[] ids = random.ints(20, 0, 100).mapToObj(id -> "e" + id).toArray(String[]::new);
            log = new SequencerFixture(decoded(Sequencer::decode, log.sequencer.encode()));
            Receipt receipt =
                ((Ruling.Stored)
                        log.publish(log.seal(SequencerFixture.writer(TOPIC, batch + 1), ids), 0))
                    .receipt();
            Receipt received = decoded(unused -> Receipt.fromWire(receipt.toWire()), Bytes.EMPTY);
            for (int index = 0; index < ids.length; index++) {
              originals.putIfAbsent(ids[index], receipt.offsetOf(index));
              assertThat(received.readableOffsetOf(index)).isEqualTo(originals.get(ids[index]));
            }
          }
          assertThat(log.sequencer.tablesOf(TOPIC).eventsOf(SequencerFixture.PEER, 0))
              .as("the events that count against the quota")
              .isEqualTo(originals.size());
        });
  }

  private static void checkIds(KeptBatch record, Map<Bytes, Long> seenMs) {
    for (int index = 0; index < record.count(); index++) {
      Bytes id = record.entry(index).payload();
      long sinceMs = record.header().ageMs() - seenMs.getOrDefault(id, -2 * WINDOW_MS);
      if (record.isDuplicate(index)) {
        assertThat(sinceMs).isLessThanOrEqualTo(WINDOW_MS + 1_000);
      } else if (!id.isEmpty()) {
        assertThat(sinceMs).isGreaterThan(WINDOW_MS);
        seenMs.put(id, record.header().ageMs());
      }
    }
  }

  @Test
  void aSnapshotAtAnyEntryLeadsToTheSameRecordsAndTables() {
    SeedRunner.each(
        20,
        seed -> {
          var random = new SplittableRandom(seed);
          SequencerFixture leader = run(random, seed % 2 == 0);
          var sequencer = new Sequencer(ROSTER);
          List<Bytes> records = new ArrayList<>();
          for (LogEntry entry : leader.log) {
            var member =
                new SequencerFixture(
                    random.nextInt(4) == 0
                        ? decoded(Sequencer::decode, sequencer.encode())
                        : sequencer);
            member.apply(decoded(LogEntry::decode, entry.encode()));
            member.records.forEach(record -> records.add(record.encoded()));
            sequencer = member.sequencer;
          }

          assertThat(records).isEqualTo(leader.records.stream().map(KeptBatch::encoded).toList());
          assertThat(sequencer.encode()).isEqualTo(leader.sequencer.encode());
          assertThat(sequencer.ids()).isEqualTo(leader.sequencer.ids());
          assertThat(sequencer.producers()).isEqualTo(leader.sequencer.producers());
        });
  }

  @Test
  void theTablesFollowFromTheRecords() {
    SeedRunner.each(
        20,
        seed -> {
          SequencerFixture original = run(new SplittableRandom(seed));
          Sequencer rebuilt = new SequencerFixture().sequencer;
          original.records.forEach(
              record -> rebuilt.replay(decoded(KeptBatch::decode, record.encoded())));
          rebuilt.tablesOf(TOPIC).expireIds(original.ageMs);

          assertThat(rebuilt.tablesOf(TOPIC).toWire())
              .isEqualTo(original.sequencer.tablesOf(TOPIC).toWire());
        });
  }

  @Test
  void damagedEncodingsAreDecodedOrRejectedAsMalformed() {
    SeedRunner.each(
        5,
        seed -> {
          var random = new SplittableRandom(seed);
          SequencerFixture log = run(random);

          assertThat(rejections(KeptBatch::decode, log.records.getLast().encoded(), random))
              .isPositive();
          assertThat(rejections(LogEntry::decode, log.log.getFirst().encode(), random))
              .isPositive();
          assertThat(rejections(LogEntry::decode, log.log.get(1).encode(), random)).isPositive();
          assertThat(rejections(Sequencer::decode, log.sequencer.encode(), random)).isPositive();
        });
  }

  @Test
  void theIdTableBehavesLikeAMapWhileItGrowsAndShrinks() {
    SeedRunner.each(
        10,
        seed -> {
          var random = new SplittableRandom(seed);
          var table = new IdTable();
          Map<Bytes, Long> model = new HashMap<>();
          for (long ageMs = 0; ageMs < 100_000; ageMs += 1_000) {
            long beforeMs = ageMs - 4_000;
            table.expire(beforeMs);
            model.values().removeIf(addedMs -> addedMs < beforeMs);
            for (int left = random.nextInt(1 << random.nextInt(10)); left > 0; left--) {
              Bytes hash = Batches.noise(random.nextInt(1_000), 16);
              assertThat(table.offsetOf(hash)).isEqualTo(model.getOrDefault(hash, IdTable.ABSENT));
              if (model.putIfAbsent(hash, ageMs) == null) {
                table.add(hash, ageMs, ageMs);
              }
            }
            assertThat(table.size()).isEqualTo(model.size());
          }
        });
  }

  private static int rejections(
      ValueDecoder.Conversion<Bytes, ?> decoder, Bytes valid, RandomGenerator random) {
    int rejected = 0;
    for (int i = 0; i < 300; i++) {
      byte[] bytes = valid.toArray();
      bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      try {
        assertThat(
                decoder.apply(
                    Bytes.wrap(
                        bytes, 0, i % 10 == 0 ? random.nextInt(bytes.length) : bytes.length)))
            .isNotNull();
      } catch (MalformedException e) {
        rejected++;
      }
    }
    return rejected;
  }

  private static <V> V decoded(ValueDecoder.Conversion<Bytes, V> decoder, Bytes encoded) {
    try {
      return decoder.apply(encoded);
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }
}
