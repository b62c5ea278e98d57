package io.kaiku.durable.core.order;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/**
 * Pins version 1 of log entries, records and tables, and the rules that lead from the first to the
 * others. The members of a group compare these bytes, also during an upgrade. Never regenerate the
 * vectors: raise {@link LogEntry#VERSION}, and add others.
 */
class LogFormatVectors {
  private static final Path VECTORS = Path.of("src/test/resources/log-v1");
  private static final long START_MS = 1_800_000_000_000L;
  private static final Identity AUTHOR = Identity.ed25519(Bytes.wrap(new byte[32]));
  private static final PeerId KEEPER = Batches.stream("", 1).author();
  private static final PeerId OTHER = Batches.stream("", 2).author();
  private static final GroupPlan ALONE = GroupPlan.of(KEEPER, "east");

  private final Sequencer sequencer = new Sequencer(new Roster(1, ALONE.keepers(), ALONE, true));

  @Test
  void entriesAreEncodedAndDecodedAsReleased() throws Exception {
    assertThat(entries().stream().map(LogEntry::encode)).isEqualTo(read("entries"));
    for (Bytes entry : read("entries")) {
      assertThat(LogEntry.decode(entry).encode()).isEqualTo(entry);
    }
  }

  @Test
  void releasedEntriesGiveTheReleasedRecordsAndTables() throws Exception {
    assertThat(apply(read("entries"))).isEqualTo(read("records"));
    assertThat(read("tables")).containsExactly(sequencer.encode());
  }

  @Test
  void releasedRecordsAreDecoded() throws Exception {
    KeptBatch first = KeptBatch.decode(read("records").get(0));
    KeptBatch second = KeptBatch.decode(read("records").get(1));
    assertThat(second.header().previous()).isEqualTo(first.hash());
    assertThat(second.header().unsynced()).isEqualTo(2);
    assertThat(second.receipt(List.of()).onlyPlace())
        .isEqualTo(new Receipt(1, 3, START_MS + 2_000, Bytes.fromHex("02")));
    assertThat(second.entry(0).payload().utf8()).isEqualTo("c");
  }

  @Test
  void releasedTablesAreDecoded() throws Exception {
    Bytes tables = read("tables").getFirst();
    Sequencer decoded = Sequencer.decode(tables);
    assertThat(decoded.encode()).isEqualTo(tables);
    assertThat(decoded.entries()).containsOnlyKeys("legacy", "notes.postbox", "orders");
    assertThat(decoded.entries().values()).allMatch(TopicEntry::isOrdered);
    assertThat(decoded.roster().plan().preferredDataCentre()).isEqualTo("west");
    assertThat(Objects.requireNonNull(decoded.tablesOf("orders")).lastOffset(0)).isEqualTo(5);
    assertThat(decoded.ids()).isEqualTo(3);
  }

  /** Returns a log with every kind of command, a retry, a duplicate, and an ID that has expired. */
  private static List<LogEntry> entries() {
    var plan = new GroupPlan(new TreeMap<>(Map.of(KEEPER, "east", OTHER, "west")), "west");
    LogCommand first = publish("orders", 1, "a", "b");
    return List.of(
        entry(
            1,
            new LogCommand.ImportPart(3, 9, Batches.noise(1, 32), Bytes.utf8("part")),
            put("legacy", TopicEntry.Origin.CONVERTING),
            put("deleted", TopicEntry.Origin.CREATED),
            put("orders", TopicEntry.Origin.CREATED),
            put("notes.postbox", TopicEntry.Origin.CREATED)),
        entry(2, first, publish("orders", 2, "c", "a"), publish("orders.dead", 3, "a", "a")),
        entry(
            3,
            first,
            new LogCommand.Barrier(77),
            new LogCommand.Delete(3, "deleted"),
            new LogCommand.Adopt(2, "legacy", endOf("legacy"), endOf("legacy.dead")),
            new LogCommand.SetRoster(1, new Roster(0, ALONE.keepers(), plan, true))),
        entry(
            200,
            publish("orders", 4, "a"),
            publish("legacy", 5, "a"),
            publish("notes.postbox", 6, "a"),
            new LogCommand.Checkpoint()));
  }

  private static LogEntry entry(long second, LogCommand... commands) {
    return new LogEntry(
        0x1122334455667788L,
        second,
        START_MS + 1_000 * second,
        1_000 * second,
        List.of(commands),
        false);
  }

  private static LogCommand put(String name, TopicEntry.Origin origin) {
    var retention = new Manifest.Retention(86_400_000, 1 << 30, true, 1_000);
    var access = new Manifest.Access(null, List.of(OTHER), List.of());
    return new LogCommand.Put(
        0, new TopicEntry(name, 0, 0, new TopicSpec(retention, access, 1, 1, 120_000, 7), origin));
  }

  private static List<StreamEnd> endOf(String topic) {
    return List.of(new StreamEnd(Batches.stream(topic, 3), 12, START_MS, 0, Bytes.EMPTY));
  }

  private static LogCommand publish(String topic, long seed, String... ids) {
    var writer =
        new StreamWriter(topic, MessageAuthor.of(AUTHOR, 1L << 60), new SplittableRandom(seed));
    for (String id : ids) {
      var attributes = new EventAttributes("", "", Map.of("kaiku-event-id", id));
      writer.add(new Batch.Entry(attributes.encode(), Bytes.utf8(id)));
    }
    return new LogCommand.Publish(
        writer.seal(SignaturePolicy.STRICT_SIGN, false, START_MS).validBatch(), 0);
  }

  private List<Bytes> apply(List<Bytes> entries) throws MalformedException {
    List<Bytes> records = new ArrayList<>();
    var output =
        new Sequencer.Output() {
          @Override
          public void onRecord(KeptBatch record, long lost) {
            records.add(record.encoded());
          }

          @Override
          public void onResult(Batch batch, Ruling ruling) {
            assertThat(ruling).isInstanceOf(Ruling.Stored.class);
          }
        };
    for (Bytes entry : entries) {
      sequencer.apply(sequencer.mark().index() + 1, LogEntry.decode(entry), output);
    }
    return records;
  }

  /** Reads a file with one value on each line. */
  private static List<Bytes> read(String name) throws IOException {
    return Files.readAllLines(VECTORS.resolve(name + ".hex")).stream().map(Bytes::fromHex).toList();
  }
}
