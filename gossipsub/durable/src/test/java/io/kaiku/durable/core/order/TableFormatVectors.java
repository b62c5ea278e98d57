package io.kaiku.durable.core.order;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.RowCopies;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;

/**
 * Pins the entries, records and checkpoint of a table, as {@link LogFormatVectors} does for a
 * topic. Never regenerate the vectors once they are released.
 */
class TableFormatVectors {
  private static final Path VECTORS = Path.of("src/test/resources/log-v3");
  private static final long START_MS = 1_800_000_000_000L;
  private static final long REIGN = 0x1122334455667788L;
  private static final Identity AUTHOR = Identity.ed25519(Bytes.wrap(new byte[32]));
  private static final GroupPlan ALONE = GroupPlan.of(Batches.stream("", 1).author(), "eu");

  private final SequencerFixture fixture =
      new SequencerFixture(new Sequencer(new Roster(1, ALONE.keepers(), ALONE, true)));

  /** Writes keys, fails a condition, and then copies one row, expires one and forgets one. */
  @Test
  void entriesAreEncodedAsPinned() throws IOException {
    TopicSpec spec = SequencerFixture.SPEC.asTable(new TableRules("", 60_000));
    Batch writes =
        batch(
            1,
            List.of(
                write("a", Map.of()),
                write("b", Map.of()),
                write("c", Map.of(TopicSpec.TOMBSTONE_HEADER, "true")),
                write("a", Map.of(TableRules.CONDITION_HEADER, TableRules.ABSENT))));
    LogEntry first =
        entry(
            1,
            new LogCommand.Put(0, new TopicEntry("prices", 0, 0, spec, TopicEntry.Origin.CREATED)),
            new LogCommand.Publish(writes, 0));
    fixture.apply(first);
    IntFunction<TableRow> rows = TableRow.readerOf(fixture.records.getFirst());
    var copies =
        new RowCopies(
            List.of(rows.apply(0), rows.apply(1).asTombstone(), rows.apply(2)),
            BitSet.valueOf(new long[] {4}),
            Ranges.EMPTY);
    LogEntry second =
        entry(
            2,
            new LogCommand.Copy(
                fixture.sequencer.entries().get("prices").id(), batch(2, copies.toEvents())));
    fixture.apply(second);

    assertThat(read("entries")).containsExactly(first.encode(), second.encode());
  }

  @Test
  void pinnedEntriesGiveThePinnedRecordsAndCheckpoint() throws Exception {
    for (Bytes entry : read("entries")) {
      fixture.apply(LogEntry.decode(entry));
    }

    assertThat(fixture.records.stream().map(KeptBatch::encoded)).isEqualTo(read("records"));
    assertThat(read("checkpoint")).containsExactly(fixture.sequencer.encode());
  }

  @Test
  void thePinnedCheckpointAndRecordsHaveTheRows() throws Exception {
    RowIndex index = Sequencer.decode(read("checkpoint").getFirst()).rows().get("prices").index();
    KeptBatch copies = KeptBatch.decode(read("records").getLast());

    assertThat(index.get(RowIndex.hashOf("a")).offset()).isEqualTo(6);
    assertThat(index.get(RowIndex.hashOf("b")).isTombstone()).isTrue();
    assertThat(index.get(RowIndex.hashOf("c"))).isNull();
    assertThat(TableRow.readerOf(copies).apply(1))
        .returns(1L, TableRow::offset)
        .returns(AUTHOR.peerId(), TableRow::author);
  }

  private static Batch.Entry write(String key, Map<String, String> headers) {
    return new Batch.Entry(
        new EventAttributes(key, "", headers).encode(),
        headers.containsKey(TopicSpec.TOMBSTONE_HEADER) ? Bytes.EMPTY : Bytes.utf8("value"));
  }

  private static LogEntry entry(long second, LogCommand... commands) {
    return new LogEntry(
        REIGN, second, START_MS + 1_000 * second, 1_000 * second, List.of(commands), true);
  }

  private static Batch batch(long seed, List<Batch.Entry> events) {
    var writer =
        new StreamWriter("prices", MessageAuthor.of(AUTHOR, 1L << 60), new SplittableRandom(seed));
    events.forEach(writer::add);
    return writer.seal(SignaturePolicy.STRICT_SIGN, false, START_MS).validBatch();
  }

  private static List<Bytes> read(String name) throws IOException {
    return Files.readAllLines(VECTORS.resolve("table-" + name + ".hex")).stream()
        .map(Bytes::fromHex)
        .toList();
  }
}
