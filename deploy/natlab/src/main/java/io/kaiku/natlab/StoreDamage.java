package io.kaiku.natlab;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Damages the files of a keeper's store. Each method throws if there is nothing to damage. */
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

  /** Returns the size of the segments. */
  static long segmentBytes(Path store) throws IOException {
    return files(store, ".segment").stream().mapToLong(file -> file.toFile().length()).sum();
  }

  private static void flipBits(Path path, int count) throws IOException {
    try (var file = new RandomAccessFile(path.toFile(), "rw")) {
      long size = file.length();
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
          .filter(path -> store.relativize(path).toString().startsWith(DurableCluster.TOPIC + "-"))
          .filter(path -> path.toString().endsWith(suffix))
          .sorted()
          .toList();
    }
  }
}
