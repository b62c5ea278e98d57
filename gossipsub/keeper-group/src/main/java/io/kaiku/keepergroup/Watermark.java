package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Path;

/**
 * A lower bound on what Ratis's files must hold. Ratis has no checksum for its term and vote, and
 * cannot tell a truncated segment from a short one.
 *
 * <p>The bound rises only after the data is durable, so it needs no sync of its own: an old or
 * unreadable bound is merely weaker. Thread-safe.
 */
final class Watermark implements Closeable {
  private static final int BYTES = 3 * Long.BYTES + 2 * Integer.BYTES;

  /**
   * The content of the file.
   *
   * @param vote the checksum of the ID that has this member's vote in the term, or 0
   * @param synced the last index that has been confirmed to a leader, or committed
   */
  record Bound(long term, int vote, long synced, long committed) {}

  /** Unlike a channel, it stays open when Ratis interrupts a thread. */
  private final RandomAccessFile file;

  private Bound bound;

  Watermark(Path path) throws IOException {
    bound = read(path);
    file = new RandomAccessFile(path.toFile(), "rw");
  }

  static Bound read(Path path) throws IOException {
    Bytes content = LogVolume.read(path);
    if (content.size() < BYTES || !Checksums.isIntact(content.slice(0, BYTES))) {
      return new Bound(0, 0, -1, -1);
    }
    ByteBuffer in = content.asByteBuffer();
    return new Bound(in.getLong(), in.getInt(), in.getLong(), in.getLong());
  }

  synchronized Bound bound() {
    return bound;
  }

  synchronized void onVoted(long term, int vote) throws IOException {
    write(new Bound(term, vote, bound.synced, bound.committed));
  }

  synchronized void onSynced(long index) throws IOException {
    write(new Bound(bound.term, bound.vote, Math.max(bound.synced, index), bound.committed));
  }

  synchronized void onCommitted(long index) throws IOException {
    write(
        new Bound(
            bound.term,
            bound.vote,
            Math.max(bound.synced, index),
            Math.max(bound.committed, index)));
  }

  /** Lowers the bound durably, before the entries after an index are removed. */
  synchronized void lowerTo(long index) throws IOException {
    write(new Bound(bound.term, bound.vote, Math.min(bound.synced, index), bound.committed));
    file.getFD().sync();
  }

  private void write(Bound next) throws IOException {
    if (!next.equals(bound)) {
      file.seek(0);
      file.write(
          Checksums.seal(
              ByteBuffer.allocate(BYTES)
                  .putLong(next.term)
                  .putInt(next.vote)
                  .putLong(next.synced)
                  .putLong(next.committed)));
      bound = next;
    }
  }

  @Override
  public synchronized void close() throws IOException {
    file.close();
  }
}
