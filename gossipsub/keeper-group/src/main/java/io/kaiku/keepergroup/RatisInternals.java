package io.kaiku.keepergroup;

import java.io.IOException;
import java.lang.reflect.Field;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIndex;
import org.apache.ratis.util.AwaitToRun;

/** Corrects the faults of Ratis for which it has no public methods. */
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

  /**
   * Returns an action that drops the closed segments which are no longer needed from the heap.
   * Ratis does that only when it closes the next one, by which time the collector has copied them.
   */
  static Runnable evictorSignal(RaftLog log) throws IOException {
    try {
      return ((AwaitToRun) read(log, "cacheEviction"))::signal;
    } catch (ReflectiveOperationException | ClassCastException e) {
      throw unsupported(e);
    }
  }

  /**
   * Gives the open segment a {@link FastChecksum}. Only the thread that writes the log may call it.
   */
  static void useFastChecksum(RaftLog log) throws IOException {
    try {
      Object segment = read(read(log, "fileLogWorker"), "out");
      fieldOf(segment, "checksum").set(segment, new FastChecksum());
    } catch (ReflectiveOperationException e) {
      throw unsupported(e);
    }
  }

  /**
   * Ends the leader's bootstrapping of a listener. Ratis never does, so a dead listener would fail
   * the next addition of a member, and any failed addition would end a listener's copy.
   */
  static void markCaughtUp(FollowerInfo listener) throws IOException {
    try {
      fieldOf(listener, "caughtUp").setBoolean(listener, true);
    } catch (ReflectiveOperationException e) {
      throw unsupported(e);
    }
  }

  /**
   * Makes a listener answer like a follower. Ratis would refuse all votes until it has received the
   * end of its promotion, for which there may be no leader without its vote. Whether a vote counts
   * is up to the candidate's configuration.
   */
  @SuppressWarnings("unchecked") // The field has this type.
  static void actAsFollower(RaftServer.Division division) throws IOException {
    try {
      var role = (AtomicReference<RaftPeerRole>) read(read(division, "role"), "role");
      role.compareAndSet(RaftPeerRole.LISTENER, RaftPeerRole.FOLLOWER);
    } catch (ReflectiveOperationException | ClassCastException e) {
      throw unsupported(e);
    }
  }

  private static IOException unsupported(Exception cause) {
    return new IOException("Apache Ratis cannot be managed, so check its version: " + cause);
  }

  static Object read(Object owner, String name) throws ReflectiveOperationException {
    return fieldOf(owner, name).get(owner);
  }

  private static Field fieldOf(Object owner, String name) throws ReflectiveOperationException {
    Field field = owner.getClass().getDeclaredField(name);
    if (!field.trySetAccessible()) {
      throw new IllegalAccessException("its package is not open to kaiku-keeper-group");
    }
    return field;
  }
}
