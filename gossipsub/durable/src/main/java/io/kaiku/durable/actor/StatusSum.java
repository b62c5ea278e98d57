package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Refusal;
import java.util.ArrayList;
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
  private final List<KeeperStatus.Subscription> subscriptions = new ArrayList<>();
  private final Map<Limit, Limit.Usage> usage = new EnumMap<>(Limit.class);
  private boolean upToDate = true;
  private @Nullable Refusal refusal;
  private long bytes;
  private long held;
  private long oldestMs;
  private long behind;
  private long unavailable;
  private long underReplicated;
  private long clockLeadMs;

  void add(String topic, KeeperStatus status) {
    upToDate &= status.upToDate();
    refusal = refusal == null ? status.refusal() : refusal;
    bytes += status.bytes();
    held += status.held();
    if (oldestMs == 0 || (status.oldestMs() != 0 && status.oldestMs() < oldestMs)) {
      oldestMs = status.oldestMs();
    }
    behind += status.behind();
    unavailable += status.unavailable();
    underReplicated += status.underReplicated();
    if (Math.abs(status.health().clockLeadMs()) > Math.abs(clockLeadMs)) {
      clockLeadMs = status.health().clockLeadMs();
    }
    for (Limit.Usage one : status.health().usage()) {
      usage.merge(
          one.limit(),
          one,
          BinaryOperator.maxBy(
              Comparator.comparingDouble(each -> (double) each.used() / each.max())));
    }
    if (!Mailbox.isPostbox(topic)) {
      subscriptions.addAll(status.subscriptions());
    }
  }

  KeeperStatus toStatus() {
    return new KeeperStatus(
        0,
        upToDate,
        refusal,
        bytes,
        0,
        held,
        oldestMs,
        behind,
        unavailable,
        underReplicated,
        subscriptions,
        new KeeperStatus.Health(List.copyOf(usage.values()), clockLeadMs, 0),
        0);
  }
}
