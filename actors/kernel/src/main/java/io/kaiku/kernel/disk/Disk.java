package io.kaiku.kernel.disk;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One directory tree, with the durability rules of POSIX. Not thread-safe; any method may block.
 *
 * <p>Paths are relative to the root, which is the empty path, and use {@code /} as the separator.
 * Changes are visible at once. The content and size of a file are durable after {@link #sync}, and
 * its name after {@link #syncDirectory} of its parent. A crash keeps any subset of the other
 * changes, and may tear a write, but never alters bytes that were not written.
 *
 * <p>{@code toString} names the location, for error messages.
 */
public interface Disk extends AutoCloseable {

  /** Returns the names of the files and directories in a directory, sorted. */
  List<String> list(String directory) throws IOException;

  /** Creates a directory, which must not exist. */
  void createDirectory(String directory) throws IOException;

  /** Creates an empty file, which must not exist. */
  void create(String file) throws IOException;

  /** Returns the size of a file, or -1 if it does not exist. */
  long size(String file) throws IOException;

  /** Returns bytes of a file; fewer than requested only if the file ends before. */
  Bytes read(String file, long position, int length) throws IOException;

  /** Writes to an existing file. If it throws, a part of the data may have been written. */
  void write(String file, long position, Bytes data) throws IOException;

  /** Shortens a file. It has no effect if the file is not longer than this. */
  void truncate(String file, long size) throws IOException;

  /**
   * Makes the content and size of a file durable. After a failure, the unsynced data may stay
   * readable although no later sync writes it.
   */
  void sync(String file) throws IOException;

  /** Syncs several files in any order, or at the same time. */
  default void syncAll(List<String> files) throws IOException {
    for (String file : files) {
      sync(file);
    }
  }

  /**
   * Starts to write a file out without waiting, so that its next {@link #sync} is short. It
   * promises nothing. If the writing fails, that sync or an earlier call throws.
   */
  default void flush(String file) throws IOException {}

  /** Starts a {@link #sync} of what has been written so far. It may wait for the previous one. */
  default void startSync(String file) throws IOException {
    sync(file);
  }

  /** Returns whether the sync that was started is still under way, or throws its failure. */
  default boolean isSyncing(String file) throws IOException {
    return false;
  }

  /** Makes the names in a directory durable. */
  void syncDirectory(String directory) throws IOException;

  /** Renames a file or a directory atomically, within its parent. The new name must not exist. */
  void rename(String from, String to) throws IOException;

  /** Deletes a file or an empty directory if it exists. */
  void delete(String file) throws IOException;

  /** Releases open files and locks, without syncing. Idempotent. */
  @Override
  void close();

  /**
   * A write, creation or rename failed for lack of space, and may succeed later. No other operation
   * throws it.
   */
  final class Full extends IOException {
    private static final long serialVersionUID = 1;

    public Full(String message, @Nullable Throwable cause) {
      super(message, cause);
    }
  }
}
