package io.kaiku.durable.core.sites;

import io.kaiku.durable.core.rpc.DurableMessage.IdleReport;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The sessions in which the keepers of other sites have stopped pulling. Each report repeats a
 * session that has changed until its next pull, so a lost message only delays the news.
 */
final class ParkedSessions {
  /** How long a changed session is reported. Its importer has probably closed it by then. */
  private static final long REPORT_MS = 60_000;

  private final SiteHost context;
  private final Map<PeerId, Table> tables = new HashMap<>();

  /** The sessions of one importer, by their topics. */
  private static final class Table {
    final Map<String, Parked> sessions = new TreeMap<>();
    long epoch;
    long heardMs;
  }

  private static final class Parked {
    final Exporter exporter;
    final Exporter.Stamp stamp;
    long unchangedMs;

    Parked(Exporter exporter, Exporter.Stamp stamp, long nowMs) {
      this.exporter = exporter;
      this.stamp = stamp;
      this.unchangedMs = nowMs;
    }
  }

  ParkedSessions(SiteHost context) {
    this.context = context;
  }

  /** Returns the epoch in which the next session of an importer is parked. */
  long epochOf(PeerId importer) {
    return tableOf(importer).epoch;
  }

  private Table tableOf(PeerId importer) {
    Table table = tables.computeIfAbsent(importer, same -> new Table());
    table.epoch = table.epoch == 0 ? newEpoch() : table.epoch;
    table.heardMs = context.nowMs();
    return table;
  }

  private long newEpoch() {
    return context.random().nextLong() | 1;
  }

  void park(PeerId importer, String topic, Exporter exporter, Exporter.Stamp stamp) {
    tableOf(importer).sessions.put(topic, new Parked(exporter, stamp, context.nowMs()));
  }

  /** A late pull of an earlier session must not hide that it has displaced the parked one. */
  void unpark(PeerId importer, String topic, long session) {
    Table table = tables.get(importer);
    if (table != null) {
      table.sessions.computeIfPresent(
          topic, (same, parked) -> parked.stamp.session() == session ? null : parked);
    }
  }

  /** Keeps the sessions of an importer open, and returns those that have changed. */
  IdleReport onCheck(PeerId importer) {
    if (!tables.containsKey(importer)) {
      return new IdleReport(0, List.of());
    }
    Table table = tableOf(importer);
    List<Long> changed = new ArrayList<>();
    for (Iterator<Parked> all = table.sessions.values().iterator(); all.hasNext(); ) {
      Parked parked = all.next();
      if (parked.stamp.equals(parked.exporter.renew(importer))) {
        parked.unchangedMs = context.nowMs();
      } else if (context.nowMs() - parked.unchangedMs >= REPORT_MS) {
        all.remove();
        table.epoch = newEpoch();
      } else if (changed.size() < IdleReport.MAX_SESSIONS) {
        changed.add(parked.stamp.session());
      }
    }
    return new IdleReport(table.epoch, changed);
  }

  void tick() {
    tables.values().removeIf(table -> context.nowMs() - table.heardMs > Exporter.SESSION_MS);
  }
}
