package io.kaiku.durable.core.log;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.SplittableRandom;

/** A file that holds disk space back from batches, and yields it to state and recovery. */
final class Reserve {
  private static final String FILE = "reserve";
  private static final int CHUNK_BYTES = 64 << 10;

  /** Space is released in parts, because other processes may take what is free. */
  private static final int PARTS = 8;

  /** An action that can be repeated after it has thrown {@link Disk.Full}. */
  interface Write {
    void run() throws IOException;
  }

  private final Disk disk;
  private final long bytes;
  private boolean complete;

  Reserve(Disk disk, long bytes) {
    this.disk = disk;
    this.bytes = bytes;
  }

  /** Grows the file to its full size, or as far as possible and throws {@link Disk.Full}. */
  void restore() throws IOException {
    if (complete) {
      return;
    }
    if (disk.size(FILE) < 0) {
      disk.create(FILE);
    }
    for (long size = disk.size(FILE); size < bytes; size += CHUNK_BYTES) {
      // Zeros would take no space on a file system that compresses.
      var noise = ByteBuffer.allocate(CHUNK_BYTES);
      noise
          .asLongBuffer()
          .put(new SplittableRandom(size).longs(CHUNK_BYTES / Long.BYTES).toArray());
      disk.write(
          FILE,
          size,
          Bytes.wrap(noise.array()).slice(0, (int) Math.min(CHUNK_BYTES, bytes - size)));
    }
    disk.truncate(FILE, bytes);
    disk.sync(FILE);
    complete = true;
  }

  /** Runs a write, and releases space until it succeeds or the reserve is used up. */
  void use(Write write) throws IOException {
    while (true) {
      try {
        write.run();
        return;
      } catch (Disk.Full full) {
        long size = disk.size(FILE);
        if (size <= 0) {
          throw full;
        }
        complete = false;
        disk.truncate(FILE, Math.max(0, size - 1 - Math.max(size, bytes) / PARTS));
        // A journaling file system reuses blocks only after their release has been committed.
        disk.sync(FILE);
      }
    }
  }
}
