package io.kaiku.durable.file;

import io.kaiku.kernel.bytes.Bytes;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/**
 * An open file that survives interrupts, which would close a {@code FileChannel}. Reads and writes
 * use a {@link RandomAccessFile}. That lacks fdatasync, so syncs use an {@link
 * AsynchronousFileChannel}, whose {@code force} runs on the caller's thread.
 */
final class OpenFile {
  private final Path path;

  /** Null on a file system other than the default one, where the channel does everything. */
  private final @Nullable RandomAccessFile file;

  /** Opened before the first change, because Linux reports only later write errors to it. */
  private @Nullable AsynchronousFileChannel syncChannel;

  /** Whether the file has changed since the start of its last sync. */
  private boolean dirty;

  /** A sync on another thread, until its outcome has been taken. */
  private @Nullable Future<Boolean> background;

  OpenFile(Path path) throws IOException {
    this.path = path;
    checkExists();
    this.file =
        path.getFileSystem().equals(FileSystems.getDefault())
            ? new RandomAccessFile(path.toFile(), "rw")
            : null;
  }

  boolean isDirty() {
    return dirty || background != null;
  }

  Bytes read(long position, int length) throws IOException {
    byte[] data = new byte[length];
    int size = 0;
    while (size < length) {
      int read = readSome(position + size, data, size);
      if (read < 0) {
        break;
      }
      size += read;
    }
    return Bytes.wrap(data, 0, size);
  }

  private int readSome(long position, byte[] data, int offset) throws IOException {
    if (file == null) {
      return await(openForChanges().read(ByteBuffer.wrap(data).position(offset), position));
    }
    file.seek(position);
    return file.read(data, offset, data.length - offset);
  }

  void write(long position, Bytes data) throws IOException {
    AsynchronousFileChannel channel = beginChange();
    if (file == null) {
      for (int written = 0; written < data.size(); ) {
        written += await(channel.write(data.slice(written).asByteBuffer(), position + written));
      }
    } else {
      file.seek(position);
      file.write(data.array(), data.offset(), data.size());
    }
  }

  /** Waits for an operation, and keeps an interrupt for the caller. */
  private static <T> T await(Future<T> operation) throws IOException {
    try {
      return operation.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e);
    } catch (InterruptedException e) {
      try {
        return await(operation);
      } finally {
        Thread.currentThread().interrupt();
      }
    }
  }

  void truncate(long size) throws IOException {
    if (size < openForChanges().size()) {
      beginChange().truncate(size);
    }
  }

  void sync() throws IOException {
    awaitSync();
    force(openForChanges());
    dirty = false;
  }

  /** Starts a sync on another thread, after the previous one has ended. */
  void startSync(ExecutorService threads) throws IOException {
    awaitSync();
    AsynchronousFileChannel channel = openForChanges();
    background =
        threads.submit(
            () -> {
              force(channel);
              return true;
            });
    dirty = false;
  }

  boolean isSyncing() {
    return background != null && !background.isDone();
  }

  /** Waits for a sync that was started, and throws its failure, which Linux reports only once. */
  void awaitSync() throws IOException {
    if (background != null) {
      var unused = await(background);
      background = null;
    }
  }

  private void force(AsynchronousFileChannel channel) throws IOException {
    channel.force(false);
    // Writing and syncing succeed on a file that has been deleted.
    checkExists();
  }

  void close() {
    if (file != null) {
      closeQuietly(file);
    }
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
      syncChannel =
          AsynchronousFileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE);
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
