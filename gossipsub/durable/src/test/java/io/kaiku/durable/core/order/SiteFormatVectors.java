package io.kaiku.durable.core.order;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Lineage;
import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/**
 * Pins version 2 of log entries and tables, and the lineage of records, as {@link LogFormatVectors}
 * does for version 1. Never regenerate the vectors once they are released.
 */
class SiteFormatVectors {
  private static final Path VECTORS = Path.of("src/test/resources/log-v2");
  private static final long START_MS = 1_800_000_000_000L;
  private static final long REIGN = 0x1122334455667788L;
  private static final long TOPIC_ID = (REIGN + 2) << 1 | 1;
  private static final long US = 0x5555;
  private static final Identity AUTHOR = Identity.ed25519(Bytes.wrap(new byte[32]));
  private static final GroupPlan ALONE = GroupPlan.of(Batches.stream("", 1).author(), "eu");

  private final SequencerFixture fixture =
      new SequencerFixture(new Sequencer(new Roster(1, ALONE.keepers(), ALONE, true)));

  @Test
  void entriesAreEncodedAndDecodedAsPinned() throws Exception {
    assertThat(entries().stream().map(LogEntry::encode)).isEqualTo(read("entries"));
    for (Bytes entry : read("entries")) {
      assertThat(LogEntry.decode(entry).encode()).isEqualTo(entry);
    }
  }

  @Test
  void pinnedEntriesGiveThePinnedRecordsAndTables() throws Exception {
    for (Bytes entry : read("entries")) {
      fixture.apply(LogEntry.decode(entry));
    }
    assertThat(fixture.records.stream().map(KeptBatch::encoded)).isEqualTo(read("records"));
    assertThat(read("tables")).containsExactly(fixture.sequencer.encode());
    assertThat(Sequencer.decode(fixture.sequencer.encode()).encode())
        .isEqualTo(fixture.sequencer.encode());
  }

  @Test
  void theSizeOfAnImportBoundsItsEncoding() {
    var place =
        new OriginPlace(-1, "€".repeat(20), Batch.MAX_NUMBER, 1L << 47, Batch.MAX_NUMBER, -1);
    var command =
        new LogCommand.Import(
            -1,
            -1,
            place,
            batch(1, 4_096),
            Batch.MAX_NUMBER,
            Bytes.wrap(new byte[512]),
            Bytes.wrap(new byte[512]));

    assertThat(entry(1, command).encode().size() - entry(1).encode().size())
        .isBetween(LogEntry.sizeOf(command) - 64, LogEntry.sizeOf(command));
  }

  @Test
  void pinnedRecordsAreDecoded() throws Exception {
    List<Bytes> records = read("records");
    Lineage imported = KeptBatch.decode(records.get(1)).lineage();
    Lineage own = KeptBatch.decode(records.get(2)).lineage();

    assertThat(records).hasSize(3);
    assertThat(KeptBatch.decode(records.get(0)).lineage()).isNull();
    assertThat(imported.place()).isEqualTo(place(6));
    assertThat(imported.home()).isEqualTo("eu");
    assertThat(imported.missed(OriginFilter.ALL)).isEqualTo(5);
    assertThat(imported.index()).extracting(OriginEnd::last).containsExactly(67L, 2L);
    assertThat(own.place().first()).isEqualTo(3);
    assertThat(own.index()).isEmpty();
  }

  /** A topic gets sites, and then has a gap, an import that is repeated, and one out of turn. */
  private static List<LogEntry> entries() {
    var entry = new TopicEntry("orders", 0, 0, SequencerFixture.SPEC, TopicEntry.Origin.CREATED);
    var site = new TopicSite("eu", List.of("eu", "us"), START_MS, TopicSite.State.ACTIVE, 0);
    var gone = new OriginEnd(US, "us", 5, START_MS);
    long afterGap = OriginTable.digestAfter(0, gone);
    long afterImport = OriginTable.digestAfter(afterGap, place(6).endAfter(62));
    var imported =
        new LogCommand.Import(
            TOPIC_ID, afterGap, place(6), batch(2, 62), 0, Bytes.fromHex("02"), Bytes.EMPTY);
    var confirmed = new OriginVector();
    confirmed.raise(new OriginEnd(9, "eu", 2, START_MS));
    confirmed.forget(new OriginEnd(8, "eu", 1, START_MS - 1));
    return List.of(
        entry(1, new LogCommand.Put(0, entry), new LogCommand.Publish(batch(1, 2), 0)),
        entry(2, new LogCommand.Put(2, entry.with(site))),
        entry(3, new LogCommand.Skip("orders", TOPIC_ID, 0, gone, true), imported, imported),
        entry(
            4,
            new LogCommand.Import(
                TOPIC_ID, afterGap, place(68), batch(4, 1), 0, Bytes.EMPTY, Bytes.EMPTY),
            new LogCommand.Publish(batch(3, 1), 0)),
        entry(
            5,
            new LogCommand.Skip("orders", TOPIC_ID, afterImport, gone.upTo(70), false),
            new LogCommand.Confirm("orders", TOPIC_ID, "us", confirmed),
            new LogCommand.Checkpoint()));
  }

  private static OriginPlace place(long first) {
    return new OriginPlace(US, "us", first, START_MS, START_MS + 7, 0x77);
  }

  private static LogEntry entry(long second, LogCommand... commands) {
    return new LogEntry(
        REIGN, second, START_MS + 1_000 * second, 1_000 * second, List.of(commands), false);
  }

  private static Batch batch(long seed, int events) {
    var writer =
        new StreamWriter("orders", MessageAuthor.of(AUTHOR, 1L << 60), new SplittableRandom(seed));
    for (int i = 0; i < events; i++) {
      writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.utf8("e")));
    }
    return writer.seal(SignaturePolicy.STRICT_SIGN, false, START_MS).validBatch();
  }

  private static List<Bytes> read(String name) throws IOException {
    return Files.readAllLines(VECTORS.resolve(name + ".hex")).stream().map(Bytes::fromHex).toList();
  }
}
