package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.GroupLog.Committed;
import io.kaiku.durable.core.group.GroupLog.Dropped;
import io.kaiku.durable.core.group.GroupLog.Leader;
import io.kaiku.durable.core.group.GroupLog.Snapshot;
import io.kaiku.durable.core.group.GroupLog.Voter;
import io.kaiku.durable.core.group.GroupLog.Voters;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.concurrent.DrainLoop;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/** Polls a log whenever that wakes it, and remembers the events. */
class TestKeeper {
  static final Bytes GROUP = Bytes.utf8("0123456789abcdef");

  final PeerId id;
  final NavigableMap<Long, Bytes> entries = new ConcurrentSkipListMap<>();
  final List<Long> conflicts = new CopyOnWriteArrayList<>();
  final AtomicInteger drops = new AtomicInteger();
  volatile GroupLog log;
  volatile Leader leader = new Leader(null, 0);
  volatile List<Voter> voters = List.of();
  volatile List<Voter> listeners = List.of();
  volatile Snapshot snapshot;
  volatile boolean isStalled;

  private final DrainLoop loop = new DrainLoop(this::poll);

  TestKeeper(PeerId id) {
    this.id = id;
  }

  static Identity identity(int number) {
    return Identity.ed25519(Bytes.wrap(ByteBuffer.allocate(32).putInt(number).array()));
  }

  final void attach(GroupLog opened) {
    log = opened;
    wake();
    Wait.until("the log is open", () -> log.replica() != 0);
  }

  final void wake() {
    loop.signal();
  }

  private void poll() {
    while (log != null && !isStalled) {
      switch (log.poll()) {
        case null -> {
          return;
        }
        case Committed(long index, Bytes entry) -> {
          Bytes earlier = entries.put(index, entry);
          if (earlier != null && !earlier.equals(entry)) {
            conflicts.add(index);
          }
        }
        case Snapshot received -> snapshot = received;
        case Leader changed -> leader = changed;
        case Voters changed -> {
          listeners = changed.listeners();
          voters = changed.voters();
        }
        case Dropped() -> drops.incrementAndGet();
      }
    }
  }

  final void setVoters(Voters wanted) {
    log.setVoters(new Voters(voters, listeners), wanted);
  }

  final boolean leads() {
    return id.equals(leader.peer());
  }

  final Voter voter() {
    var replica = new AtomicLong();
    Wait.until("the log is open", () -> replica.updateAndGet(none -> log.replica()) != 0);
    return new Voter(id, replica.get());
  }

  final long appliedIndex() {
    return entries.isEmpty() ? 0 : entries.lastKey();
  }

  final void awaitEntry(long index) {
    Wait.until("entry " + index + " arrives", () -> entries.containsKey(index));
  }

  /** Proposes an entry as a keeper would, again after each loss, and returns its index. */
  static long commit(List<? extends TestKeeper> keepers, Bytes entry) {
    while (true) {
      TestKeeper keeper = leaderOf(keepers);
      Leader term = keeper.leader;
      int drops = keeper.drops.get();
      var later = keeper.entries.tailMap(keeper.appliedIndex(), false);
      keeper.log.propose(term.term(), entry);
      Wait.until(
          "the proposal ends",
          () ->
              later.containsValue(entry)
                  || keeper.drops.get() != drops
                  || !keeper.leader.equals(term));
      for (var committed : later.entrySet()) {
        if (committed.getValue().equals(entry)) {
          return committed.getKey();
        }
      }
    }
  }

  static <K extends TestKeeper> K leaderOf(List<K> keepers) {
    var found = new AtomicReference<K>();
    Wait.until(
        "a keeper leads",
        () ->
            found.updateAndGet(
                    none -> keepers.stream().filter(TestKeeper::leads).findAny().orElse(null))
                != null);
    return found.get();
  }

  /** Asks all keepers for a set of voters until those know of it. */
  static void setVoters(List<? extends TestKeeper> keepers, List<? extends TestKeeper> chosen) {
    setVoters(keepers, chosen, List.of());
  }

  static void setVoters(
      List<? extends TestKeeper> keepers,
      List<? extends TestKeeper> chosen,
      List<? extends TestKeeper> listening) {
    Wait.until(
        "the voters change",
        () -> {
          List<Voter> voters = chosen.stream().map(TestKeeper::voter).toList();
          List<Voter> listeners = listening.stream().map(TestKeeper::voter).toList();
          keepers.forEach(keeper -> keeper.setVoters(new Voters(voters, listeners)));
          return chosen.stream()
              .allMatch(
                  keeper ->
                      Set.copyOf(keeper.voters).equals(Set.copyOf(voters))
                          && Set.copyOf(keeper.listeners).equals(Set.copyOf(listeners)));
        });
  }
}
