package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog.Event;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Properties;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.util.FileUtils;
import org.jspecify.annotations.Nullable;

/**
 * Checks the files of a log before Ratis sees them, and removes what a crash has left incomplete.
 * Ratis would accept a log that has lost acknowledged entries, and reject one whose last,
 * unacknowledged write is torn. An instance is used once.
 */
final class LogRecovery {
  /**
   * An intact log.
   *
   * @param isAlone whether the group has only one voter, as far as the log shows
   */
  record Result(ReplicaIdentity identity, @Nullable SnapshotFile snapshot, boolean isAlone) {}

  private final LogDirectory directory;
  private final ReplicaIdentity identity;
  private final Path segmentDirectory;
  private final @Nullable SnapshotFile snapshot;
  private final long snapshotIndex;
  private final Watermark.Bound bound;
  private final List<SegmentFile> segments;

  /** The number of leading segments that the snapshot replaces. */
  private int obsolete;

  private long lastIndex = -1;
  private long lastTerm;
  private boolean isAlone;

  /**
   * Whether the segments hold a deposed leader's entries, which a received snapshot contradicts.
   */
  private boolean diverges;

  private Bytes intactTail = Bytes.EMPTY;

  LogRecovery(LogDirectory directory, ReplicaIdentity identity) throws IOException {
    this.directory = directory;
    this.identity = identity;
    this.segmentDirectory = directory.segments(identity);
    this.snapshot = SnapshotStore.find(directory);
    this.snapshotIndex = snapshot == null ? -1 : snapshot.index();
    this.bound = Watermark.read(directory.watermark());
    this.segments = SegmentFile.list(segmentDirectory);
    this.isAlone = snapshot == null ? identity.isFounder() : hasOneVoter(snapshot.configuration());
  }

  /** Passes on the snapshot and all later entries, and changes nothing. */
  void read(Consumer<Event> consumer) throws IOException {
    if (snapshot != null) {
      consumer.accept(snapshot.load());
    }
    scan(
        entry -> {
          if (entry.hasStateMachineLogEntry()) {
            consumer.accept(LogStateMachine.committed(entry));
          }
        });
  }

  /**
   * Prepares the files for Ratis.
   *
   * @throws DamagedLogException without having changed them
   */
  Result recover(long appliedIndex) throws IOException {
    scan(
        entry -> {
          if (entry.hasConfigurationEntry()) {
            isAlone = hasOneVoter(entry);
          }
        });
    if (appliedIndex > identity.inheritedIndex()) {
      requireIndex(appliedIndex);
    }
    checkVote();
    repair();
    return new Result(identity, snapshot, isAlone);
  }

  private static boolean hasOneVoter(LogEntryProto entry) {
    return entry.getConfigurationEntry().getPeersCount()
            + entry.getConfigurationEntry().getOldPeersCount()
        == 1;
  }

  private void scan(Consumer<LogEntryProto> afterSnapshot) throws IOException {
    for (int i = 0; i < segments.size(); i++) {
      if (segments.get(i).last() <= snapshotIndex) {
        obsolete = i + 1;
      } else if (segments.get(i).first() <= snapshotIndex + 1) {
        obsolete = i;
      }
    }
    for (int i = obsolete; i < segments.size(); i++) {
      SegmentFile segment = segments.get(i);
      if (i == obsolete
          ? segment.first() > snapshotIndex + 1
          : segment.first() - 1 != segments.get(i - 1).last()) {
        throw new DamagedLogException(segment.path(), "does not follow a segment or a snapshot");
      }
      intactTail = segment.scan(entry -> onEntry(entry, afterSnapshot));
      if (!segment.isOpen() && lastIndex != segment.last()) {
        throw new DamagedLogException(segment.path(), "is truncated or damaged");
      }
    }
    requireIndex(bound.synced());
  }

  private void onEntry(LogEntryProto entry, Consumer<LogEntryProto> afterSnapshot) {
    lastIndex = entry.getIndex();
    lastTerm = entry.getTerm();
    if (snapshot != null && lastIndex >= snapshotIndex) {
      long term = snapshot.termIndex().getTerm();
      diverges |= lastIndex == snapshotIndex ? lastTerm != term : lastTerm < term;
    }
    if (lastIndex > snapshotIndex && !diverges) {
      afterSnapshot.accept(entry);
    }
  }

  private void requireIndex(long index) throws DamagedLogException {
    long end = Math.max(lastIndex, snapshotIndex);
    if (end < index) {
      throw new DamagedLogException(
          segmentDirectory, "is intact only up to entry " + end + ", but has held entry " + index);
    }
  }

  private void checkVote() throws IOException {
    Path file = segmentDirectory.resolve("raft-meta");
    if (Files.notExists(file) && bound.term() == 0 && segments.isEmpty() && snapshot == null) {
      return;
    }
    var saved = new Properties();
    try {
      saved.load(new ByteArrayInputStream(LogVolume.read(file).toArray()));
      long term = Long.parseLong(saved.getProperty("term", ""));
      String vote = saved.getProperty("votedFor");
      if (vote == null
          || term < Math.max(bound.term(), lastTerm)
          || (term == bound.term()
              && bound.vote() != 0
              && bound.vote() != Checksums.of(Bytes.utf8(vote)))) {
        throw new DamagedLogException(file, "has lost the latest term or vote");
      }
    } catch (IllegalArgumentException e) {
      throw Causes.attach(new DamagedLogException(file, "is missing or damaged"), e);
    }
  }

  private void repair() throws IOException {
    FileUtils.deleteFully(directory.incoming(identity));
    directory.volume().sync(Files.createDirectories(directory.snapshots()));
    if (diverges) {
      try (var watermark = new Watermark(directory.watermark())) {
        watermark.lowerTo(snapshotIndex);
      }
    }
    if (diverges || lastIndex <= snapshotIndex) {
      obsolete = segments.size();
    }
    // In this order, an interrupted repair comes to the same conclusion again.
    for (SegmentFile segment : segments.subList(0, obsolete).reversed()) {
      Files.delete(segment.path());
    }
    if (obsolete < segments.size() && segments.getLast().isOpen()) {
      rewriteTail(segments.getLast().path());
    }
    // This file has no checksum, and the snapshot and the segments hold all configurations.
    Path configuration = segmentDirectory.resolve("raft-meta.conf");
    if (snapshot == null) {
      Files.deleteIfExists(configuration);
    } else {
      Files.write(configuration, snapshot.configuration().toByteArray());
    }
  }

  /**
   * Writes the intact part of the open segment again and syncs it, because Ratis treats all that it
   * reads as synced. After a failed sync, the page cache can hold data that no later sync writes
   * unless it has been written again.
   */
  private void rewriteTail(Path file) throws IOException {
    try (OutputStream out = Files.newOutputStream(file, StandardOpenOption.WRITE)) {
      LogVolume.write(out, intactTail);
    }
    FileUtils.truncateFile(file.toFile(), intactTail.size());
    directory.volume().sync(file);
  }
}
