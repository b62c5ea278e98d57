package io.kaiku.natlab;

import io.kaiku.lab.faults.History;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.lab.faults.WorkerHandle;
import io.kaiku.simkit.HistoryChecker.Verdict;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Judges the history of a {@link DeliveryCluster}. It continues from one trial to the next, so an
 * event that is repeated much later is detected too.
 */
final class DeliveryHistory {
  private final Runnable reader;
  private final History history = History.of(/* isOrdered= */ false);

  /** The subscribers that are ready, until they have been judged after their end. */
  private final Map<String, Totals> judged = new HashMap<>();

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

  DeliveryHistory(LabCluster<?> cluster) {
    reader = cluster.reader(this::record);
  }

  /** Reads what the services have recorded since the previous call. No publisher may be active. */
  List<Result> judge(List<WorkerHandle> services) {
    reader.run();
    services.stream()
        .filter(WorkerHandle::hasEnded)
        .forEach(service -> history.numbered.cutOff(service.name));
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
    Verdict verdict = history.numbered.verdictOf(subscriber.name);
    var now =
        new Totals(published(), verdict.delivered(), verdict.missed(), subscriber.get("repaired"));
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
    history.record(entry);
    if (entry.kind() == Kind.JOINED) {
      judged.put(entry.participant(), new Totals(published(), 0, 0, 0));
    }
  }

  private long published() {
    return history.count(Kind.SENT, Traffic.NUMBERED);
  }
}
