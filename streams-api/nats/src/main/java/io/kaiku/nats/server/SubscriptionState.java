package io.kaiku.nats.server;

import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.proto.Wire;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * What the keepers report about a subscription.
 *
 * @param tag changes with its generation and its options
 * @param idleMs how long it has certainly had no member
 * @param floor an offset up to which all its events are finished
 */
record SubscriptionState(String name, long tag, int members, long idleMs, long lag, long floor) {
  /** Returns the states by their names. */
  static Map<String, SubscriptionState> of(Inspection.Reports result) {
    List<Wire.Report> reports =
        result.reports().entrySet().stream()
            .filter(report -> result.manifest().isKeeper(report.getKey()))
            .map(report -> report.getValue().report())
            .sorted(
                Comparator.comparing(Wire.Report::getUpToDate)
                    .thenComparingLong(Wire.Report::getHeld))
            .toList();
    // A member works with any majority, so only a majority can tell that there is none.
    boolean isMajority = 2 * reports.size() > result.manifest().keepers().size();
    Map<String, SubscriptionState> states = new TreeMap<>();
    for (Wire.Report report : reports) {
      for (Wire.SubscriptionReport one : report.getSubscriptionsList()) {
        SubscriptionState other = states.get(one.getName());
        states.put(
            one.getName(),
            new SubscriptionState(
                one.getName(),
                one.getOptionsTag(),
                Math.max(one.getMembers(), other == null ? 0 : other.members),
                isMajority
                    ? Math.min(one.getIdleMs(), other == null ? Long.MAX_VALUE : other.idleMs)
                    : 0,
                one.getLag(),
                one.getLag() == 0
                    ? report.getLastOffset()
                    : Math.max(0, one.getUnfinishedOffset() - 1)));
      }
    }
    return states;
  }
}
