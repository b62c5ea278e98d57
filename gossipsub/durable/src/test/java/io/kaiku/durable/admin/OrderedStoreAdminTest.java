package io.kaiku.durable.admin;

import static io.kaiku.durable.admin.ScriptedKeeper.LEGACY;
import static io.kaiku.durable.admin.ScriptedKeeper.SELF;
import static io.kaiku.durable.admin.ScriptedKeeper.open;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.kaiku.durable.actor.GroupLogProvider;
import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.StoppedKeeper;
import io.kaiku.durable.core.keeper.TopicAudit;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.simkit.SimPeer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the offline operations on the store of a keeper with an ordered topic. */
class OrderedStoreAdminTest {
  private static final String ORDERS = "orders";

  private final Path data;
  private final Path backup;
  private final Path logDirectory;
  private final RecordedLog log = new RecordedLog();

  OrderedStoreAdminTest(@TempDir Path directory) {
    data = directory.resolve("data");
    backup = directory.resolve("backup");
    logDirectory = directory.resolve("log");
    try (var keeper = new ScriptedKeeper(open(data), 1)) {
      keeper.declare(ORDERS);
      keeper.publish(ORDERS, "a", "b");
    }
  }

  @Test
  void theBackupOfACleanlyStoppedKeeperHasItsTablesButBeginsANewStream() {
    assertThat(backUp().topics())
        .extracting(
            TopicAudit.Result::name, TopicAudit.Result::isOrdered, TopicAudit.Result::events)
        .containsExactly(
            tuple(LEGACY, true, 0L),
            tuple("legacy.dead", true, 0L),
            tuple(ORDERS, true, 2L),
            tuple("orders.dead", true, 0L));

    assertThat(continueWith(data, "b", "c")).containsExactly("1/1 a", "1/2 b", "1/4 c");
    assertThat(continueWith(backup, "b", "c")).containsExactly("1/1 a", "1/2 b", "2/4 c");
  }

  @Test
  void theBackupOfARunningKeeperKeepsATopicThatIsDeletedMeanwhile() {
    try (var keeper = new ScriptedKeeper(open(data), 2)) {
      keeper.publish(ORDERS, "c");
      long version = keeper.manage(CatalogueRequest.find(ORDERS)).topics().getFirst().version();
      var admin = new StoreAdmin(done -> keeper.manage(CatalogueRequest.delete(ORDERS, version)));
      assertThat(admin.copy(data.toString(), backup.toString()).damagedFiles()).isEmpty();
      assertThat(keeper.store.topics()).doesNotContain(ORDERS);
    }
    assertThat(continueWith(backup, "c", "d")).endsWith("1/3 c", "2/5 d");
  }

  @Test
  void reportsADamagedCheckpoint() throws IOException {
    for (Path segment : files("-", ".segment")) {
      Files.write(segment, new byte[(int) Files.size(segment)]);
    }
    assertThat(verify().damagedFiles()).containsExactly("the checkpoints of the catalogue");
  }

  @Test
  void missingEventsAreDamageForALoneKeeperAndLagForAMember() throws IOException {
    deleteOrders();
    assertThat(orders().damaged().values()).containsExactly(Ranges.of(1, 2));
    assertThat(GroupAdmin.found(data.toString(), SELF, planOf(3))).isTrue();
    assertThat(orders().damaged()).isEmpty();
    assertThat(orders().behind()).isEqualTo(2);
  }

  @Test
  void batchesBeyondTheEndOfAClosedStreamDoNotCount() {
    assertThat(GroupAdmin.rejoin(data.toString(), logDirectory)).isFalse();
    assertThat(continueWith(data, "c")).endsWith("2/3 c");
    try (EventStore store = open(data)) {
      TopicStore topic = store.topic(ORDERS);
      StreamId closed =
          Collections.min(topic.streams(), Comparator.comparingInt(LogStream::termOf));
      topic.append(Batches.event(closed, 9));
    }
    assertThat(orders().events()).isEqualTo(3);
    assertThat(orders().damaged()).isEmpty();
  }

  @Test
  void removesOnlyTopicsOutsideTheCatalogue() {
    try (EventStore store = ScriptedKeeper.open(data)) {
      ScriptedKeeper.addUnconverted(store, "old");
    }
    assertThat(StoreAdmin.remove(data.toString(), "old")).containsExactly("old", "old.dead");
    for (String absent : List.of("old", "")) {
      assertThatThrownBy(() -> StoreAdmin.remove(data.toString(), absent))
          .hasMessageContaining("has no topic");
    }
    assertThatThrownBy(() -> StoreAdmin.remove(data.toString(), ORDERS))
        .hasMessageContaining("kaiku topics delete");
    assertThat(verify().topics()).hasSize(4);
  }

  @Test
  void refusesWhatDoesNotSuitTheKeeper() {
    assertThatThrownBy(() -> force(data)).hasMessageContaining("does not belong to a member");
    assertThatThrownBy(() -> force(backup)).hasMessageContaining("holds no event store");
    assertThatThrownBy(() -> GroupAdmin.found(data.toString(), SimPeer.numbered(9), planOf(3)))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("must include its founder");
    assertThat(GroupAdmin.found(data.toString(), SELF, planOf(2))).isTrue();
    assertThat(GroupAdmin.found(data.toString(), SELF, planOf(3))).isFalse();
    assertThatThrownBy(() -> GroupAdmin.rejoin(data.toString(), logDirectory, () -> log))
        .hasMessageContaining("fewer than three keepers");
    assertThat(log.isSetAside).isFalse();
    assertThat(backup).doesNotExist();
  }

  @Test
  void aMemberRejoinsOnlyWhileItIsStopped() {
    assertThat(GroupAdmin.found(data.toString(), SELF, planOf(3))).isTrue();
    try (EventStore store = open(data)) {
      assertThat(StoppedKeeper.groupOf(store).isEmpty()).isFalse();
      assertThatThrownBy(() -> GroupAdmin.rejoin(data.toString(), logDirectory, () -> log))
          .hasMessageContaining("already open");
    }
    assertThat(log.isSetAside).isFalse();
    assertThat(GroupAdmin.rejoin(data.toString(), logDirectory, () -> log)).isTrue();
    assertThat(log.isSetAside).isTrue();
  }

  @Test
  void aLogThatIsElsewhereIsRefusedBeforeAnyChange() {
    assertThat(GroupAdmin.found(data.toString(), SELF, planOf(3))).isTrue();
    var before = membership();
    log.isAbsent = true;

    assertThatThrownBy(() -> GroupAdmin.force(data.toString(), logDirectory, false, () -> log, 0))
        .hasMessageContainingAll(logDirectory.toString(), "--without-log");
    assertThatThrownBy(() -> GroupAdmin.rejoin(data.toString(), logDirectory, () -> log))
        .hasMessageContaining("holds no log");

    assertThat(membership()).isEqualTo(before);
    assertThat(log.isSetAside).isFalse();
  }

  @Test
  void aLogThatWasSetAsideIsNotSkippedUnasked() {
    runAsMember();
    Map<Bytes, Bytes> before = membership();
    log.events.clear();

    assertThatThrownBy(() -> force(data)).hasMessageContainingAll("set-aside", "--without-log");

    assertThat(membership()).isEqualTo(before);
  }

  private Map<Bytes, Bytes> membership() {
    try (EventStore store = open(data)) {
      return store.topic(Envelope.GROUP).state();
    }
  }

  @Test
  void forcingAppliesALogUpToItsDamage() {
    runAsMember();
    log.isDamaged = true;

    GroupAdmin.Recovery recovery = force(backup);

    assertThat(recovery.lastOffsets()).containsEntry(ORDERS, 4L).containsEntry("later", 1L);
    assertThat(recovery.logEntries()).isEqualTo(log.events.size());
    assertThat(recovery.warnings()).hasSize(2).first().asString().contains("wrong checksum");
    assertThat(log.isSetAside).isTrue();
    assertThat(continueWith(backup, "d", "e")).endsWith("1/3 c", "1/4 d", "2/6 e");
  }

  @Test
  void forcingWithoutALogReportsWhatTheStoreLacks() throws IOException {
    runAsMember();
    log.events.clear();
    log.isAbsent = true;
    deleteOrders();

    assertThat(String.join("\n", force(data).warnings()))
        .contains("holds no log", "topic orders: 4 acknowledged events");
    assertThat(force(backup).lastOffsets()).containsEntry(ORDERS, 3L);
    assertThat(continueWith(backup, "e")).endsWith("1/3 c", "2/4 e");
  }

  @Test
  void aLaterRecoveryHasAHigherVersionAlthoughItsStoreIsOlder() {
    runAsMember();
    log.events.clear();
    log.isAbsent = true;
    force(data);
    GroupAdmin.force(
        backup.toString(), logDirectory, log.isAbsent, () -> log, ScriptedKeeper.START_MS + 60_000);

    assertThat(nextVersionIn(backup)).isGreaterThan(nextVersionIn(data));
  }

  private static long nextVersionIn(Path directory) {
    try (var keeper = new ScriptedKeeper(open(directory), 3)) {
      keeper.declare("next");
      return keeper.manage(CatalogueRequest.find("next")).topics().getFirst().version();
    }
  }

  /** Leaves a backup that lacks the end of the log. */
  private void runAsMember() {
    assertThat(GroupAdmin.found(data.toString(), SELF, planOf(1))).isTrue();
    try (var keeper = new ScriptedKeeper(open(data), 2)) {
      keeper.publish(ORDERS, "c");
      backUp();
      keeper.publish(ORDERS, "d");
      keeper.declare("later");
      keeper.publish("later", "x");
      log.events.addAll(keeper.log);
    }
  }

  private static List<String> continueWith(Path directory, String... events) {
    try (var keeper = new ScriptedKeeper(open(directory), 3)) {
      assertThat(keeper.store.version()).isEqualTo(2);
      keeper.publish(ORDERS, events);
      return keeper.events(ORDERS);
    }
  }

  private static GroupPlan planOf(int size) {
    var keepers = new TreeMap<PeerId, String>();
    for (int i = 0; i < size; i++) {
      keepers.put(SimPeer.numbered(i), "");
    }
    return new GroupPlan(keepers, "");
  }

  private GroupAdmin.Recovery force(Path directory) {
    return GroupAdmin.force(
        directory.toString(), logDirectory, log.isAbsent, () -> log, ScriptedKeeper.START_MS);
  }

  private StoreAdmin.Report backUp() {
    return new StoreAdmin(done -> {}).copy(data.toString(), backup.toString());
  }

  private StoreAdmin.Report verify() {
    return new StoreAdmin(done -> {}).verify(data.toString());
  }

  private TopicAudit.Result orders() {
    return verify().topics().stream()
        .filter(topic -> topic.name().equals(ORDERS))
        .findAny()
        .orElseThrow();
  }

  private void deleteOrders() throws IOException {
    for (String suffix : List.of(".index", ".segment")) {
      for (Path file : files("orders-", suffix)) {
        Files.delete(file);
      }
    }
  }

  private List<Path> files(String prefix, String suffix) throws IOException {
    Path root = data.resolve("events");
    try (var paths = Files.walk(root)) {
      return paths
          .filter(path -> root.relativize(path).toString().startsWith(prefix))
          .filter(path -> path.toString().endsWith(suffix))
          .toList();
    }
  }

  private static final class RecordedLog implements GroupLogProvider {
    final List<GroupLog.Event> events = new ArrayList<>();
    boolean isAbsent;
    boolean isDamaged;
    boolean isSetAside;

    @Override
    public GroupLog.Factory factory(
        Path directory,
        Optional<Path> store,
        ProtocolContext context,
        Function<PeerId, Denial> members,
        Runnable wakeUp) {
      throw new AssertionError("an offline operation must not start a log");
    }

    @Override
    public void read(Path directory, Bytes group, Consumer<GroupLog.Event> consumer)
        throws IOException {
      events.forEach(consumer);
      if (isDamaged) {
        throw new IOException("wrong checksum");
      }
    }

    @Override
    public boolean holds(Path directory, Bytes group) {
      return !isAbsent;
    }

    @Override
    public void setAside(Path directory) {
      isSetAside = true;
    }
  }
}
