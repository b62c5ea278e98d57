package io.kaiku.lab.sim.gossip;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.sim.gossip.ScenarioCounters.Counter;
import io.kaiku.simkit.HistoryChecker;
import io.kaiku.simkit.HistoryChecker.Subscriber;
import io.kaiku.simkit.HistoryChecker.Verdict;
import java.util.stream.IntStream;

/**
 * Checks the event streams of a shard's subscribers with a {@link HistoryChecker}. Events are
 * identified by the number in their payload, so the check does not rely on the protocol's own
 * sequence numbers.
 */
final class StreamAudit {
  private final Scenario scenario;
  private final ScenarioCounters counters;
  private final HistoryChecker checker = new HistoryChecker();
  private final String[] publishers;

  /** Records all publishes in advance, because their publishers may be in other shards. */
  StreamAudit(Scenario scenario, ScenarioCounters counters) {
    this.scenario = scenario;
    this.counters = counters;
    int events = scenario.ordered ? scenario.messages : 0;
    this.publishers =
        IntStream.range(0, Math.min(events, scenario.publishers))
            .mapToObj(Integer::toString)
            .toArray(String[]::new);
    for (int event = 0; event < events; event++) {
      checker.publisher(publisherOf(event)).published(scenario.size(event));
    }
  }

  /** Starts the history of a subscription, which is due the events that are published later. */
  Subscriber subscribe(long nowMicros) {
    Subscriber history = checker.subscriber("");
    for (int event = 0;
        event < scenario.messages && scenario.publishedMicros(event) <= nowMicros;
        event++) {
      history.joinedAfter(publisherOf(event), numberInStream(event));
    }
    return history;
  }

  void onDelivered(Subscriber history, Bytes payload) {
    int event = payload.beInt(0);
    history.delivered(publisherOf(event), numberInStream(event), payload.size());
  }

  /** Counts the history of a subscriber that has run to the end, and so must have every event. */
  void onFinished(Subscriber history) {
    Verdict verdict = history.verdict();
    count(verdict, verdict.lost());
  }

  /** Counts the history of a crashed subscriber, which may lack events only at its end. */
  void onCrashed(Subscriber history) {
    Verdict verdict = history.verdict();
    count(verdict, verdict.unannounced());
  }

  private void count(Verdict verdict, long lost) {
    counters.add(Counter.HISTORIES, 0, 1);
    counters.add(Counter.CHECKED, 0, verdict.delivered());
    counters.add(Counter.LOST, 0, lost);
    counters.add(Counter.MISSED, 0, verdict.missed());
    counters.add(Counter.DUPLICATED, 0, verdict.duplicated());
    counters.add(Counter.REORDERED, 0, verdict.reordered());
    counters.add(Counter.INVENTED, 0, verdict.invented());
  }

  private String publisherOf(int event) {
    return publishers[event % scenario.publishers];
  }

  private int numberInStream(int event) {
    return event / scenario.publishers + 1;
  }
}
