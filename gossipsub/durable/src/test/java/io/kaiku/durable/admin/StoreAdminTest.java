package io.kaiku.durable.admin;

import static io.kaiku.durable.core.store.Batches.appendEvents;
import static io.kaiku.durable.core.store.Batches.event;
import static io.kaiku.durable.core.store.Batches.readAll;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.core.log.Disks;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.durable.file.FileDisk;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StoreAdminTest {
  private static final StreamId FIRST = Batches.stream("orders", 1);
  private static final StreamId SECOND = Batches.stream("orders", 2);
  private static final Bytes NEWEST = Bytes.utf8("newest");
  private static final Bytes DROPPED = Bytes.utf8("dropped");

  private final Path source;
  private final Path target;

  StoreAdminTest(@TempDir Path directory) {
    source = directory.resolve("source");
    target = directory.resolve("target");
  }

  @Test
  void verifiesAStoreThatWasNotClosedWithoutChangingIt() throws IOException {
    try (var disk = FileDisk.open(source.resolve("events"))) {
      fill(LogStore.open(disk, new SplittableRandom(1), Disks.SMALL));
    }
    var before = files();
    var progress = new ArrayList<Double>();

    StoreAdmin.Report report = new StoreAdmin(progress::add).verify(source.toString());

    assertIntact(report);
    assertThat(report.topics().getFirst().events()).isEqualTo(60);
    assertThat(progress).hasSize(60).isSorted();
    assertThat(files()).isEqualTo(before);
  }

  @Test
  void findsAFlippedBitInAnyFile() throws IOException {
    createSource();
    for (var file : files().entrySet()) {
      String name = source.resolve("events").relativize(file.getKey()).toString();
      if (name.equals("reserve") || name.endsWith(".lock")) {
        continue;
      }
      for (int position : new int[] {0, file.getValue().size() / 2, file.getValue().size() - 1}) {
        byte[] damaged = file.getValue().toArray();
        damaged[position] ^= 1;
        Files.write(file.getKey(), damaged);

        StoreAdmin.Report report = admin().verify(source.toString());

        if (name.endsWith(".segment")) {
          assertThat(report.topics().getFirst().events()).as(name).isEqualTo(59);
          assertThat(report.topics().getFirst().damaged().values())
              .as(name)
              .singleElement()
              .returns(1L, Ranges::count);
        } else {
          assertThat(report.damagedFiles()).containsExactly(name);
        }
        assertThat(Files.readAllBytes(file.getKey())).isEqualTo(damaged);
      }
      Files.write(file.getKey(), file.getValue().toArray());
    }
  }

  @Test
  void findsMissingFiles() throws IOException {
    createSource();
    Files.delete(firstFile(".segment"));
    Files.delete(firstFile(".state"));

    StoreAdmin.Report report = admin().verify(source.toString());

    assertThat(report.topics().getFirst().damaged()).containsKey(FIRST);
    assertThat(report.damagedFiles()).singleElement().asString().endsWith("*.state");
  }

  @Test
  void listsButDoesNotVerifyAStoreInUse() {
    try (LogStore store = open(source)) {
      fill(store);

      assertThatThrownBy(() -> admin().verify(source.toString())).hasMessageContaining("is in use");
      assertThat(admin().list(source.toString()).topics().getFirst().events()).isEqualTo(60);
      assertThatThrownBy(() -> open(source)).hasMessageContaining("already open");
    }
  }

  @Test
  void createsNothingIfThereIsNoStore() throws IOException {
    assertThatThrownBy(() -> admin().copy(source.toString(), target.toString()))
        .hasMessageContaining("holds no event store");
    Files.createDirectory(source);
    assertThatThrownBy(() -> admin().verify(source.toString()))
        .hasMessageContaining("holds no event store");

    assertThat(source).isEmptyDirectory();
    assertThat(target).doesNotExist();
  }

  @Test
  void copiesWhatTheKeeperDeletesMeanwhile() {
    try (LogStore store = open(source)) {
      TopicStore topic = fill(store);
      List<StoredBatch> batches = readAll(topic);
      var state = topic.state();
      var number = new AtomicLong(40);

      assertIntact(
          new StoreAdmin(
                  done -> {
                    topic.append(event(FIRST, number.incrementAndGet()));
                    topic.put(NEWEST, Batches.noise(number.get(), 400));
                    topic.dropBefore(Long.MAX_VALUE);
                  })
              .copy(source.toString(), target.toString()));

      assertThat(topic.streams()).isEmpty();
      try (LogStore copy = open(target)) {
        assertThat(readAll(copy.topic("orders"))).isEqualTo(batches);
        assertThat(copy.topic("orders").state()).isEqualTo(state);
        assertThat(copy.id()).isNotEqualTo(store.id());
      }
    }
  }

  @Test
  void copiesAConsistentStoreWhileItIsWritten() {
    var acknowledged = new AtomicLong();
    var stop = new AtomicBoolean();
    try (LogStore store = open(source)) {
      TopicStore topic = store.topic("orders");
      write(topic, acknowledged);
      var writer =
          CompletableFuture.runAsync(
              () -> {
                while (!stop.get()) {
                  write(topic, acknowledged);
                }
              },
              task -> Thread.ofPlatform().start(task));
      try {
        for (int round = 0; round < Integer.getInteger("backups", 10); round++) {
          long before = acknowledged.get();
          Path copy = target.resolve("copy" + round);
          assertIntact(admin().copy(source.toString(), copy.toString()));
          assertHolds(copy, before);
        }
      } finally {
        stop.set(true);
        writer.join();
      }
    }
  }

  @Test
  @Tag("long")
  void copiesManyTopicsWhoseFilesKeepChanging() {
    var stop = new AtomicBoolean();
    try (LogStore store = open(source)) {
      for (int i = 0; i < 500; i++) {
        store.topic("t" + i).put(NEWEST, NEWEST);
      }
      Runnable compactions =
          () -> {
            for (int i = 0; !stop.get(); i++) {
              store.topic("t" + i / 5 % 500).put(NEWEST, Batches.noise(i, 1_000));
            }
          };
      var writer = CompletableFuture.runAsync(compactions, task -> Thread.ofPlatform().start(task));
      try {
        assertIntact(admin().copy(source.toString(), target.toString()));
      } finally {
        stop.set(true);
        writer.join();
      }
    }
    try (LogStore copy = open(target)) {
      assertThat(copy.version()).isEqualTo(1);
      assertThat(copy.topics())
          .hasSize(500)
          .allMatch(name -> copy.topic(name).state().containsKey(NEWEST));
    }
  }

  /** Writes as a keeper does: state follows the batch that it names, and precedes a deletion. */
  private static void write(TopicStore topic, AtomicLong acknowledged) {
    long number = acknowledged.get() + 1;
    long dropped = Math.max(0, number - 30);
    topic.append(Batches.batch(FIRST, number, 1, number, 500));
    topic.put(NEWEST, Bytes.utf8(String.valueOf(number)));
    topic.put(DROPPED, Bytes.utf8(String.valueOf(dropped)));
    topic.sync();
    acknowledged.set(number);
    topic.dropBefore(dropped + 1);
  }

  private static void assertHolds(Path directory, long acknowledged) {
    try (LogStore store = open(directory)) {
      TopicStore topic = store.topic("orders");
      long newest = numberAt(topic, NEWEST);
      assertThat(newest).isGreaterThanOrEqualTo(acknowledged);
      assertThat(Ranges.of(numberAt(topic, DROPPED) + 1, newest).minus(topic.held(FIRST)))
          .isEqualTo(Ranges.EMPTY);
    }
  }

  private static long numberAt(TopicStore topic, Bytes key) {
    return Long.parseLong(Objects.requireNonNull(topic.state().get(key)).utf8());
  }

  @Test
  void copiesWhatIsIntactInADamagedStore() throws IOException {
    createSource();
    Path segment = firstFile(".segment");
    byte[] content = Files.readAllBytes(segment);
    content[content.length - 1] ^= 1;
    Files.write(segment, content);

    assertThat(admin().copy(source.toString(), target.toString()).topics().getFirst().damaged())
        .containsOnlyKeys(FIRST);
    assertThat(admin().verify(target.toString()).topics().getFirst().events()).isEqualTo(59);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 60, 120}) // The first batch, the last, and the last that is verified.
  void refusesAnInterruptedBackup(int batches) {
    createSource();
    var left = new AtomicInteger(batches);
    var interrupted =
        new StoreAdmin(
            done -> {
              if (left.decrementAndGet() == 0) {
                throw new CancellationException();
              }
            });

    assertThatThrownBy(() -> interrupted.copy(source.toString(), target.toString()))
        .isInstanceOf(CancellationException.class);

    assertThatThrownBy(() -> admin().verify(target.toString()))
        .hasMessageContaining("incomplete backup");
  }

  @Test
  void neverCopiesOverAStore() throws IOException {
    createSource();
    var before = files();

    for (Path occupied : List.of(source, source.resolve("events"))) {
      assertThatThrownBy(() -> admin().copy(source.toString(), occupied.toString()))
          .hasMessageContaining("already holds a store");
    }
    assertThat(files()).isEqualTo(before);
  }

  private static StoreAdmin admin() {
    return new StoreAdmin(done -> {});
  }

  private static LogStore open(Path dataDirectory) {
    return LogStore.open(
        FileDisk.open(dataDirectory.resolve("events")), new SplittableRandom(1), Disks.SMALL);
  }

  private void createSource() {
    try (LogStore store = open(source)) {
      fill(store);
    }
  }

  private static TopicStore fill(LogStore store) {
    TopicStore topic = store.topic("orders");
    topic.put(NEWEST, Bytes.utf8("40"));
    topic.put(DROPPED, Bytes.utf8("0"));
    appendEvents(topic, FIRST, 1, 40);
    appendEvents(topic, SECOND, 1, 20);
    topic.sync();
    return topic;
  }

  private static void assertIntact(StoreAdmin.Report report) {
    assertThat(report.damagedFiles()).isEmpty();
    assertThat(report.topics())
        .isNotEmpty()
        .allSatisfy(topic -> assertThat(topic.damaged()).isEmpty());
  }

  private SortedMap<Path, Bytes> files() throws IOException {
    SortedMap<Path, Bytes> contents = new TreeMap<>();
    try (var paths = Files.walk(source)) {
      for (Path file : paths.filter(Files::isRegularFile).toList()) {
        contents.put(file, Bytes.wrap(Files.readAllBytes(file)));
      }
    }
    return contents;
  }

  private Path firstFile(String suffix) throws IOException {
    return files().keySet().stream()
        .filter(file -> file.toString().endsWith(suffix))
        .findFirst()
        .orElseThrow();
  }
}
