package io.kaiku.lab.bench.soak;

import io.kaiku.harness.HistoryFile;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.LabEvent;
import io.kaiku.lab.faults.OwnersHistory;
import io.kaiku.lab.faults.Traffic;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ToLongFunction;

/**
 * Checks the history of a run while it is written, in memory that does not depend on its length.
 *
 * <p>Each round has checkers of its own, and ends only when all its events have arrived. The latest
 * {@value #OPEN_ROUNDS} rounds stay open, for repeats after a crash and for events whose outcome
 * was unknown. An event of an older round is a violation. A round with a violation is reported
 * once, and then ignored.
 */
public final class SoakChecker implements Closeable {
  static final int OPEN_ROUNDS = 8;

  private final HistoryFile.Writer log;
  private final HistoryFile.Reader reader;
  private final TreeMap<Integer, RoundHistory> open = new TreeMap<>();
  private final OwnersHistory owners = new OwnersHistory();
  private final Set<Integer> reported = new HashSet<>();
  private final Map<String, Long> closedCounts = new LinkedHashMap<>();

  /** The present subscribers of the live topics, with the round in which each has joined. */
  private final Map<String, Integer> subscribers = new LinkedHashMap<>();

  private int round;
  private boolean stalledInRound;
  private long strays;
  private String firstStray = "";

  /** Starts to follow the history in a run's directory. */
  public SoakChecker(Path directory) throws IOException {
    log = new HistoryFile.Writer(directory.resolve(HistoryEntry.FILE));
    reader = new HistoryFile.Reader(directory.resolve(HistoryEntry.FILE));
  }

  /** Starts the next round, and returns its number. Nothing may be sent during this call. */
  public int startRound() {
    reader.readNew(this::record);
    var history = new RoundHistory(++round, subscribers.keySet());
    if (stalledInRound) {
      history.record(HistoryEntry.of("-", HistoryEntry.Kind.STALLED));
    } else {
      owners.frozen.clear();
    }
    stalledInRound = false;
    open.put(round, history);
    close(round - OPEN_ROUNDS);
    return round;
  }

  /** Records that a participant is about to be killed. */
  public void killed(String participant) {
    log.append(HistoryEntry.of(participant, HistoryEntry.Kind.KILLED).toString());
  }

  /** Records that the only keeper of a site is about to stop, so that the site cannot store. */
  public void outage(String keeper) {
    log.append(HistoryEntry.of(keeper, HistoryEntry.Kind.OUTAGE).toString());
  }

  /** Returns whether every handler has received the events that it is due. */
  public boolean isSettled() {
    reader.readNew(this::record);
    return open.values().stream().noneMatch(RoundHistory::hasOutstanding);
  }

  /** Returns the violations that are new, on the assumption that events have had time to arrive. */
  public List<String> takeViolations() {
    reader.readNew(this::record);
    List<String> found = new ArrayList<>();
    for (RoundHistory history : List.copyOf(open.values())) {
      List<String> violations = history.violations();
      violations.forEach(text -> found.add("round " + history.number + ": " + text));
      if (!violations.isEmpty()) {
        reported.add(history.number);
        close(history.number);
      }
    }
    owners.takeViolations().forEach(text -> found.add("round " + round + ": " + text));
    if (strays > 0) {
      found.add("round " + round + ": " + strays + " altered or long overdue (" + firstStray + ")");
      strays = 0;
    }
    return found;
  }

  /** Returns the keys whose count in a copy of the entities' table lacks a stored write. */
  public List<String> staleRows(ToLongFunction<String> countInCopy) {
    return owners.staleRows(countInCopy);
  }

  /** Returns the totals of all rounds. */
  public Map<String, Long> counts() {
    Map<String, Long> totals = new LinkedHashMap<>(closedCounts);
    open.values().forEach(history -> addCounts(history, totals));
    return totals;
  }

  @Override
  public void close() throws IOException {
    log.close();
  }

  private void record(String line) {
    HistoryEntry entry = HistoryEntry.parse(line);
    owners.record(entry);
    switch (entry.kind()) {
      case JOINING -> {
        subscribers.put(entry.participant(), round);
        recordSince(round, entry);
      }
      case JOINED, MISSED, FAILED, OUTAGE -> recordSince(round, entry);
      case CLOSING, KILLED -> {
        subscribers.remove(entry.participant());
        // A crash can repeat events of the previous round.
        recordSince(round - 1, entry);
      }
      case STALLED -> {
        stalledInRound = true;
        owners.frozen.add(entry.participant());
        recordSince(round - 1, entry);
      }
      case SENT, ACKNOWLEDGED, DEDUPLICATED, REFUSED, HANDLED, REPLAYED -> {
        if (entry.traffic() != Traffic.LEADER) { // Its work belongs to no round.
          recordEvent(entry);
        }
      }
    }
  }

  private void recordSince(int first, HistoryEntry entry) {
    open.tailMap(first).values().forEach(history -> history.record(entry));
  }

  private void recordEvent(HistoryEntry entry) {
    int sentIn = entry.event().round();
    RoundHistory history = open.get(sentIn);
    if (history != null) {
      history.record(entry);
    } else if (!reported.contains(sentIn) && !precedesSubscription(entry) && strays++ == 0) {
      firstStray = entry.toString();
    }
  }

  /** A new subscriber may receive events from before it has joined. */
  private boolean precedesSubscription(HistoryEntry entry) {
    return (entry.traffic() == Traffic.NUMBERED || entry.traffic() == Traffic.PLAIN)
        && !entry.event().equals(LabEvent.NONE)
        && entry.event().round() < subscribers.getOrDefault(entry.participant(), round);
  }

  private void close(int number) {
    RoundHistory history = open.remove(number);
    if (history != null) {
      addCounts(history, closedCounts);
    }
  }

  private static void addCounts(RoundHistory history, Map<String, Long> totals) {
    history.counts().forEach((name, count) -> totals.merge(name, count, Long::sum));
  }
}
