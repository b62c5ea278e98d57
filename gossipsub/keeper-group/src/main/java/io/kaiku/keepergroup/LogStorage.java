package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.util.FileUtils;
import org.apache.ratis.util.IOUtils;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of a running server. It adds the syncs of directories that Ratis omits. Thread-safe.
 */
final class LogStorage implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(LogStorage.class);

  /** The names under which Ratis receives every snapshot, whatever its sender has chosen. */
  static final String INCOMING_REQUEST = "incoming";

  static final String INCOMING_FILE = "tables";

  /** A segment that has filled within this time shows that the entries are large. */
  private static final long BUSY_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** Two checkpoints of segments. */
  private static final int MAX_HELD_SEGMENTS = 64;

  private static final long PURGE_TIMEOUT_S = 10;

  final ReplicaIdentity identity;
  final SnapshotStore snapshots;
  final Watermark watermark;

  private final LogDirectory directory;
  private final Path segments;
  private final int segmentBytes;
  private final AtomicBoolean truncated = new AtomicBoolean();
  private @Nullable RaftStorageMetadata syncedVote;

  /** The open segment whose name is durable. Only Ratis's log worker uses it. */
  private @Nullable Path openSegment;

  private long openedNanos;

  LogStorage(LogDirectory directory, LogRecovery.Result log, int segmentBytes) throws IOException {
    this.segmentBytes = segmentBytes;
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

  /**
   * Makes the name of a new segment durable, before its entries count as synced. Returns whether
   * the segment is new.
   */
  boolean beforeFlush() throws IOException {
    if (openSegment != null && Files.exists(openSegment)) {
      return false;
    }
    directory.volume().sync(segments);
    boolean isBusy = openSegment != null && System.nanoTime() - openedNanos < BUSY_NANOS;
    SegmentFile newest = SegmentFile.list(segments).getLast();
    openSegment = newest.path();
    openedNanos = System.nanoTime();
    if (isBusy && newest.isOpen()) {
      extend(newest.path());
    }
    return true;
  }

  /**
   * Gives a segment its full size without writing to it. Ratis would otherwise fill the place of
   * each large entry with zeros first. It cuts off the unused part when it closes the segment.
   */
  private void extend(Path segment) throws IOException {
    try (var file = new RandomAccessFile(segment.toFile(), "rw")) {
      file.setLength(Math.max(file.length(), segmentBytes));
    }
  }

  /**
   * Deletes the segments up to an index. Ratis does that on the thread that writes the log, where
   * freeing their blocks would stall all members at once. A file keeps its blocks while it is open,
   * so another thread frees them by closing it.
   */
  CompletableFuture<Long> purge(RaftLog log, long index) {
    List<FileChannel> held = new ArrayList<>();
    try {
      for (SegmentFile segment : SegmentFile.list(segments)) {
        if (segment.last() <= index && held.size() < MAX_HELD_SEGMENTS) {
          held.add(FileChannel.open(segment.path()));
        }
      }
    } catch (IOException e) {
      // An earlier purge has deleted the file, or descriptors are scarce. Ratis frees the rest.
    }
    // Ratis never completes a purge once it closes.
    return CompletableFuture.completedFuture(index)
        .thenCompose(log::purge)
        .completeOnTimeout(index, PURGE_TIMEOUT_S, TimeUnit.SECONDS)
        .whenCompleteAsync(
            (purged, failure) -> IOUtils.cleanup(LOG, held.toArray(Closeable[]::new)),
            Thread.ofPlatform().daemon().name("kaiku-raft-purge")::start);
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
