package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;

/** The directory of one task, whose files are named {@code <period>.<kind>}. */
final class PeriodFiles {
  private static final String TEMPORARY = "temporary";
  private static final int CHECKSUM_BYTES = 8;
  private static final int MAX_FILE_BYTES = 64 << 10;

  private final Disk disk;
  private final String directory;

  /** Opens the directory. It syncs first, so that no decision rests on a name that may vanish. */
  PeriodFiles(Disk disk, TaskConfig task) throws IOException {
    this.disk = disk;
    this.directory = task.id().hex();
    if (!disk.list("").contains(directory)) {
      disk.createDirectory(directory);
    }
    disk.syncDirectory("");
    disk.syncDirectory(directory);
  }

  /** Returns the periods that have a file of this kind. */
  NavigableSet<Long> periods(String kind) throws IOException {
    NavigableSet<Long> periods = new TreeSet<>();
    for (String name : disk.list(directory)) {
      if (name.matches("-?\\d{1,15}\\." + kind)) {
        periods.add(Long.parseLong(name.substring(0, name.indexOf('.'))));
      }
    }
    return periods;
  }

  String path(long period, String kind) {
    return directory + "/" + period + "." + kind;
  }

  /** Creates a small file atomically and durably. */
  void put(long period, String kind, Bytes content) throws IOException {
    String temporary = directory + "/" + TEMPORARY;
    disk.delete(temporary);
    disk.create(temporary);
    disk.write(temporary, 0, checksumOf(content).concat(content));
    publish(temporary, path(period, kind));
  }

  /** Creates a file like {@link #put}, and then deletes all others of its kind. */
  void putOnly(long period, String kind, Bytes content) throws IOException {
    put(period, kind, content);
    for (long older : periods(kind).headSet(period)) {
      delete(older, kind);
    }
  }

  /** Returns what {@link #put} has written, or empty if the file is damaged. */
  Optional<Bytes> get(long period, String kind) throws IOException {
    Bytes file = disk.read(path(period, kind), 0, MAX_FILE_BYTES);
    Bytes content = file.slice(Math.min(CHECKSUM_BYTES, file.size()));
    return file.startsWith(checksumOf(content)) ? Optional.of(content) : Optional.empty();
  }

  /** Makes a file durable under a new name. */
  void publish(String from, String to) throws IOException {
    disk.sync(from);
    disk.rename(from, to);
    disk.syncDirectory(directory);
  }

  void delete(long period, String kind) throws IOException {
    disk.delete(path(period, kind));
  }

  private static Bytes checksumOf(Bytes content) {
    return Sha256.of(content).slice(0, CHECKSUM_BYTES);
  }
}
