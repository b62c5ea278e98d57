package io.kaiku.durable.file;

import static io.kaiku.durable.core.store.Batches.appendEvents;
import static io.kaiku.durable.core.store.Batches.event;
import static io.kaiku.durable.core.store.Batches.readAll;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.core.log.Disks;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.EventStoreContract;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a log store on real files. */
class FileStoreTest extends EventStoreContract {
  private final SplittableRandom random = new SplittableRandom(1);
  private final Path parent;
  private final Path directory;
  private @Nullable FileDisk disk;

  FileStoreTest(@TempDir Path parent) {
    this.parent = parent;
    this.directory = parent.resolve("data/store");
  }

  @Override
  protected EventStore open() {
    disk = FileDisk.open(directory);
    return LogStore.open(disk, random, Disks.SMALL);
  }

  @Override
  protected void crash() {
    if (disk != null) {
      disk.close();
    }
  }

  @Override
  protected void damage(Bytes stored) throws IOException {
    damage(directory, stored);
  }

  static void damage(Path directory, Bytes stored) throws IOException {
    for (Path file : files(directory)) {
      byte[] content = Files.readAllBytes(file);
      int position = Disks.indexOf(Bytes.wrap(content), stored);
      if (position >= 0) {
        content[position] ^= 1;
        Files.write(file, content);
      }
    }
  }

  @Test
  void anInterruptDoesNotCloseASharedFile() throws Exception {
    topic.append(event(A, 1));
    Thread.currentThread().interrupt();
    try {
      appendEvents(topic, A, 2, 30);
      topic.put(KEY, KEY);
      topic.sync();
      assertThat(readAll(topic)).hasSize(30);
      crashAndReopen();
    } finally {
      assertThat(Thread.interrupted()).as("the interrupt is kept").isTrue();
    }
    topic.append(event(A, 31));
    topic.sync();
    assertThat(readAll(topic)).hasSize(31);
  }

  @Test
  void refusesASecondOpenerInThisProcessByAnyPath() throws IOException {
    Path link = Files.createSymbolicLink(parent.resolve("link"), directory);
    for (Path path : List.of(directory, link)) {
      assertThatThrownBy(() -> FileDisk.open(path))
          .isInstanceOf(StoreException.Failed.class)
          .hasMessageContaining("already open in this process");
    }
  }

  @Test
  void keepsALimitedNumberOfFilesOpen() throws IOException {
    try (FileDisk other = FileDisk.open(parent.resolve("other"), 8)) {
      for (int i = 0; i < 11; i++) {
        other.create("file" + i);
        other.write("file" + i, 0, KEY);
      }
      assertThat(other.read("file0", 1, 10)).isEqualTo(KEY.slice(1));
      assertThat(other.openFiles()).isEqualTo(8);
    }
  }

  @Test
  void onlyUnsyncedFilesStayOpenBeyondTheCache() throws IOException {
    try (FileDisk other = FileDisk.open(parent.resolve("other"), 1_000)) {
      for (int i = 0; i < FileDisk.CACHED_FILES + 3; i++) {
        other.create("file" + i);
        other.write("file" + i, 0, KEY);
      }
      assertThat(other.openFiles()).isEqualTo(FileDisk.CACHED_FILES + 3);
      other.syncAll(other.list("").subList(0, 10));
      other.create("next");
      other.write("next", 0, KEY);
      assertThat(other.openFiles()).isEqualTo(FileDisk.CACHED_FILES);
    }
  }

  @Test
  void theFailureOfASyncOnAnotherThreadIsReported() throws IOException {
    try (FileDisk other = FileDisk.open(parent.resolve("other"))) {
      for (String name : List.of("intact", "lost")) {
        other.create(name);
        other.write(name, 0, KEY);
      }
      Files.delete(parent.resolve("other/lost"));
      other.flush("lost");
      assertThatThrownBy(() -> other.syncAll(List.of("intact", "lost")))
          .hasMessageEndingWith("lost");

      // A new sync would succeed now, as it does on Linux after an error has been reported.
      Files.createFile(parent.resolve("other/lost"));
      assertThatThrownBy(() -> other.sync("lost")).hasMessageEndingWith("lost");
    }
  }

  @Test
  void largeFilesAreClosedAfterTheirDeletion() throws IOException {
    try (FileDisk other = FileDisk.open(parent.resolve("other"))) {
      other.createDirectory("topic");
      for (int i = 0; i < 10; i++) {
        other.create("topic/large");
        assertThat(other.read("topic/large", 0, 1)).isEqualTo(Bytes.EMPTY);
        other.write("topic/large", 2 << 20, KEY);
        other.flush("topic/large");
        other.delete("topic/large");
      }
      other.delete("topic");
      assertThat(other.list("")).isEmpty();
      assertThat(other.openFiles()).isZero();
    }
  }

  @Test
  void doesNotAcknowledgeWritesToADeletedFile() throws IOException {
    topic.append(event(A, 1));
    for (Path file : files(directory)) {
      Files.delete(file);
    }
    assertThatThrownBy(topic::sync)
        .isInstanceOf(StoreException.Failed.class)
        .hasMessageContaining(".segment");
  }

  @Test
  void aNewDirectoryIsPrivate() throws IOException {
    assertThat(Files.getPosixFilePermissions(directory))
        .isEqualTo(PosixFilePermissions.fromString("rwx------"));
  }

  @Test
  void aRefusedDirectoryIsUnlocked() throws IOException {
    Path file = Files.createFile(parent.resolve("thesis.tex"));
    for (int attempt = 0; attempt < 2; attempt++) {
      assertThatThrownBy(() -> LogStore.open(FileDisk.open(parent), random, Disks.SMALL))
          .hasMessageContaining("the directory is not empty");
    }
    assertThatThrownBy(() -> FileDisk.open(file))
        .isInstanceOf(StoreException.Failed.class)
        .hasMessageContaining("needs a writable directory");
  }

  private static List<Path> files(Path directory) throws IOException {
    try (var paths = Files.walk(directory)) {
      return paths.filter(Files::isRegularFile).toList();
    }
  }
}
