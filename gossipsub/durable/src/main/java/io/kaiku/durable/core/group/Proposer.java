package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.LogEntry;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.PathLatency;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Packs the leader's commands into entries. It limits the uncommitted bytes to what the links carry
 * in a fraction of an election timeout, because the log's heartbeats wait behind them.
 */
final class Proposer {

  private static final long MIN_WINDOW_BYTES = 128 << 10;
  private static final long MAX_WINDOW_BYTES = 8 << 20;

  /** The window may grow if a commit takes at most this long, and shrinks otherwise. */
  private static final long PROMPT_MS = 400;

  private static final long TIMEOUT_MS = 10_000;

  /**
   * An entry that is not full waits for the previous commit, but at most for the commit latency
   * divided by this number. Each entry costs all members processor time, and waiting costs latency.
   */
  private static final int PARTIAL_ENTRIES_PER_COMMIT = 12;

  private static final long MIN_PAUSE_MS = 2;

  /** With fewer large entries in the window, the members would wait for each other. */
  private static final int ENTRIES_PER_WINDOW = 3;

  private final GroupContext context;
  private CommandQueue queue = new CommandQueue();
  private final Deque<Sent> uncommitted = new ArrayDeque<>();
  private long uncommittedBytes;
  private long windowBytes = MIN_WINDOW_BYTES;
  private final PathLatency commits = new PathLatency();
  private long reign;
  private long number;
  private long ageOffsetMs;

  // The running time has stood still from the last entry of the previous reign until this one
  // began.
  private long previousEntryMs;
  private long reignSinceMs;

  /** Counts the times that commands may have been lost. */
  private long generation;

  private record Sent(long number, long bytes, long sentMs) {}

  Proposer(GroupContext context) {
    this.context = context;
  }

  /** Drops all commands, and chooses a new reign: the random ID that marks one leader's entries. */
  void onLeaderChanged() {
    reign = context.random.nextLong();
    Sequencer sequencer = context.sequencer();
    ageOffsetMs = (sequencer == null ? 0 : sequencer.ageMs()) - context.nowMs;
    previousEntryMs = sequencer == null ? 0 : sequencer.timeMs();
    reignSinceMs = context.nowMs;
    dropAll();
  }

  /**
   * Forgets all commands, because some may be lost. The callers propose again the commands that
   * they still need.
   */
  void dropAll() {
    queue = new CommandQueue();
    uncommitted.clear();

    uncommittedBytes = 0;
    windowBytes = MIN_WINDOW_BYTES;
    commits.onPathChanged();
    generation++;
  }

  /** See {@link CommandQueue#dropBatches}. */
  List<String> dropBatches(Predicate<String> topics) {
    return queue.dropBatches(topics);
  }

  long generation() {
    return generation;
  }

  long ageMs() {
    return context.nowMs + ageOffsetMs;
  }

  /** Returns at least the running time that has passed since a publisher's timestamp. */
  long ageSince(long timeMs) {
    return Math.min(
        context.clock.earliestMs() - timeMs,
        Math.max(0, previousEntryMs - timeMs) + context.nowMs - reignSinceMs);
  }

  boolean hasRoom(String topic) {
    return queue.hasRoom(topic);
  }

  /** Returns the size of the commands that are queued or not yet committed. */
  long openBytes() {
    return queue.bytes() + uncommittedBytes;
  }

  boolean isIdle() {
    return queue.isEmpty() && uncommitted.isEmpty();
  }

  void add(LogCommand command) {
    add(command, 0);
  }

  /**
   * Adds a command that was admitted at a time of day. Its entry is not older, even if the clock is
   * set back meanwhile.
   */
  void add(LogCommand command, long clockMs) {
    queue.add(command, clockMs);
  }

  /** Returns all commands as the entry of a lone keeper, or null if there are none. */
  @Nullable LogEntry takeAll() {
    return queue.isEmpty() ? null : take(Long.MAX_VALUE);
  }

  /**
   * Proposes what the window allows. Returns the delay in milliseconds after which a partial entry
   * is due, or 0 if no timer is needed.
   */
  long propose(GroupLog log, long term) {
    if (!uncommitted.isEmpty() && context.nowMs - uncommitted.getFirst().sentMs > TIMEOUT_MS) {
      dropAll();
    }

    int fullBytes =
        queue.bytes() < GroupLog.ENTRY_BYTES
            ? GroupLog.ENTRY_BYTES
            : Math.clamp(
                windowBytes / ENTRIES_PER_WINDOW, GroupLog.ENTRY_BYTES, log.preferredEntryBytes());
    while (!queue.isEmpty() && uncommittedBytes < windowBytes) {
      if (queue.bytes() < fullBytes && isCongested()) {
        return 0;
      }
      long pauseMs =
          uncommitted.isEmpty() || queue.bytes() >= GroupLog.ENTRY_BYTES
              ? 0
              : uncommitted.getLast().sentMs
                  + Math.max(MIN_PAUSE_MS, commits.latestMs() / PARTIAL_ENTRIES_PER_COMMIT)
                  - context.nowMs;
      if (pauseMs > 0) {
        return pauseMs;
      }
      Bytes entry = take(Math.min(fullBytes, windowBytes)).encode();
      uncommitted.add(new Sent(number, entry.size(), context.nowMs));
      uncommittedBytes += entry.size();
      log.propose(term, entry);
    }
    return 0;
  }

  /**
   * Returns whether a further entry would only queue behind the others, and can as well fill up.
   */
  private boolean isCongested() {
    return uncommittedBytes >= GroupLog.ENTRY_BYTES && commits.excessMs() > 0;
  }

  private LogEntry take(long maxBytes) {
    List<LogCommand> commands = new ArrayList<>();
    long bytes = 0;
    long clockMs = context.medianClockMs();
    do {
      CommandQueue.Queued next = queue.remove();
      clockMs = Math.max(clockMs, next.clockMs());
      bytes += next.bytes();
      commands.add(next.command());
    } while (!queue.isEmpty() && bytes + queue.peek().bytes() <= maxBytes);
    return new LogEntry(reign, ++number, clockMs, ageMs(), commands, allKnowLatestRules());
  }

  /**
   * Returns whether all keepers that will apply the next entry know its latest version. One that
   * has not responded to this leader is assumed to know what the previous entry has needed.
   */
  private boolean allKnowLatestRules() {
    Roster roster = context.roster();
    Sequencer sequencer = context.sequencer();
    if (sequencer != null && !sequencer.rows().isEmpty()) {
      return true; // A member that does not know tables must stop.
    }
    return roster != null
        && Stream.concat(
                Stream.concat(
                    roster.members().keySet().stream(), roster.plan().keepers().keySet().stream()),
                context.voters().stream().map(GroupLog.Voter::peer))
            .filter(keeper -> !keeper.equals(context.self))
            .allMatch(
                keeper -> {
                  GroupContext.Contact contact = context.contacts.get(keeper);
                  return contact == null
                      ? sequencer != null && sequencer.hasLatestRules()
                      : contact.pulse().logVersion() >= LogEntry.VERSION;
                });
  }

  void onCommitted(LogEntry entry) {
    if (entry.reign() != reign
        || uncommitted.isEmpty()
        || entry.number() < uncommitted.getFirst().number) {
      return;
    }
    Sent sent = uncommitted.remove();
    if (entry.number() != sent.number) {
      dropAll();
      return;
    }
    long commitMs = context.nowMs - sent.sentMs;
    commits.add(commitMs, context.nowMs);
    // A window that is not used says nothing about the links.
    long growth = 2 * uncommittedBytes >= windowBytes ? sent.bytes : 0;
    windowBytes =
        Math.clamp(
            windowBytes + (commitMs <= PROMPT_MS ? growth : -sent.bytes / 2),
            MIN_WINDOW_BYTES,
            MAX_WINDOW_BYTES);
    uncommittedBytes -= sent.bytes;
  }
}
