package io.kaiku.durable.file;

import io.kaiku.durable.core.store.StoreException;
import java.io.IOException;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.Map;

/** An exclusive lock on a directory, which the operating system releases when the process ends. */
final class DirectoryLock {
  static final String FILE = "kaiku-store.lock";

  /**
   * The open lock files. Closing any descriptor of a file releases the POSIX locks of the whole
   * process on it, so an attempt that collides within this JVM must not close one.
   */
  private static final Map<Path, AsynchronousFileChannel> CHANNELS = new HashMap<>();

  private final Path directory;

  private DirectoryLock(Path directory) {
    this.directory = directory;
  }

  /** Locks a directory, given by its real path. */
  static DirectoryLock acquire(Path directory) throws IOException {
    synchronized (CHANNELS) {
      AsynchronousFileChannel channel = CHANNELS.get(directory);
      if (channel == null) {
        channel =
            AsynchronousFileChannel.open(
                directory.resolve(FILE), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        CHANNELS.put(directory, channel);
      }
      var lock = new DirectoryLock(directory);
      try {
        if (channel.tryLock() != null) {
          return lock;
        }
      } catch (OverlappingFileLockException e) {
        throw inUse(directory, "this");
      } catch (IOException e) {
        lock.release();
        throw e;
      }
      lock.release();
      throw inUse(directory, "another");
    }
  }

  void release() {
    synchronized (CHANNELS) {
      AsynchronousFileChannel channel = CHANNELS.remove(directory);
      if (channel != null) {
        OpenFile.closeQuietly(channel);
      }
    }
  }

  private static StoreException inUse(Path directory, String process) {
    return new StoreException.Failed(
        "the store in "
            + directory
            + " is already open in "
            + process
            + " process; give each keeper a directory of its own",
        null);
  }
}
