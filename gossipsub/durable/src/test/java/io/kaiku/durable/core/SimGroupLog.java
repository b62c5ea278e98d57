package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.SimLogFiles.Entry;
import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.GroupLog.Voters;
import io.kaiku.durable.core.group.KeeperPeer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A model of a Raft log on simulated time. Entries and their confirmations take the time of the
 * network, whereas an election is a single step. It can also do all that the contract allows: lose,
 * delay, reorder and repeat proposals.
 */
final class SimGroupLog implements GroupLog {
  private static final long TICK_MS = 250;
  private static final long MIN_TIMEOUT_MS = 1_000;
  private static final long MAX_TIMEOUT_MS = 2_000;
  private static final Leader NO_LEADER = new Leader(null, 0);

  private final SimKeeper keeper;
  private final DurableWorld world;
  private final SimLogFiles files;
  private final Voter self;
  private final Map<Voter, Confirmation> confirmations = new HashMap<>();
  private Set<PeerId> allowed = Collections.emptySet();
  private Leader leader = NO_LEADER;
  private long heardMs;
  private long aliveMs = Long.MAX_VALUE;
  private long timeoutMs;
  private long firstOfTerm;
  private boolean isClosed;

  // What the keeper has been told.
  private long polled;
  private Leader polledLeader = NO_LEADER;
  private Voters polledVoters = new Voters(List.of(), List.of());
  private boolean hasDropped;
  private boolean isWoken;

  private record Confirmation(long index, long timeMs) {}

  SimGroupLog(SimKeeper keeper, Bytes group, boolean founds, long appliedIndex) {
    this.keeper = keeper;
    this.world = keeper.world;
    boolean isNew = keeper.logFiles == null || !keeper.logFiles.group.equals(group);
    if (isNew || keeper.logFiles.lastIndex() < appliedIndex) {
      var voter = new Voter(keeper.id, keeper.newId());
      keeper.logFiles =
          new SimLogFiles(group, voter.replica(), founds && isNew ? List.of(voter) : List.of());
    }
    this.files = keeper.logFiles;
    this.self = new Voter(keeper.id, files.replica);
    files.committed = world.random.nextLong(files.snapshot.index(), files.committed + 1);
    follow(NO_LEADER);
    keeper.later(world.random.nextLong(TICK_MS), this::tick);
  }

  @Override
  public @Nullable Event poll() {
    Event event = keeper.isLogStalled ? null : next();
    isWoken = event != null;
    return event;
  }

  private @Nullable Event next() {
    if (!leader.equals(polledLeader) && !leads()) {
      polledLeader = leader;
      return leader;
    }
    if (polled < files.snapshot.index()) {
      polled = files.snapshot.index();
      return files.snapshot;
    }
    while (true) {
      Entry last = files.get(polled);
      if (!last.isJoint() && !last.configuration().equals(polledVoters)) {
        polledVoters = last.configuration();
        return polledVoters;
      }
      if (!leader.equals(polledLeader) && polled >= firstOfTerm) {
        polledLeader = leader;
        return leader;
      }
      if (hasDropped) {
        hasDropped = false;
        return new Dropped();
      }
      if (polled >= files.committed) {
        return null;
      }
      if (!files.get(++polled).data().isEmpty()) {
        return new Committed(polled, files.get(polled).data());
      }
    }
  }

  private void wake() {
    if (!isWoken && (polled < files.committed || hasDropped || !leader.equals(polledLeader))) {
      isWoken = true;
      keeper.command(KeeperPeer.Command.WAKE);
    }
  }

  @Override
  public long replica() {
    return isFull() ? 0 : files.replica;
  }

  @Override
  public boolean isWithin(long replica, long term) {
    return !isClosed && replica() == replica && files.term <= term;
  }

  @Override
  public boolean isCurrent(long term) {
    return leadsIn(term)
        && polled >= files.committed
        && !files.get(polled).isJoint()
        && files.get(polled).configuration().equals(polledVoters);
  }

  @Override
  public Optional<String> failure() {
    return isFull() ? Optional.of("its log has no space") : Optional.empty();
  }

  @Override
  public boolean isFull() {
    return keeper.isLogFull;
  }

  @Override
  public Condition condition() {
    if (keeper.isLowOnSpace) {
      return Condition.LOW_ON_SPACE;
    }
    return files.last().voters().isEmpty() ? Condition.BLANK : Condition.NORMAL;
  }

  @Override
  public void keepAlive() {
    aliveMs = world.net.nowMs();
  }

  private boolean isStalled() {
    return world.net.nowMs() - STALL_MS > aliveMs;
  }

  @Override
  public int preferredEntryBytes() {
    return 4 * ENTRY_BYTES;
  }

  @Override
  public void propose(long term, Bytes entry) {
    assertThat(entry.size()).isBetween(1, MAX_ENTRY_BYTES);
    world.onProposed.accept(entry.size());
    if (!world.disturbsProposals || world.random.nextInt(4) > 0) {
      append(term, entry);
      return;
    }
    for (int copies = world.random.nextInt(3); copies > 0; copies--) {
      keeper.later(world.random.nextInt(1 << world.random.nextInt(13)), () -> append(term, entry));
    }
    hasDropped |= world.random.nextBoolean();
    wake();
  }

  private void append(long term, Bytes data) {
    if (leadsIn(term)) {
      append(data, files.last().configuration(), files.last().former());
    } else {
      hasDropped = true;
      wake();
    }
  }

  private void append(Bytes data, Voters next, List<Voter> former) {
    files.add(new Entry(files.term, data, next.voters(), former, next.listeners()));
    replicate();
  }

  @Override
  public void saveSnapshot(long index, Bytes tables) {
    if (index > files.snapshot.index() && index <= polled) {
      files.purge(new Snapshot(index, tables));
    }
  }

  @Override
  public void setVoters(Voters from, Voters next) {
    List<Voter> current = files.last().voters();
    Entry committed = files.get(files.committed);
    if (leads()
        && !committed.isJoint()
        && from.equals(committed.configuration())
        && from.equals(files.last().configuration())) {
      List<Voter> added =
          Stream.concat(
                  next.voters().stream(),
                  next.listeners().stream()
                      .filter(listener -> !committed.listeners().contains(listener)))
              .filter(voter -> !current.contains(voter))
              .toList();
      if (added.stream().allMatch(voter -> exchangeWith(voter) != null)) {
        added.forEach(voter -> reach(voter).onEntries(this, files.lastIndex(), files.committed));
        added.forEach(voter -> confirmations.put(voter, new Confirmation(0, world.net.nowMs())));
        append(Bytes.EMPTY, next, current);
      }
    }
  }

  @Override
  public void handOver(Voter successor) {
    SimGroupLog other = leads() ? exchangeWith(successor) : null;
    if (other != null && other.onEntries(this, files.lastIndex(), files.committed)) {
      other.campaign(true);
    }
  }

  @Override
  public void allow(Set<PeerId> peers) {
    allowed = peers;
  }

  @Override
  public void close() {
    files.last().voters().stream().filter(voter -> !voter.equals(self)).forEach(this::handOver);
    isClosed = true;
  }

  boolean leads() {
    return !isClosed && keeper.id.equals(leader.peer());
  }

  private boolean leadsIn(long term) {
    return leads() && files.term == term;
  }

  private boolean isRunning() {
    return !isClosed
        && keeper.isAlive()
        && (keeper.isHung || !keeper.isFrozen())
        && !isFull()
        && equals(keeper.log);
  }

  private void tick() {
    if (isClosed) {
      return;
    }
    keeper.later(TICK_MS, this::tick);
    if (isFull()) {
      follow(NO_LEADER);
    }
    if (!isRunning()) {
      return;
    }
    if (isStalled()) {
      if (leads()) {
        follow(NO_LEADER);
      }
    } else if (leads() && (keeper.clingsToLead || hasRecentQuorum())) {
      replicate();
    } else if (leads() || world.net.nowMs() - heardMs > timeoutMs) {
      follow(NO_LEADER);
      campaign(false);
    }
    wake();
  }

  private boolean hasRecentQuorum() {
    return files
        .last()
        .hasQuorum(voter -> world.net.nowMs() - confirmationOf(voter).timeMs <= MAX_TIMEOUT_MS);
  }

  private Confirmation confirmationOf(Voter voter) {
    return confirmations.getOrDefault(voter, new Confirmation(0, heardMs));
  }

  private void follow(Leader next) {
    leader = next;
    heardMs = world.net.nowMs();
    timeoutMs = world.random.nextLong(MIN_TIMEOUT_MS, MAX_TIMEOUT_MS);
    wake();
  }

  /**
   * Becomes the leader if a majority agrees.
   *
   * @param deposes whether voters that still hear a leader agree too
   */
  void campaign(boolean deposes) {
    Map<Voter, SimGroupLog> votes = new LinkedHashMap<>();
    for (Voter voter : files.last().allVoters()) {
      SimGroupLog other = exchangeWith(voter);
      if (other != null && !files.isBehind(other.files) && (deposes || !other.hearsLeader())) {
        votes.put(voter, other);
      }
    }
    if (!isStalled() && votes.containsKey(self) && files.last().hasQuorum(votes::containsKey)) {
      long term =
          1 + votes.values().stream().mapToLong(other -> other.files.term).max().orElseThrow();
      for (SimGroupLog other : votes.values()) {
        other.files.term = term;
        other.follow(NO_LEADER);
      }
      firstOfTerm = files.lastIndex() + 1;
      confirmations.clear();
      follow(new Leader(keeper.id, term));
      append(term, Bytes.EMPTY);
    }
  }

  private boolean hearsLeader() {
    return leads()
        ? hasRecentQuorum()
        : leader.peer() != null && world.net.nowMs() - heardMs < MIN_TIMEOUT_MS;
  }

  private void replicate() {
    long term = files.term;
    long last = files.lastIndex();
    long committed = files.committed;
    for (Voter voter : files.last().allCopies()) {
      keeper.later(
          delayMs(voter),
          () -> {
            SimGroupLog other = leadsIn(term) ? reach(voter) : null;
            if (other != null) {
              boolean isAccepted = equals(other) || other.onEntries(this, last, committed);
              keeper.later(
                  delayMs(voter),
                  () -> {
                    if (leadsIn(term) && other.reach(self) != null) {
                      onResponse(voter, isAccepted, last);
                    }
                  });
            }
          });
    }
  }

  private boolean onEntries(SimGroupLog sender, long last, long committed) {
    if (sender.files.term < files.term) {
      return false;
    }
    files.term = sender.files.term;
    files.copyFrom(sender.files, last);
    polled = Math.min(polled, files.committed);
    files.committed = Math.max(files.committed, committed);
    follow(sender.leader);
    return true;
  }

  private void onResponse(Voter from, boolean isAccepted, long index) {
    if (!isAccepted) {
      follow(NO_LEADER);
      return;
    }
    confirmations.put(
        from, new Confirmation(Math.max(index, confirmationOf(from).index), world.net.nowMs()));
    Entry last = files.last();
    if (index > files.committed && last.hasQuorum(voter -> confirmationOf(voter).index >= index)) {
      files.committed = index;
      if (last.isJoint() && files.get(index).isJoint()) {
        append(Bytes.EMPTY, last.configuration(), last.voters());
      } else {
        replicate();
      }
      if (!files.get(index).allVoters().contains(self)) {
        follow(NO_LEADER);
      }
      wake();
    }
  }

  private long delayMs(Voter voter) {
    return DurableWorld.latencyMs(keeper, world.processOf(voter.peer()), world.random)
        + world.extraLogDelayMs;
  }

  private @Nullable SimGroupLog exchangeWith(Voter voter) {
    SimGroupLog other = reach(voter);
    return other != null && other.reach(self) != null ? other : null;
  }

  /** Returns the log of a voter if it would accept a message now, and otherwise null. */
  private @Nullable SimGroupLog reach(Voter voter) {
    SimGroupLog other = ((SimKeeper) world.processOf(voter.peer())).log;
    if (other == null || !isRunning() || !other.isRunning() || !other.self.equals(voter)) {
      return null;
    }
    boolean isConnected =
        keeper.peer().connectedTo(voter.peer()) && !keeper.mutedTo.test(voter.peer());
    boolean isAccepted =
        other.allowed.contains(keeper.id) || other.files.last().allVoters().contains(self);
    return equals(other) || (isConnected && isAccepted) ? other : null;
  }
}
