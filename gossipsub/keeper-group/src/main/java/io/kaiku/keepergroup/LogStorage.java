package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.util.FileUtils;
import org.jspecify.annotations.Nullable;

/**
 * The files of a running server. It adds the syncs of directories that Ratis omits. Thread-safe.
 */
final class LogStorage implements Closeable {
  /** The names under which Ratis receives every snapshot, whatever its sender has chosen. */
  static final String INCOMING_REQUEST = "incoming";

  static final String INCOMING_FILE = "tables";

  final ReplicaIdentity identity;
  final SnapshotStore snapshots;
  final Watermark watermark;

  private final LogDirectory directory;
  private final Path segments;
  private final AtomicBoolean truncated = new AtomicBoolean();
  private @Nullable RaftStorageMetadata syncedVote;

  /** The open segment whose name is durable. Only Ratis's log worker uses it. */
  private @Nullable Path openSegment;

  LogStorage(LogDirectory directory, LogRecovery.Result log) throws IOException {
    this.directory = directory;
    this.identity = log.identity();
    this.segments = directory.segments(identity);
    this.snapshots = new SnapshotStore(directory, log.snapshot());
    snapshots.deleteOthers();
    this.watermark = new Watermark(directory.watermark());
  }

  void syncDirectories() throws IOException {
    for (Path path :
        List.of(
            segments,
            directory.storage(identity),
            directory.ratis(),
            directory.log(),
            directory.root())) {
      directory.volume().sync(path);
    }
  }

  /** Returns the last index of the closed segments, or -1. */
  long lastClosedIndex() throws IOException {
    return SegmentFile.list(segments).stream()
        .filter(segment -> !segment.isOpen())
        .mapToLong(SegmentFile::last)
        .max()
        .orElse(-1);
  }

  /** Makes the name of a new segment durable, before its entries count as synced. */
  void beforeFlush() throws IOException {
    if (openSegment == null || !Files.exists(openSegment)) {
      directory.volume().sync(segments);
      openSegment = SegmentFile.list(segments).getLast().path();
    }
  }

  void beforeTruncation(long firstRemoved) throws IOException {
    watermark.lowerTo(firstRemoved - 1);
    truncated.set(true);
  }

  /** Records entries that are about to be confirmed to a leader. */
  void beforeConfirming(long index) throws IOException {
    // A truncation can replace the open segment by another of the same name.
    if (truncated.getAndSet(false)) {
      directory.volume().sync(segments);
    }
    watermark.onSynced(index);
  }

  /** Makes the term and the vote durable, before another member learns of them. */
  synchronized void syncVote(RaftLog log) throws IOException {
    RaftStorageMetadata vote = log.loadMetadata();
    if (!vote.equals(syncedVote)) {
      directory.volume().sync(segments);
      watermark.onVoted(vote.getTerm(), Checksums.of(Bytes.utf8(vote.getVotedFor().toString())));
      syncedVote = vote;
    }
  }

  /** Checks the snapshot that Ratis has received, and makes it durable. */
  void adoptIncoming() throws IOException {
    snapshots.adopt(
        SnapshotFile.verify(
            directory
                .incoming(identity)
                .resolve("snapshot-" + INCOMING_REQUEST)
                .resolve(INCOMING_FILE)));
  }

  @Override
  public void close() throws IOException {
    watermark.close();
    FileUtils.deleteFully(directory.incoming(identity));
  }
}
