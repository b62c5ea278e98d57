package io.kaiku.natlab;

import io.kaiku.natlab.SharedHistory.Entry;
import io.kaiku.simkit.DurableHistoryChecker;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Feeds a {@link SharedHistory} to a {@link DurableHistoryChecker}. The history continues from one
 * fault to the next, so damage to much earlier events is detected too.
 */
final class DurableHistory {
  private final SharedHistory history;
  private final Map<Integer, String> names = new HashMap<>();
  private final Map<Integer, List<Entry>> replays = new HashMap<>();
  private final Map<Long, Event> firstWithId = new HashMap<>();
  private final int[] lastPublished = new int[SharedHistory.MAX_PROCESSES];
  private int[] lastForgotten = lastPublished.clone();
  private DurableHistoryChecker checker;
  private Verdict previous;

  DurableHistory(SharedHistory history) {
    this.history = history;
    beginHistory();
  }

  /** Judges only later events from now on, because a fault is about to destroy earlier ones. */
  void forget() {
    history.drain(this::read);
    beginHistory();
  }

  private void beginHistory() {
    lastForgotten = lastPublished.clone();
    firstWithId.clear();
    checker = new DurableHistoryChecker();
    checker.requireTopicOrder();
    previous = checker.verdict();
  }

  /** Returns the verdict on the subscription since the previous call. */
  Verdict judgeSubscription() {
    history.drain(this::read);
    Verdict before = previous;
    previous = checker.verdict();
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
    history.drain(this::read);
    List<Entry> runs = Objects.requireNonNullElse(replays.remove(process), List.of());
    return checker.verdictOf(() -> runs.stream().flatMap(this::eventsOf).iterator());
  }

  private Stream<Event> eventsOf(Entry run) {
    String publisher = nameOf(run.publisher());
    return LongStream.rangeClosed(run.number(), run.value())
        .mapToObj(number -> new Event(publisher, number));
  }

  private void read(Entry entry) {
    if (entry.publisher() > 0 && entry.number() <= lastForgotten[entry.publisher()]) {
      return;
    }
    var event = new Event(nameOf(entry.publisher()), entry.number());
    switch (entry.kind()) {
      case PUBLISHED -> {
        lastPublished[entry.publisher()] = entry.number();
        Event first = entry.value() == 0 ? null : firstWithId.putIfAbsent(entry.value(), event);
        if (first == null) {
          checker.published(event);
        } else {
          checker.published(event, first);
        }
      }
      case ACKNOWLEDGED -> checker.acknowledged(event, entry.value(), false);
      case DEDUPLICATED -> checker.acknowledged(event, entry.value(), true);
      case READ -> checker.read(event, DurableCluster.TOPIC, entry.value());
      case REFUSED -> checker.refused(event);
      case HANDLED -> {
        // The API does not show buckets, but a key always belongs to the same one.
        checker.started(
            nameOf(entry.process()), entry.number() % DurableProcess.KEYS.size(), entry.value());
        checker.completed(event, DurableProcess.keyOf(entry.number()));
      }
      case REPLAYED ->
          replays.computeIfAbsent(entry.process(), process -> new ArrayList<>()).add(entry);
    }
  }

  private String nameOf(int process) {
    return names.computeIfAbsent(process, number -> "process " + number);
  }
}
