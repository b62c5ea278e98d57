package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog.Snapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the latest snapshot. It lies outside Ratis's directory for snapshots, which Ratis replaces
 * in two steps and without a sync. Thread-safe.
 */
final class SnapshotStore {
  private final LogDirectory directory;
  private volatile @Nullable SnapshotInfo latest;
  private volatile long previousIndex = -1;

  SnapshotStore(LogDirectory directory, @Nullable SnapshotFile file) {
    this.directory = directory;
    this.latest = file == null ? null : infoOf(file.path(), file);
  }

  /** Returns the verified snapshot with the highest index, or null. */
  static @Nullable SnapshotFile find(LogDirectory directory) throws IOException {
    Optional<Path> path =
        LogVolume.list(directory.snapshots()).stream()
            .filter(file -> file.getFileName().toString().matches("\\d{1,18}"))
            .max(Comparator.comparingLong(file -> Long.parseLong(file.getFileName().toString())));
    return path.isEmpty() ? null : SnapshotFile.verify(path.get());
  }

  private static SnapshotInfo infoOf(Path path, SnapshotFile file) {
    return new SingleFileSnapshotInfo(new FileInfo(path, null), file.termIndex());
  }

  @Nullable SnapshotInfo latest() {
    return latest;
  }

  /** Returns the index of the latest snapshot, or -1. */
  long index() {
    SnapshotInfo info = latest;
    return info == null ? -1 : info.getIndex();
  }

  /** Returns the index of the snapshot that this instance has last replaced, or -1. */
  long previousIndex() {
    return previousIndex;
  }

  synchronized void save(Snapshot snapshot, LogEntryProto configuration) throws IOException {
    Path draft = directory.snapshots().resolve("draft");
    try {
      adopt(SnapshotFile.write(draft, snapshot, configuration));
    } finally {
      Files.deleteIfExists(draft);
    }
  }

  /** Moves a file into the store durably, unless the store has a later snapshot. */
  synchronized void adopt(SnapshotFile file) throws IOException {
    if (file.index() > index()) {
      Path target = pathOf(file.index());
      directory.volume().publish(file.path(), target);
      previousIndex = index();
      latest = infoOf(target, file);
      deleteOthers();
    }
  }

  synchronized void deleteOthers() throws IOException {
    for (Path file : LogVolume.list(directory.snapshots())) {
      if (!file.equals(pathOf(index()))) {
        Files.delete(file);
      }
    }
  }

  synchronized void verify() throws IOException {
    SnapshotFile.verify(pathOf(index()));
  }

  private Path pathOf(long index) {
    return directory.snapshots().resolve(Long.toString(index));
  }
}
