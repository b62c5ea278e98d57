package io.kaiku.keepergroup;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Records syncs, and lets a test stall them or fill the disk. */
final class FaultyVolume extends LogVolume {
  final List<String> synced = new CopyOnWriteArrayList<>();
  volatile boolean isFull;

  volatile Path smallDisk;
  volatile Runnable beforeSync = () -> {};

  @Override
  void sync(Path path) throws IOException {
    beforeSync.run();
    if (isFull) {
      throw new IOException("No space left on device");
    }
    synced.add(path.getFileName().toString());
  }

  @Override
  long usableBytes(Path directory) {
    return isFull ? 0 : directory.equals(smallDisk) ? 1 << 20 : Long.MAX_VALUE;
  }
}
