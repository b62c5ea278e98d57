package io.kaiku.durable.core.log;

import static io.kaiku.durable.core.log.Disks.SMALL;
import static io.kaiku.durable.core.log.Disks.content;
import static io.kaiku.durable.core.log.Disks.files;
import static io.kaiku.durable.core.store.Batches.appendEvents;
import static io.kaiku.durable.core.store.Batches.batch;
import static io.kaiku.durable.core.store.Batches.event;
import static io.kaiku.durable.core.store.Batches.noise;
import static io.kaiku.durable.core.store.Batches.readAll;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;

import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.EventStoreContract;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StateMap;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class LogStoreTest extends EventStoreContract {
  private final SplittableRandom random = new SplittableRandom(1);
  private SimDisk disk = new SimDisk(random);
  private LogStore.Options options = SMALL;

  @Override
  protected EventStore open() {
    return LogStore.open(disk, random, options);
  }

  @Override
  protected void crash() {
    disk.crash();
  }

  @Override
  protected void damage(Bytes stored) throws IOException {
    Disks.damage(disk, stored);
  }

  @Test
  void smallBatchesShareAWriteOrAreAllRefused() {
    topic.append(event(A, 1));
    long operations = disk.operations();
    assertThat(topic.appendSome(List.of(event(A, 2), event(A, 3), event(A, 4)))).isEqualTo(3);
    assertThat(disk.operations()).isEqualTo(operations + 1);

    topic.sync();
    disk.capacity(disk.used() + 300);
    assertThatThrownBy(() -> topic.appendSome(List.of(event(A, 5), event(A, 6), event(A, 7))))
        .isInstanceOf(StoreException.Full.class);
    disk.capacity(Long.MAX_VALUE);
    disk.crash();
    assertThat(LogStore.open(disk, random, SMALL).topic(TOPIC).held(A)).isEqualTo(Ranges.of(1, 4));
  }

  @Test
  void aSequentialReaderGetsBatchesThatWereReadAheadAndChecked() throws Exception {
    options = LogStore.Options.DEFAULT;
    reopen();
    appendEvents(topic, A, 1, 20);
    damage(event(A, 15).body());
    for (long number = 1; number <= 14; number++) {
      long before = disk.bytesRead();
      assertThat(topic.read(A, number)).isEqualTo(event(A, number));
      assertThat(disk.bytesRead() > before).isEqualTo(number <= 3);
    }
    assertThat(topic.read(A, 15)).isNull();
    assertThat(topic.takeDamaged()).containsExactly(A);
    assertThat(readAll(topic)).hasSize(19);
  }

  @Test
  void theScrubberRestsAfterABatchThatExceedsItsBudget() throws Exception {
    options = LogStore.Options.DEFAULT;
    reopen();
    for (int number = 1; number <= 10; number++) {
      topic.append(batch(A, number, 1, 0, 10_000));
    }
    assertThat(Batches.scrubAll(topic, 1_000)).isBetween(85, 105);
  }

  @Test
  void oneSyncOfTheDiskCoversAllAppends() {
    topic.append(event(A, 1));
    long syncs = disk.syncs();
    appendEvents(topic, A, 2, 10);
    topic.sync();
    assertThat(disk.syncs()).isEqualTo(syncs + 1);
    long operations = disk.operations();
    topic.sync();
    assertThat(disk.operations()).isEqualTo(operations);
  }

  @Test
  void openingReadsOnlySummariesAndIndexesAreEvicted() throws Exception {
    options = new LogStore.Options(32 << 10, 0, 0);
    reopen();
    appendEvents(topic, A, 1, 1_000);
    store.close();
    assertThat(bytesReadBy(this::openTopic)).isLessThan(500L * files(disk, ".segment").size());
    assertThat(bytesReadBy(() -> topic.timeOf(A, 1))).isBetween(1_000L, 8_000L);
    assertThat(bytesReadBy(() -> topic.timeOf(A, 2))).isZero();
    assertThat(topic.timeOf(A, 1_000)).isEqualTo(10_000);
    assertThat(bytesReadBy(() -> topic.timeOf(A, 2))).isPositive();
  }

  @Test
  void aSegmentHoldsALimitedNumberOfBatches() throws Exception {
    options = LogStore.Options.DEFAULT;
    reopen();
    for (int number = 1; number <= Index.MAX_BATCHES + 1; number++) {
      topic.append(batch(A, number, 1, 0, 0));
    }
    assertThat(files(disk, ".segment")).hasSize(2);
  }

  @Test
  void damageToAnyByteOfASegmentLosesOneBatch() throws IOException {
    appendEvents(topic, A, 1, 3);
    topic.sync();
    String segment = files(disk, ".segment").getFirst();
    long size = disk.size(segment);
    for (long position = 0; position < size; position++) {
      SimDisk copy = disk.copy();
      copy.flipBit(segment, 8 * position + position % 8);
      long lost = 1 + position / (size / 3);
      assertThat(LogStore.open(copy, random, SMALL).topic(TOPIC).held(A))
          .isEqualTo(Ranges.of(1, 3).minus(Ranges.of(lost, lost)));
    }
  }

  @Test
  void aRecordInsideABodyIsNeverTakenForOne() throws Exception {
    topic.append(event(A, 1));
    String segment = files(disk, ".segment").getFirst();
    Bytes real = content(disk, segment);
    topic.put(KEY, KEY);
    // The forger knows the format and the position, but not the salt.
    long bodyAt = 2L * real.size() - 100;
    Bytes forged =
        new RecordFile(disk, segment, 0).encode(bodyAt, new BatchHeader(B, 1, 1, 0).encode(), KEY);
    topic.append(new StoredBatch(A, 2, 1, 20, forged.concat(real)));
    topic.append(event(A, 3));
    topic.sync();
    assertThat(Disks.indexOf(content(disk, segment), forged)).isEqualTo(bodyAt);
    disk.flipBit(segment, 0);
    disk.flipBit(segment, 8L * real.size());
    crashAndReopen();
    assertThat(readAll(topic)).containsExactly(event(A, 3));
  }

  @Test
  void recoveryCutsOffATornTail() throws Exception {
    appendEvents(topic, A, 1, 2);
    topic.sync();
    String segment = files(disk, ".segment").getFirst();
    long size = disk.size(segment);
    topic.append(event(A, 3));
    disk.truncate(segment, size + 30);
    openTopic();
    assertThat(topic.held(A)).isEqualTo(Ranges.of(1, 2));
    assertThat(disk.durable().size(segment)).isEqualTo(size);
  }

  @Test
  void damagedAndMissingIndexesLoseNothing() throws Exception {
    appendEvents(topic, A, 1, 60);
    store.close();
    List<String> indexes = files(disk, ".index");
    disk.delete(indexes.get(0));
    disk.flipBit(indexes.get(1), 200);
    disk.flipBit(indexes.get(2), 8 * disk.size(indexes.get(2)) - 1);
    disk.truncate(indexes.get(3), 0);
    openTopic();
    assertThat(readAll(topic)).hasSize(60);
    assertThat(topic.takeDamaged()).isEmpty();
    assertThat(files(disk, ".index")).isEqualTo(indexes);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void openingReportsASegmentThatIsMissingOrShort(boolean missing) throws Exception {
    appendEvents(topic, A, 1, 60);
    store.close();
    String first = files(disk, ".segment").getFirst();
    if (missing) {
      disk.delete(first);
    } else {
      disk.truncate(first, disk.size(first) - 1);
    }
    openTopic();
    assertThat(topic.takeDamaged()).containsExactly(A);
    assertThat(topic.held(A).contains(1)).isEqualTo(!missing);
    assertThat(readAll(topic)).hasSizeBetween(45, 59);
  }

  @Test
  void aStaleIndexDoesNotHideABatchThatWasStoredAgain() throws Exception {
    appendEvents(topic, A, 1, 30);
    String index = files(disk, ".index").getFirst();
    Bytes stale = content(disk, index);
    damage(event(A, 2).body());
    damage(event(A, 3).body());
    assertThat(topic.read(A, 2)).isNull();
    topic.append(event(A, 2));
    store.close();
    disk.truncate(index, 0);
    disk.write(index, 0, stale);
    openTopic();
    assertThat(topic.read(A, 3)).isNull();
    assertThat(topic.read(A, 2)).isEqualTo(event(A, 2));
  }

  @Test
  void aTransientlyBadReadCostsNothing() {
    store.close();
    var garbled = new AtomicBoolean();
    InvocationHandler flaky =
        (self, method, arguments) ->
            method.getName().equals("read") && garbled.getAndSet(false)
                ? noise(1, (int) arguments[2])
                : method.invoke(disk, arguments);
    var unreliable =
        (Disk)
            Proxy.newProxyInstance(Disk.class.getClassLoader(), new Class<?>[] {Disk.class}, flaky);
    topic = LogStore.open(unreliable, random, SMALL).topic(TOPIC);
    topic.append(event(A, 1));
    garbled.set(true);
    assertThat(topic.read(A, 1)).isEqualTo(event(A, 1));
    assertThat(garbled).isFalse();
    assertThat(topic.takeDamaged()).isEmpty();
  }

  @Test
  void theStateHasALimit() {
    var state = new StateMap();
    Bytes value = Bytes.wrap(new byte[TopicStore.MAX_STATE_BYTES]);
    for (int i = 0; i < 39; i++) {
      state.put(noise(i, 8), value);
    }
    assertThatThrownBy(() -> state.check(KEY, value, TOPIC))
        .isInstanceOf(StoreException.Full.class)
        .hasMessageContaining("80 MiB");
    state.check(noise(0, 8), value, TOPIC);
    state.put(noise(0, 8), null);
    state.check(KEY, value, TOPIC);
  }

  @Test
  void whatIsReadableAfterAFailedSyncIsMadeDurableBeforeItIsReported() {
    SeedRunner.each(
        20,
        seed -> {
          disk = new SimDisk(new SplittableRandom(seed));
          openTopic();
          appendEvents(topic, A, 1, 8);
          topic.put(KEY, noise(1, 900));
          disk.failSyncAfter(seed % 2);
          assertThatThrownBy(topic::sync).isInstanceOf(StoreException.Failed.class);
          openTopic();
          TopicStore durable = LogStore.open(disk.durable(), random, SMALL).topic(TOPIC);
          assertThat(readAll(durable)).hasSize(8).isEqualTo(readAll(topic));
          assertThat(durable.state()).hasSize(1).isEqualTo(topic.state());
        });
  }

  @Test
  void aFailedSyncIsNeverRetried() {
    TopicStore other = store.topic("other");
    topic.append(event(A, 1));
    disk.failSyncAfter(0);
    assertThatThrownBy(topic::sync).isInstanceOf(StoreException.Failed.class);
    long operations = disk.operations();
    for (Runnable call :
        List.<Runnable>of(topic::sync, other::sync, () -> topic.held(A), store::topics)) {
      assertThatThrownBy(call::run)
          .isInstanceOf(StoreException.Failed.class)
          .hasMessageContainingAll("a simulated disk", "Input/output error", "check the disk");
    }
    store.close();
    assertThat(disk.operations()).isEqualTo(operations);
  }

  @ParameterizedTest
  @EnumSource(names = {"READ_ONLY", "BROKEN"})
  void aDiskErrorStopsTheStoreForGood(SimDisk.Mode mode) throws Exception {
    topic.append(event(A, 1));
    topic.sync();
    disk.mode(mode);
    assertThatThrownBy(() -> topic.append(event(A, 2)))
        .isInstanceOf(StoreException.Failed.class)
        .hasMessageContaining(mode == SimDisk.Mode.BROKEN ? "Input/output error" : "Read-only");
    assertThatThrownBy(this::open).isInstanceOf(StoreException.Failed.class);
    disk.mode(SimDisk.Mode.HEALTHY);
    assertThatThrownBy(topic::sync).isInstanceOf(StoreException.Failed.class);
    reopen();
    assertThat(readAll(topic)).containsExactly(event(A, 1));
  }

  @Test
  void aFullDiskRefusesOnlyBatches() throws Exception {
    appendEvents(topic, A, 1, 95);
    disk.capacity(disk.used() + 50);
    assertThatThrownBy(() -> topic.append(event(A, 96))).isInstanceOf(StoreException.Full.class);
    for (int i = 0; i < 500; i++) {
      topic.put(KEY, noise(i, 200));
    }
    assertThatThrownBy(() -> topic.append(event(A, 96))).isInstanceOf(StoreException.Full.class);
    topic.sync();
    disk.capacity(0);
    crashAndReopen();
    assertThat(readAll(topic)).hasSize(95);
    assertThat(topic.state()).containsExactly(entry(KEY, noise(499, 200)));

    disk.capacity(disk.used());
    topic.dropBefore(800);
    topic.append(event(A, 96));
    assertThat(disk.size("reserve")).isEqualTo(SMALL.reserveBytes());
  }

  @Test
  void aRefusedBatchDoesNotAppearAfterACrash() {
    SeedRunner.each(
        20,
        seed -> {
          disk = new SimDisk(new SplittableRandom(seed));
          openTopic();
          topic.append(event(A, 1));
          disk.capacity(disk.used() + 100);
          var zeros = new StoredBatch(B, 1, 1, 0, Bytes.wrap(new byte[50]));
          assertThatThrownBy(() -> topic.append(zeros)).isInstanceOf(StoreException.Full.class);
          disk.capacity(Long.MAX_VALUE);
          topic.append(event(A, 2));
          crashAndReopen();
          assertThat(topic.held(B)).isEqualTo(Ranges.EMPTY);
        });
  }

  @Test
  void theStateLogIsCompacted() {
    for (int i = 0; i < 1_000; i++) {
      topic.put(KEY, noise(i, 100));
    }
    assertThat(files(disk, ".state")).hasSize(1);
    assertThat(disk.used()).isLessThan(SMALL.reserveBytes() + 2_000);
  }

  @ParameterizedTest
  @ValueSource(strings = {".1", ".2"})
  void aDamagedCopyOfTheMarkerOrANameIsRepaired(String first) throws Exception {
    Bytes id = store.id();
    for (String suffix : List.of(first, first.equals(".1") ? ".2" : ".1")) {
      for (String file : files(disk, suffix)) {
        disk.flipBit(file, 8 * 17);
      }
      assertThat(open().topics()).containsExactly(TOPIC);
      crashAndReopen();
      assertThat(store.id()).isEqualTo(id);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, EventStore.LATEST_VERSION + 1})
  void anotherVersionIsRefusedUntouched(int version) throws IOException {
    Bytes value = Bytes.fromHex(String.format(Locale.ROOT, "%08x", version)).concat(store.id());
    // An upgrade that was interrupted has replaced only one copy.
    disk.write("kaiku-store.2", 0, new RecordFile(disk, "", 0).encode(0, Bytes.EMPTY, value));
    long operations = disk.operations();
    assertThatThrownBy(this::open)
        .isInstanceOf(StoreException.Failed.class)
        .hasMessageContainingAll("format version " + version, "only versions 1 to 2");
    assertThat(disk.operations()).isEqualTo(operations);
  }

  @Test
  void aForeignDirectoryIsRefusedUntouched() throws IOException {
    disk = new SimDisk(random);
    disk.create("thesis.tex");
    assertThatThrownBy(this::open)
        .isInstanceOf(StoreException.Failed.class)
        .hasMessageContaining("the directory is not empty");
    assertThat(disk.files()).containsExactly("thesis.tex");
  }

  private interface Action {
    void run() throws Exception;
  }

  private long bytesReadBy(Action action) throws Exception {
    long before = disk.bytesRead();
    action.run();
    return disk.bytesRead() - before;
  }
}
