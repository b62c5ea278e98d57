package io.kaiku.durable.core;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.GroupLog.Voter;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** The durable state of one copy of a {@link SimGroupLog}. Each change is synced at once. */
final class SimLogFiles {
  final Bytes group;
  final long replica;
  long term;
  long committed;
  GroupLog.Snapshot snapshot = new GroupLog.Snapshot(0, Bytes.EMPTY);

  /** The last entry that the snapshot covers, and all later ones. */
  private final List<Entry> entries = new ArrayList<>();

  /**
   * An entry with the voters that apply from it on.
   *
   * @param data empty in the entries that the log writes for itself
   * @param former equal to {@code voters}, except during a change, which needs a majority of both
   */
  record Entry(
      long term, Bytes data, List<Voter> voters, List<Voter> former, List<Voter> listeners) {
    GroupLog.Voters configuration() {
      return new GroupLog.Voters(voters, listeners);
    }

    List<Voter> allCopies() {
      return listeners.isEmpty()
          ? allVoters()
          : Stream.concat(allVoters().stream(), listeners.stream()).toList();
    }

    boolean isJoint() {
      return !voters.equals(former);
    }

    boolean hasQuorum(Predicate<Voter> agrees) {
      return isMajority(voters, agrees) && (!isJoint() || isMajority(former, agrees));
    }

    List<Voter> allVoters() {
      return isJoint()
          ? Stream.concat(voters.stream(), former.stream()).distinct().toList()
          : voters;
    }

    private static boolean isMajority(List<Voter> voters, Predicate<Voter> agrees) {
      return voters.stream().filter(agrees).count() > voters.size() / 2;
    }
  }

  SimLogFiles(Bytes group, long replica, List<Voter> voters) {
    this.group = group;
    this.replica = replica;
    entries.add(new Entry(0, Bytes.EMPTY, voters, voters, List.of()));
  }

  SimLogFiles copy() {
    var copy = new SimLogFiles(group, replica, List.of());
    copy.copyFrom(this, lastIndex());
    copy.entries.set(0, entries.getFirst());
    copy.term = term;
    copy.committed = committed;
    return copy;
  }

  long lastIndex() {
    return snapshot.index() + entries.size() - 1;
  }

  Entry last() {
    return entries.getLast();
  }

  Entry get(long index) {
    return entries.get((int) (index - snapshot.index()));
  }

  void add(Entry entry) {
    entries.add(entry);
  }

  boolean isBehind(SimLogFiles other) {
    return last().term == other.last().term
        ? lastIndex() < other.lastIndex()
        : last().term < other.last().term;
  }

  /** Removes the entries after an index, as far as the snapshot does not cover them. */
  void truncate(long index) {
    entries.subList((int) Math.max(0, index - snapshot.index()) + 1, entries.size()).clear();
    committed = Math.min(committed, lastIndex());
  }

  void purge(GroupLog.Snapshot next) {
    entries.subList(0, (int) (next.index() - snapshot.index())).clear();
    snapshot = next;
  }

  /**
   * Takes over a leader's entries up to an index, and its snapshot if it has purged some that are
   * needed.
   */
  void copyFrom(SimLogFiles leader, long upTo) {
    long base = leader.snapshot.index();
    if (base > snapshot.index()
        && (base > lastIndex() || get(base).term != leader.get(base).term)) {
      entries.clear();
      entries.add(leader.get(base));
      snapshot = leader.snapshot;
      committed = base;
    }
    long common = Math.min(upTo, lastIndex());
    while (common > Math.max(base, snapshot.index())
        && get(common).term != leader.get(common).term) {
      common--;
    }
    if (common < upTo) {
      truncate(common);
      LongStream.rangeClosed(common + 1, upTo).forEach(index -> add(leader.get(index)));
    }
  }

  /** Returns the snapshot and all entries, committed or not. */
  List<GroupLog.Event> events() {
    List<GroupLog.Event> events = new ArrayList<>();
    if (snapshot.index() > 0) {
      events.add(snapshot);
    }
    LongStream.rangeClosed(snapshot.index() + 1, lastIndex())
        .filter(index -> !get(index).data.isEmpty())
        .forEach(index -> events.add(new GroupLog.Committed(index, get(index).data)));
    return events;
  }
}
