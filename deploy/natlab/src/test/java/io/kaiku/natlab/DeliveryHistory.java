package io.kaiku.natlab;

import io.kaiku.harness.HistoryFile;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.TopicHistory;
import io.kaiku.lab.faults.WorkerHandle;
import io.kaiku.simkit.HistoryChecker.Verdict;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Judges the history of a {@link DeliveryCluster}. It continues from one trial to the next, so an
 * event that is repeated much later is detected too.
 */
final class DeliveryHistory {
  private final HistoryFile.Reader file;
  private final TopicHistory topic = new TopicHistory();

  /** The subscribers that are ready, until they have been judged after their end. */
  private final Map<String, Totals> judged = new HashMap<>();

  private long published;

  /**
   * What happened to a subscriber since the previous judgement.
   *
   * @param published the events that were published in that time, after the subscriber was ready
   * @param verdict the verdict on its whole history
   */
  record Result(
      WorkerHandle subscriber,
      long published,
      long delivered,
      long missed,
      long repaired,
      Verdict verdict) {

    /** Returns the lost events. The events after its death are not due to a killed subscriber. */
    long lost() {
      return subscriber.hasEnded() ? 0 : verdict.lost();
    }

    /** Returns whether the history is correct. It may have gaps that were reported exactly. */
    boolean isCorrect() {
      return subscriber.hasEnded()
          ? verdict.duplicated() + verdict.reordered() + verdict.invented() + verdict.unannounced()
              == 0
          : verdict.isCorrect();
    }
  }

  /** The counts at a subscriber's previous judgement, or when it became ready. */
  private record Totals(long published, long delivered, long missed, long repaired) {}

  DeliveryHistory(Path file) {
    this.file = new HistoryFile.Reader(file);
  }

  /** Reads what the services have recorded since the previous call. No publisher may be active. */
  List<Result> judge(List<WorkerHandle> services) {
    file.readNew(line -> record(HistoryEntry.parse(line)));
    services.stream()
        .filter(WorkerHandle::hasEnded)
        .forEach(service -> topic.cutOff(DeliveryProcess.senderOf(service.number)));
    List<Result> results = new ArrayList<>();
    for (WorkerHandle service : services) {
      Totals before = judged.remove(service.name);
      if (before != null) {
        results.add(settle(service, before));
      }
    }
    return results;
  }

  private Result settle(WorkerHandle subscriber, Totals before) {
    Verdict verdict = topic.verdictOf(subscriber.name);
    var now =
        new Totals(published, verdict.delivered(), verdict.missed(), subscriber.get("repaired"));
    if (!subscriber.hasEnded()) {
      judged.put(subscriber.name, now);
    }
    return new Result(
        subscriber,
        now.published - before.published,
        now.delivered - before.delivered,
        now.missed - before.missed,
        now.repaired - before.repaired,
        verdict);
  }

  private void record(HistoryEntry entry) {
    String service = entry.participant();
    switch (entry.kind()) {
      case JOINING -> topic.joining(service);
      case JOINED -> {
        topic.joined(service);
        judged.put(service, new Totals(published, 0, 0, 0));
      }
      case SENT -> {
        topic.sent(entry.event());
        published++;
      }
      case HANDLED -> topic.delivered(service, entry.event());
      case MISSED -> topic.missed(service, entry.value());
      default -> throw new IllegalStateException("the history has the unexpected entry " + entry);
    }
  }
}
