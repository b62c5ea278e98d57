package io.kaiku.durable.core.log;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import io.kaiku.simkit.SimDisk;
import java.io.IOException;
import java.util.List;

/** Inspects and damages the files of a store. */
public final class Disks {

  /** Sizes at which a short test fills many segments and evicts indexes. */
  public static final LogStore.Options SMALL = new LogStore.Options(2_048, 8_192, 4_096);

  private Disks() {}

  public static Bytes content(Disk disk, String file) throws IOException {
    return disk.read(file, 0, (int) disk.size(file));
  }

  /** Returns the position of the first copy of some bytes, or -1. */
  public static int indexOf(Bytes content, Bytes wanted) {
    for (int i = 0; i < content.size(); i++) {
      if (content.slice(i).startsWith(wanted)) {
        return i;
      }
    }
    return -1;
  }

  static List<String> files(SimDisk disk, String suffix) {
    return disk.files().stream().filter(file -> file.endsWith(suffix)).toList();
  }

  /** Flips a bit in the first stored copy of some bytes. */
  static void damage(SimDisk disk, Bytes stored) throws IOException {
    for (String file : disk.files()) {
      int position = indexOf(content(disk, file), stored);
      if (position >= 0) {
        disk.flipBit(file, 8L * position);
        return;
      }
    }
    throw new AssertionError("the bytes are not stored");
  }
}
