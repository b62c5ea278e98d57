package io.kaiku.durable.file;

import io.kaiku.kernel.bytes.Bytes;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/**
 * An open file that survives interrupts, which would close a {@code FileChannel}. Reads and writes
 * use a {@link RandomAccessFile}. That lacks fdatasync, so syncs use an {@link
 * AsynchronousFileChannel}, whose {@code force} runs on the caller's thread.
 */
final class OpenFile {
  private final Path path;
  private final RandomAccessFile file;

  /** Opened before the first change, because Linux reports only later write errors to it. */
  private @Nullable AsynchronousFileChannel syncChannel;

  private boolean dirty;

  OpenFile(Path path) throws IOException {
    this.path = path;
    checkExists();
    this.file = new RandomAccessFile(path.toFile(), "rw");
  }

  boolean isDirty() {
    return dirty;
  }

  Bytes read(long position, int length) throws IOException {
    byte[] data = new byte[length];
    file.seek(position);
    int size = 0;
    while (size < length) {
      int read = file.read(data, size, length - size);
      if (read < 0) {
        break;
      }
      size += read;
    }
    return Bytes.wrap(data, 0, size);
  }

  void write(long position, Bytes data) throws IOException {
    beginChange();
    file.seek(position);
    file.write(data.array(), data.offset(), data.size());
  }

  void truncate(long size) throws IOException {
    if (size < file.length()) {
      beginChange();
      file.setLength(size);
    }
  }

  void sync() throws IOException {
    beginChange().force(false);
    // Writing and syncing succeed on a file that has been deleted.
    checkExists();
    dirty = false;
  }

  void close() {
    closeQuietly(file);
    if (syncChannel != null) {
      closeQuietly(syncChannel);
    }
  }

  static void closeQuietly(Closeable file) {
    try {
      file.close();
    } catch (IOException e) {
      // The descriptor is released in any case, and only a sync promises durability.
    }
  }

  /** Opens the second descriptor, unless it is open. */
  AsynchronousFileChannel openForChanges() throws IOException {
    if (syncChannel == null) {
      syncChannel = AsynchronousFileChannel.open(path, StandardOpenOption.WRITE);
    }
    return syncChannel;
  }

  private AsynchronousFileChannel beginChange() throws IOException {
    AsynchronousFileChannel channel = openForChanges();
    dirty = true;
    return channel;
  }

  private void checkExists() throws IOException {
    if (!Files.exists(path)) {
      throw new NoSuchFileException(path.toString());
    }
  }
}
