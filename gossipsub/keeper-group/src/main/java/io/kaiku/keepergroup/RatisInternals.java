package io.kaiku.keepergroup;

import java.io.IOException;
import java.lang.reflect.Field;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIndex;

/** Corrects two faults in Ratis's cache of segments, for which it has no public methods. */
final class RatisInternals {
  private RatisInternals() {}

  /**
   * Marks the entries up to an index as safe to drop. After a start, Ratis keeps every segment that
   * it reads beyond the snapshot until it closes a new one, so a member that restarts within a term
   * would hold its whole log on the heap.
   *
   * @param index the end of the last segment that was closed before the server started
   */
  static void allowEviction(RaftLog log, long index) throws IOException {
    try {
      var safeIndex = (RaftLogIndex) read(read(log, "fileLogWorker"), "safeCacheEvictIndex");
      safeIndex.updateToMax(index, change -> {});
    } catch (ReflectiveOperationException | ClassCastException e) {
      throw unsupported(e);
    }
  }

  /**
   * Takes the thread that evicts segments away from the log, and returns the action that ends it. A
   * log that closes would wait for that thread while it holds the lock for which the thread may be
   * waiting.
   */
  static Runnable adoptEvictor(RaftLog log) throws IOException {
    try {
      var holder = (AtomicReference<?>) read(read(log, "cacheEviction"), "daemon");
      return holder.getAndSet(null) instanceof Thread thread ? thread::interrupt : () -> {};
    } catch (ReflectiveOperationException | ClassCastException e) {
      throw unsupported(e);
    }
  }

  private static IOException unsupported(Exception cause) {
    return new IOException(
        "the cache of Apache Ratis cannot be managed, so check its version: " + cause);
  }

  static Object read(Object owner, String name) throws ReflectiveOperationException {
    Field field = owner.getClass().getDeclaredField(name);
    if (!field.trySetAccessible()) {
      throw new IllegalAccessException("its package is not open to kaiku-keeper-group");
    }
    return field.get(owner);
  }
}
