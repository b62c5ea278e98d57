package io.kaiku.natlab;

import io.kaiku.lab.faults.History;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.lab.faults.LabEvent;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Judges the history of a {@link DurableCluster}. It continues from one fault to the next, so
 * damage to much earlier events is detected too.
 */
final class DurableHistory {
  private final HistoryRing ring;
  private final Map<String, List<HistoryEntry>> replays = new HashMap<>();
  private final Map<String, Integer> lastSent = new HashMap<>();
  private final Map<String, Integer> lastForgotten = new HashMap<>();
  private History history;
  private Verdict previous;

  DurableHistory(HistoryRing ring) {
    this.ring = ring;
    forget();
  }

  /** Judges only later events from now on, because a fault is about to destroy earlier ones. */
  void forget() {
    ring.drain(this::read);
    lastForgotten.putAll(lastSent);
    history = History.of(/* isOrdered= */ true, Traffic.BILLING);
    previous = history.verdictOn(Traffic.BILLING);
  }

  /** Returns the verdict on the subscription since the previous call. */
  Verdict judgeSubscription() {
    ring.drain(this::read);
    Verdict before = previous;
    previous = history.verdictOn(Traffic.BILLING);
    return new Verdict(
        previous.acknowledged() - before.acknowledged(),
        previous.lost(),
        previous.repeated() - before.repeated(),
        previous.reordered(),
        previous.invented(),
        previous.fenced() - before.fenced(),
        previous.duplicated(),
        previous.misplaced());
  }

  /** Returns the verdict on what a process has replayed since the previous call for it. */
  Verdict judgeReplay(int process) {
    ring.drain(this::read);
    List<HistoryEntry> runs = Objects.requireNonNullElse(replays.remove("" + process), List.of());
    return history
        .checker(Traffic.BILLING.label())
        .verdictOf(() -> runs.stream().flatMap(HistoryEntry::replayed).iterator());
  }

  private void read(HistoryEntry entry) {
    LabEvent event = entry.event();
    if (event.number() <= lastForgotten.getOrDefault(event.sender(), -1)) {
      return;
    }
    if (entry.kind() == Kind.SENT) {
      lastSent.put(event.sender(), event.number());
    } else if (entry.kind() == Kind.REPLAYED) {
      replays.computeIfAbsent(entry.participant(), same -> new ArrayList<>()).add(entry);
    }
    history.record(entry);
  }
}
