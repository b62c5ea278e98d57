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
final class DurableHistories {
  private final SharedHistory history;
  private final DurableHistoryChecker checker = new DurableHistoryChecker();
  private final Map<Integer, String> names = new HashMap<>();
  private final Map<Integer, List<Entry>> replays = new HashMap<>();
  private Verdict previous = checker.verdict();

  DurableHistories(SharedHistory history) {
    this.history = history;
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
        previous.fenced() - before.fenced());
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
    var event = new Event(nameOf(entry.publisher()), entry.number());
    switch (entry.kind()) {
      case PUBLISHED -> checker.published(event);
      case ACKNOWLEDGED -> checker.acknowledged(event);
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
