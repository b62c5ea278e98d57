package io.kaiku.durable.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.simkit.SeedRunner;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The directory of a batch of copies comes from other keepers, and may have any content. */
class RowCopiesFuzzTest {
  private static final Identity LEADER = Identity.ed25519(Bytes.wrap(new byte[32]));

  @Test
  void rowsAreDecodedAsTheyWereAndAnyDamageIsMalformedAtWorst() {
    var refused = new AtomicInteger();
    SeedRunner.each(
        30,
        seed -> {
          var random = new SplittableRandom(seed);
          List<TableRow> rows =
              Stream.generate(() -> rowOf(random)).limit(random.nextInt(20)).toList();
          var copies =
              new RowCopies(
                  rows,
                  BitSet.valueOf(new long[] {random.nextLong()}),
                  Ranges.of(3, 3 + seed % 5 + 5));
          List<Batch.Entry> events = copies.toEvents();
          assertThat(RowCopies.of(seal(events))).isEqualTo(copies);

          for (int i = 0; i < 20; i++) {
            byte[] directory = copies.toEvents().getFirst().payload().toArray();
            directory[random.nextInt(directory.length)] ^= (byte) (1 << random.nextInt(8));
            events.set(
                0,
                new Batch.Entry(
                    Bytes.EMPTY,
                    Bytes.wrap(directory).slice(0, directory.length - random.nextInt(2))));
            try {
              assertThat(RowCopies.decode(seal(events)).rows()).hasSameSizeAs(rows);
            } catch (MalformedException e) {
              refused.incrementAndGet();
            }
          }
        });
    assertThat(refused).hasPositiveValue();
  }

  private static TableRow rowOf(SplittableRandom random) {
    var entry =
        new Batch.Entry(
            new EventAttributes("k" + random.nextInt(), "", Map.of()).encode(),
            Bytes.utf8("value"));
    var version =
        new EventVersion(
            1 + random.nextLong(1L << 46), random.nextInt(3), 1 + random.nextLong(1L << 40));
    return new TableRow(
        entry,
        version,
        LEADER.peerId(),
        random.nextBoolean() ? "shop" : "",
        random.nextLong(1L << 46),
        random.nextLong(1L << 40));
  }

  private static Batch seal(List<Batch.Entry> events) {
    var writer = new StreamWriter("prices", MessageAuthor.of(LEADER, 1), new SplittableRandom(1));
    events.forEach(writer::add);
    return writer.seal(SignaturePolicy.STRICT_SIGN, false, 1).validBatch();
  }
}
