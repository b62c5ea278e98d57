package io.kaiku.durable.core.log;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** A small value that never changes, kept in two files so that damage to one does not lose it. */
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

  private static void write(RecordFile copy, Bytes value) throws IOException {
    Disk disk = copy.disk();
    if (disk.size(copy.path()) < 0) {
      disk.create(copy.path());
    }
    disk.write(copy.path(), 0, copy.encode(0, Bytes.EMPTY, value));
    disk.sync(copy.path());
  }
}
