package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** The file operations on which durability depends. Tests override them to inject faults. */
class LogVolume {
  private static final boolean SYNCS_DIRECTORIES =
      !System.getProperty("os.name").startsWith("Windows");

  /** The JDK copies each read and write through native memory of the same size. */
  static final int CHUNK_BYTES = 256 << 10;

  /** Makes the content of a file, or the names in a directory, durable. */
  void sync(Path path) throws IOException {
    boolean isDirectory = Files.isDirectory(path);
    if (!isDirectory || SYNCS_DIRECTORIES) {
      try (var channel =
          FileChannel.open(
              path, isDirectory ? StandardOpenOption.READ : StandardOpenOption.WRITE)) {
        channel.force(true);
      }
    }
  }

  /**
   * A {@code FileStore} reads the table of mounts, so it is asked only to tell an error from a full
   * disk.
   */
  long usableBytes(Path directory) throws IOException {
    long bytes = directory.toFile().getUsableSpace();
    return bytes > 0 ? bytes : Files.getFileStore(directory).getUsableSpace();
  }

  long totalBytes(Path directory) {
    return directory.toFile().getTotalSpace();
  }

  /** Gives a complete file its final name, durably. */
  final void publish(Path file, Path target) throws IOException {
    sync(file);
    Files.move(file, target, StandardCopyOption.ATOMIC_MOVE);
    sync(Objects.requireNonNull(target.getParent()));
  }

  /** Returns the entries of a directory, or none if it does not exist. */
  static List<Path> list(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.toList();
    } catch (NoSuchFileException e) {
      return List.of();
    }
  }

  /** Returns the content of a file, or no bytes if it does not exist. */
  static Bytes read(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return read(in, Math.toIntExact(Files.size(file)));
    } catch (NoSuchFileException e) {
      return Bytes.EMPTY;
    }
  }

  static Bytes read(InputStream in, int size) throws IOException {
    var data = new DataInputStream(in);
    byte[] content = new byte[size];
    for (int at = 0; at < size; at += CHUNK_BYTES) {
      data.readFully(content, at, Math.min(CHUNK_BYTES, size - at));
    }
    return Bytes.wrap(content);
  }

  static void write(OutputStream out, Bytes content) throws IOException {
    for (int at = 0; at < content.size(); at += CHUNK_BYTES) {
      out.write(content.array(), content.offset() + at, Math.min(CHUNK_BYTES, content.size() - at));
    }
  }
}
