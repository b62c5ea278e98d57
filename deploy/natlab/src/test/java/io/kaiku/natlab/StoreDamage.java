package io.kaiku.natlab;

import io.kaiku.lab.bench.process.FileTrees;
import io.kaiku.lab.faults.Participant;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * Damages the files of a keeper's store and Raft log. Each method throws if there is nothing to
 * damage.
 */
final class StoreDamage {
  private static final int SEGMENT_FLIPS = 16;

  private StoreDamage() {}

  /**
   * Flips bits in the oldest segment, and one in the state and in each index. A keeper verifies a
   * whole segment when it finds damage, so one read exposes all flips in the events.
   */
  static void flipBits(Path store) throws IOException {
    flipBits(files(store, ".segment").getFirst(), SEGMENT_FLIPS);
    flipBits(files(store, ".state").getLast(), 1);
    for (Path index : files(store, ".index")) {
      flipBits(index, 1);
    }
  }

  /** Cuts off the second half of the newest segment, of the state, and of each index. */
  static void truncate(Path store) throws IOException {
    halve(files(store, ".segment").getLast());
    halve(files(store, ".state").getLast());
    for (Path index : files(store, ".index")) {
      halve(index);
    }
  }

  /** Cuts off the second half of the entries in the newest segment of a Raft log. */
  static void truncateGroupLog(Path directory) throws IOException {
    Path segment = newestRaftSegment(directory);
    try (var file = new RandomAccessFile(segment.toFile(), "rw")) {
      file.setLength(usedBytes(segment) / 2);
    }
  }

  /** Flips bits among the entries in the newest segment of a Raft log. */
  static void flipBitsInGroupLog(Path directory) throws IOException {
    Path segment = newestRaftSegment(directory);
    flipBits(segment, usedBytes(segment), SEGMENT_FLIPS);
  }

  /** Deletes directories, of which the first is a store. */
  static void wipe(List<Path> directories) throws IOException {
    Lab.require(segmentBytes(directories.getFirst()) > 0, "the store had no events");
    for (Path directory : directories) {
      FileTrees.delete(directory);
    }
  }

  /** Copies the directories of a running keeper at one moment, like a snapshot of its volume. */
  static void backUp(DurableCluster cluster, DurableNode keeper, List<Path> directories) {
    cluster.signal("STOP", List.of(keeper));
    directories.forEach(directory -> Lab.sh("cp -a " + directory + " " + backupOf(directory)));
    cluster.signal("CONT", List.of(keeper));
  }

  /** Replaces directories, of which the first is a store, with their backups. */
  static void rollBack(List<Path> directories) throws IOException {
    Path store = directories.getFirst();
    Lab.require(segmentBytes(backupOf(store)) < segmentBytes(store), "the backup lacks no event");
    for (Path directory : directories) {
      FileTrees.delete(directory);
      Files.move(backupOf(directory), directory);
    }
    // A later power cut must not take what the keeper had synced before the backup.
    Lab.sh("sync --file-system " + store);
  }

  private static Path backupOf(Path directory) {
    return directory.resolveSibling(directory.getFileName() + ".backup");
  }

  private static Path newestRaftSegment(Path directory) throws IOException {
    try (Stream<Path> paths = Files.walk(directory.resolve("log"))) {
      return paths
          .filter(path -> path.getFileName().toString().startsWith("log_"))
          .max(Comparator.comparingLong(path -> path.toFile().lastModified()))
          .orElseThrow(() -> new IllegalStateException(directory + " has no segment"));
    }
  }

  /** Returns the size of a file without the zeros that have been preallocated at its end. */
  private static int usedBytes(Path file) throws IOException {
    byte[] content = Files.readAllBytes(file);
    int size = content.length;
    while (size > 0 && content[size - 1] == 0) {
      size--;
    }
    return size;
  }

  /** Returns the size of the topic's events in a store. */
  static long segmentBytes(Path store) throws IOException {
    return files(store, ".segment").stream().mapToLong(file -> file.toFile().length()).sum();
  }

  private static void flipBits(Path path, int count) throws IOException {
    flipBits(path, Files.size(path), count);
  }

  private static void flipBits(Path path, long size, int count) throws IOException {
    try (var file = new RandomAccessFile(path.toFile(), "rw")) {
      Lab.require(size > count, path + " is too small to be damaged");
      for (int i = 1; i <= count; i++) {
        long position = size * i / (count + 1);
        file.seek(position);
        int value = file.read();
        file.seek(position);
        file.write(value ^ (1 << (i % 8)));
      }
    }
  }

  private static void halve(Path path) throws IOException {
    try (var file = new RandomAccessFile(path.toFile(), "rw")) {
      Lab.require(file.length() > 0, path + " is empty");
      file.setLength(file.length() / 2);
    }
  }

  /** Returns the topic's files with a suffix, the oldest first. */
  private static List<Path> files(Path store, String suffix) throws IOException {
    try (Stream<Path> paths = Files.walk(store)) {
      return paths
          .filter(
              path -> store.relativize(path).toString().startsWith(Participant.DURABLE_TOPIC + "-"))
          .filter(path -> path.toString().endsWith(suffix))
          .sorted()
          .toList();
    }
  }
}
