package io.kaiku.keepergroup;

import java.io.IOException;
import java.lang.reflect.Field;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIndex;

/**
 * Lets Ratis drop recovered segments from its cache. After a start, it keeps every segment that it
 * reads beyond the snapshot until it closes a new one, so a member that restarts within a term
 * would hold its whole log on the heap. Ratis has no public way to change that.
 */
final class SegmentCache {
  private SegmentCache() {}

  /**
   * Marks the entries up to an index as safe to drop.
   *
   * @param index the end of the last segment that was closed before the server started
   */
  static void allowEviction(RaftLog log, long index) throws IOException {
    try {
      var safeIndex = (RaftLogIndex) read(read(log, "fileLogWorker"), "safeCacheEvictIndex");
      safeIndex.updateToMax(index, change -> {});
    } catch (ReflectiveOperationException | ClassCastException e) {
      throw new IOException(
          "the cache of Apache Ratis cannot be limited, so check its version: " + e);
    }
  }

  private static Object read(Object owner, String name) throws ReflectiveOperationException {
    Field field = owner.getClass().getDeclaredField(name);
    if (!field.trySetAccessible()) {
      throw new IllegalAccessException("its package is not open to kaiku-keeper-group");
    }
    return field.get(owner);
  }
}
