package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.ValueEncoder;
import io.kaiku.durable.proto.Wire;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.BinaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Combines the statuses of several topics: it adds up their sizes, and keeps their worst
 * conditions.
 */
final class StatusSum {
  private final Wire.Report.Builder sum = Wire.Report.newBuilder().setUpToDate(true);
  private final Map<Limit, Limit.Usage> usage = new EnumMap<>(Limit.class);
  private @Nullable Refusal refusal;
  private final Wire.Health.Builder health = Wire.Health.newBuilder();
  private long clockLeadMs;

  void add(String topic, KeeperStatus status) {
    Wire.Report report = status.report();
    refusal = refusal == null ? status.refusal() : refusal;
    sum.setUpToDate(sum.getUpToDate() && report.getUpToDate())
        .setBytes(sum.getBytes() + report.getBytes())
        .setHeld(sum.getHeld() + report.getHeld())
        .setBehind(sum.getBehind() + report.getBehind())
        .setUnavailable(sum.getUnavailable() + report.getUnavailable())
        .setUnderReplicated(sum.getUnderReplicated() + report.getUnderReplicated());
    sum.setOldestMs(oldestOf(sum.getOldestMs(), report.getOldestMs()));
    if (Math.abs(report.getHealth().getClockLeadMs()) > Math.abs(clockLeadMs)) {
      clockLeadMs = report.getHealth().getClockLeadMs();
    }
    for (Limit.Usage one : status.usage()) {
      usage.merge(
          one.limit(),
          one,
          BinaryOperator.maxBy(
              Comparator.comparingDouble(each -> (double) each.used() / each.max())));
    }
    health.addAllHolds(report.getHealth().getHoldsList());
    sum.addAllSites(report.getSitesList());
    if (!Mailbox.isPostbox(topic)) {
      sum.addAllSubscriptions(report.getSubscriptionsList());
    }
  }

  KeeperStatus toStatus() {
    List<Wire.Usage> highest = ValueEncoder.usage(List.copyOf(usage.values()));
    sum.setHealth(health.setClockLeadMs(clockLeadMs).clearUsage().addAllUsage(highest));
    return new KeeperStatus(0, refusal, sum.build());
  }

  /** Returns the earlier of two times, of which 0 stands for none. */
  static long oldestOf(long oneMs, long otherMs) {
    return oneMs == 0 || (otherMs != 0 && otherMs < oneMs) ? otherMs : oneMs;
  }
}
