package io.kaiku.durable.core.log;

import io.kaiku.durable.core.store.StateMap;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The state of a topic as a log of changes. Compaction writes the current values to a new file,
 * which replaces the old one by its higher number.
 *
 * <p>The body of a record is the key followed by the value. Its metadata is the size of the key (4
 * bytes), and a byte that is 0 for a removal and otherwise 1.
 */
final class StateLog {
  private static final String SUFFIX = ".state";
  private static final String TEMPORARY = "/state.tmp";

  /** About how much garbage the logs of all topics hold together, beyond their least slack. */
  private static final long SHARED_SLACK = 32 << 20;

  private static final long LEAST_SLACK = 4 << 10;

  private final Volume volume;
  private final Disk disk;
  private final String directory;
  private final StateMap values = new StateMap();

  /** The garbage that a busy log may hold. It must fit the reserve several times. */
  private final long slack;

  /** Null until the first change, so that opening needs no space. */
  private @Nullable RecordFile file;

  private long number;
  private long end;
  private long retryCompactionAt;

  /** The value of {@link Volume#stateBytesLogged} at the last compaction. */
  private long compactedAt;

  private boolean dirty;

  /** Whether a sync has been started whose outcome is not known yet. */
  private boolean isSyncing;

  private @Nullable String damagedFile;

  /** Recovers the state from a directory whose listing is durable. */
  StateLog(Volume volume, String directory, List<String> listing) throws IOException {
    this.volume = volume;
    this.disk = volume.disk;
    this.directory = directory;
    this.slack = Math.min(volume.options.segmentBytes(), volume.options.reserveBytes() / 16);
    disk.delete(directory + TEMPORARY);
    for (FileName name : FileName.select(listing, SUFFIX)) {
      if (file != null) {
        disk.delete(file.path());
      }
      file = name.file(disk, directory, SUFFIX);
      number = name.number();
    }
    if (file != null) {
      recover(file);
    } else if (!FileName.select(listing, Segment.SUFFIX).isEmpty()) {
      // A keeper stores its manifest before its first batch.
      damagedFile = directory + "/*" + SUFFIX;
    }
  }

  /** Replays a file. It cuts off damage at the end, and replaces a file with damage elsewhere. */
  private void recover(RecordFile found) throws IOException {
    long size = disk.size(found.path());
    long[] intactBytes = {0};
    end =
        found.recover(
            volume.reserve,
            entry -> {
              intactBytes[0] += entry.encoded().size();
              replay(entry);
            },
            metadata -> {});
    volume.stateBytesLogged += end;
    if (intactBytes[0] < size) {
      damagedFile = found.path();
    }
    if (intactBytes[0] < end) {
      compactIfItFits();
    }
  }

  Optional<String> damagedFile() {
    return Optional.ofNullable(damagedFile);
  }

  StateMap values() {
    return values;
  }

  void put(Bytes key, @Nullable Bytes value) throws IOException {
    if (file != null && end > Math.max(retryCompactionAt, 2 * values.bytes() + slackOf(file))) {
      compactIfItFits();
    }
    volume.reserve.use(
        () -> {
          int size = append(file == null ? compact() : file, end, key, value);
          end += size;
          volume.stateBytesLogged += size;
        });
    dirty = true;
    values.put(key, value);
  }

  void takeUnsynced(List<String> files) {
    if ((dirty || isSyncing) && file != null) {
      files.add(file.path());
      dirty = false;
      isSyncing = false;
    }
  }

  void startSync() throws IOException {
    if (dirty && file != null) {
      disk.startSync(file.path());
      dirty = false;
      isSyncing = true;
    }
  }

  boolean isSyncing() throws IOException {
    isSyncing = isSyncing && file != null && disk.isSyncing(file.path());
    return isSyncing;
  }

  /**
   * Returns the garbage that is tolerated now. A log loses its slack once the store has logged
   * about {@link #SHARED_SLACK} since its compaction, so thousands of quiet topics stay small while
   * a busy one is rarely compacted. The salt keeps equal topics from being compacted at the same
   * time.
   */
  private long slackOf(RecordFile current) {
    long lifetime = SHARED_SLACK / 2 + Math.floorMod(current.salt(), SHARED_SLACK);
    return volume.stateBytesLogged - compactedAt < lifetime ? slack : Math.min(slack, LEAST_SLACK);
  }

  private void compactIfItFits() throws IOException {
    try {
      volume.reserve.use(this::compact);
    } catch (Disk.Full full) {
      // The old file stays usable, and single changes may still fit.
      retryCompactionAt = end + slack;
    }
  }

  private RecordFile compact() throws IOException {
    RecordFile next =
        new FileName(number + 1, volume.random.nextLong()).file(disk, directory, SUFFIX);
    var temporary = new RecordFile(disk, directory + TEMPORARY, next.salt());
    long size = 0;
    try {
      disk.create(temporary.path());
      for (var entry : values.snapshot().entrySet()) {
        size += append(temporary, size, entry.getKey(), entry.getValue());
      }
      if (size > 0) {
        disk.sync(temporary.path());
      }
      disk.rename(temporary.path(), next.path());
    } catch (Disk.Full full) {
      disk.delete(temporary.path());
      throw full;
    }
    disk.syncDirectory(directory);
    RecordFile old = file;
    file = next;
    number++;
    end = size;
    retryCompactionAt = 0;
    compactedAt = volume.stateBytesLogged;
    dirty = false;
    isSyncing = false;
    if (old != null) {
      disk.delete(old.path());
    }
    return next;
  }

  private static int append(RecordFile target, long position, Bytes key, @Nullable Bytes value)
      throws IOException {
    var metadata = ByteBuffer.allocate(5).putInt(key.size()).put((byte) (value == null ? 0 : 1));
    return target.append(
        position, Bytes.wrap(metadata.array()), value == null ? key : key.concat(value));
  }

  private void replay(RecordFile.Entry entry) {
    Bytes metadata = entry.metadata();
    Bytes body = entry.body();
    if (metadata.size() == 5 && metadata.beU32(0) <= body.size()) {
      int keySize = metadata.beInt(0);
      values.put(body.slice(0, keySize), metadata.at(4) == 0 ? null : body.slice(keySize));
    }
  }
}
