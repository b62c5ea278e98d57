package io.kaiku.durable.core.log;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** A small value of a fixed size, kept in two files so that damage to one does not lose it. */
final class Marker {
  private final List<RecordFile> copies;

  Marker(Disk disk, String path) {
    copies = List.of(new RecordFile(disk, path + ".1", 0), new RecordFile(disk, path + ".2", 0));
  }

  /** Returns the values of the intact copies. */
  List<Bytes> read() throws IOException {
    List<Bytes> values = new ArrayList<>();
    for (RecordFile copy : copies) {
      RecordFile.Entry entry = copy.read(0);
      if (entry != null) {
        values.add(entry.body());
      }
    }
    return values;
  }

  /**
   * Writes and syncs both copies, or one if there is no space for more. Intact copies are written
   * too, because they may exist only in the page cache. The caller syncs the directory.
   */
  void write(Bytes value, Reserve reserve) throws IOException {
    int failed = 0;
    for (RecordFile copy : copies) {
      try {
        reserve.use(() -> write(copy, value));
      } catch (Disk.Full full) {
        if (++failed == copies.size()) {
          throw full;
        }
      }
    }
  }

  /**
   * Replaces the copies that do not hold a value. Each gets its name only after its sync, so a copy
   * that looks intact later is durable. The caller syncs the directory.
   */
  void repair(Bytes value, Reserve reserve) throws IOException {
    for (RecordFile copy : copies) {
      RecordFile.Entry entry = copy.read(0);
      if (entry == null || !entry.body().equals(value)) {
        Disk disk = copy.disk();
        var temporary = new RecordFile(disk, copy.path() + ".tmp", 0);
        disk.delete(copy.path());
        reserve.use(() -> write(temporary, value));
        reserve.use(() -> disk.rename(temporary.path(), copy.path()));
      }
    }
  }

  /**
   * Changes a marker in the root whose intact copies are durable. One copy stays intact at all
   * times, because a damaged one is written first.
   */
  void replace(Bytes value, Reserve reserve) throws IOException {
    for (RecordFile copy : copies.getLast().read(0) == null ? copies.reversed() : copies) {
      reserve.use(() -> write(copy, value));
      copy.disk().syncDirectory("");
    }
  }

  private static void write(RecordFile copy, Bytes value) throws IOException {
    Disk disk = copy.disk();
    if (disk.size(copy.path()) < 0) {
      disk.create(copy.path());
    }
    disk.write(copy.path(), 0, copy.encode(0, Bytes.EMPTY, value));
    disk.sync(copy.path());
  }
}
