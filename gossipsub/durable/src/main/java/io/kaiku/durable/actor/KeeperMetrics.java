package io.kaiku.durable.actor;

import io.kaiku.durable.actor.TopicGauges.Unit;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.NameLimit;
import java.util.BitSet;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Exports the state of one kept topic. The gauges read the latest sample, so they never touch the
 * store. Unless they are sparse, ages keep growing while the keeper is stuck. Only one thread at a
 * time may call it.
 */
final class KeeperMetrics {
  /** The {@link NameLimit} of the subscriptions. The rest share the series of {@link #OTHER}. */
  private static final int MAX_SUBSCRIPTIONS = 32;

  private static final String OTHER = "other";
  private static final Backlog IDLE = new Backlog(0, 0, 0, 0, false);

  /** The limits of the whole catalogue, which {@link GroupMetrics} exports. */
  private static final Set<Limit> SHARED =
      EnumSet.of(Limit.EVENT_IDS, Limit.PRODUCERS, Limit.LOG, Limit.TOPICS);

  private final String topic;
  private final TopicGauges gauges;
  private final SiteGauges sites;
  private final HoldGauges holds;
  private final Counters acknowledged;
  private final Counters duplicates;
  private final NameLimit names = new NameLimit(MAX_SUBSCRIPTIONS);

  /** A deleted subscription stays at zero, because reporters repeat the last value of a series. */
  private final Set<String> exported = new HashSet<>();

  private final Map<Limit, Limit.Usage> usage = new ConcurrentHashMap<>();
  private volatile Manifest.Retention retention;
  private volatile Wire.Report report = Wire.Report.getDefaultInstance();
  private volatile @Nullable Refusal refusal;
  private volatile Map<String, Backlog> backlogs = Map.of();

  private record Backlog(long lag, long oldestMs, int consumers, int blocked, boolean stalled) {
    /** Returns the worse lag, age and state of two subscriptions, and the counts of both. */
    Backlog merge(Backlog other) {
      return new Backlog(
          Math.max(lag, other.lag),
          StatusSum.oldestOf(oldestMs, other.oldestMs),
          consumers + other.consumers,
          blocked + other.blocked,
          stalled || other.stalled);
    }
  }

  /** Registers the series of a topic. */
  KeeperMetrics(PeerId self, String topic, Manifest.Retention retention, boolean isSparse) {
    this.topic = topic;
    this.retention = retention;
    this.gauges = new TopicGauges(self, topic, isSparse);
    this.sites = new SiteGauges(gauges);
    this.holds = new HoldGauges(gauges);
    this.acknowledged = gauges.counter(MetricNames.KEEPER_ACKNOWLEDGED);
    this.duplicates = gauges.counter(MetricNames.KEEPER_DUPLICATES);
    acknowledged.count(topic, 0);
    Map<String, String> none = Map.of();
    gauges.add(MetricNames.KEEPER_EVENTS, Unit.NONE, none, () -> report.getHeld());
    gauges.add(MetricNames.KEEPER_SIZE, Unit.BYTES, none, () -> report.getBytes());
    gauges.add(MetricNames.KEEPER_OLDEST_AGE, Unit.SECONDS, none, () -> ageS(report.getOldestMs()));
    gauges.add(MetricNames.KEEPER_RETENTION, Unit.SECONDS, none, this::retentionS);
    gauges.add(
        MetricNames.KEEPER_KEEPS_NEEDED, Unit.NONE, none, () -> this.retention.mayLose() ? 0 : 1);
    gauges.add(
        MetricNames.KEEPER_CLOCK_LEAD,
        Unit.SECONDS,
        none,
        () -> report.getHealth().getClockLeadMs() / 1_000);
    gauges.add(MetricNames.KEEPER_UP_TO_DATE, Unit.NONE, none, () -> report.getUpToDate() ? 1 : 0);
    gauges.addTrouble(MetricNames.KEEPER_BEHIND, none, () -> report.getBehind());
    gauges.addTrouble(MetricNames.KEEPER_UNAVAILABLE, none, () -> report.getUnavailable());
    gauges.addTrouble(MetricNames.KEEPER_UNDER_REPLICATED, none, () -> report.getUnderReplicated());
    for (Refusal reason :
        List.of(
            Refusal.STORE_FAILED,
            Refusal.DISK_FULL,
            Refusal.SIZE_LIMIT,
            Refusal.UNCONVERTED,
            Refusal.CLOCK_BEHIND,
            Refusal.RETIRED)) {
      gauges.addTrouble(
          MetricNames.KEEPER_REFUSING,
          Map.of("reason", reason.name().toLowerCase(Locale.ROOT)),
          () -> refusal == reason ? 1 : 0);
    }
  }

  void onAcknowledged(Ack ack) {
    long dropped = 0;
    for (Receipt receipt : ack.receipts()) {
      if (!receipt.duplicates().isEmpty()) {
        dropped += BitSet.valueOf(receipt.duplicates().toArray()).cardinality();
      }
    }
    acknowledged.count(topic, ack.events().count() - dropped);
    if (dropped > 0) {
      duplicates.count(topic, dropped);
    }
  }

  /** Shows a topic that does not exist as an empty and healthy one. */
  void clear() {
    usage.replaceAll((limit, last) -> new Limit.Usage(limit, 0, last.max()));
    update(new StatusSum().toStatus(), retention);
  }

  /** Replaces the sample, and registers the series of new subscriptions. */
  void update(KeeperStatus sample, Manifest.Retention limits) {
    retention = limits;
    Map<String, Backlog> current = new HashMap<>();
    // A retired keeper has stale positions. Those of a postbox belong to peers that may be offline.
    if (sample.refusal() != Refusal.RETIRED && !Mailbox.isPostbox(topic)) {
      for (Wire.SubscriptionReport subscription : sample.report().getSubscriptionsList()) {
        current.merge(
            seriesOf(subscription.getName()),
            new Backlog(
                subscription.getLag(),
                subscription.getOldestMs(),
                subscription.getMembers(),
                subscription.getDetails().getBlockedTotal(),
                subscription.getDetails().getStalled()),
            Backlog::merge);
      }
    }
    report = sample.report();
    refusal = sample.refusal();
    backlogs = current;
    sites.update(sample.report().getSitesList());
    holds.update(Hold.allOf(sample.report().getHealth()));
    List<Limit.Usage> used = sample.usage();
    if (!used.isEmpty()) {
      // A manager can remove a limit.
      usage.replaceAll(
          (limit, last) ->
              used.stream().anyMatch(one -> one.limit() == limit)
                  ? last
                  : new Limit.Usage(limit, 0, last.max()));
    }
    used.forEach(this::export);
    gauges.push();
  }

  /**
   * Replaces the usage of a limit, whose series it registers at the first call, or if they are
   * sparse, once half of it is used.
   */
  private void export(Limit.Usage latest) {
    Limit limit = latest.limit();
    if (SHARED.contains(limit)
        || (gauges.isSparse && latest.used() < latest.max() / 2 && !usage.containsKey(limit))) {
      return;
    }
    if (usage.put(limit, latest) == null) {
      Map<String, String> tags = Map.of("limit", limit.name().toLowerCase(Locale.ROOT));
      gauges.add(
          MetricNames.KEEPER_LIMIT_USED,
          Unit.NONE,
          tags,
          () -> usage.getOrDefault(limit, latest).used());
      gauges.add(
          MetricNames.KEEPER_LIMIT_MAX,
          Unit.NONE,
          tags,
          () -> usage.getOrDefault(limit, latest).max());
    }
  }

  /** Returns the tag value of a subscription, whose series it registers at the first call. */
  private String seriesOf(String subscription) {
    String name = names.admits(subscription) ? subscription : OTHER;
    if (exported.add(name)) {
      register(name);
    }
    return name;
  }

  private void register(String name) {
    Map<String, String> tags = Map.of("subscription", name);
    Supplier<Backlog> backlog = () -> backlogs.getOrDefault(name, IDLE);
    gauges.add(MetricNames.SUBSCRIPTION_LAG, Unit.NONE, tags, () -> backlog.get().lag);
    gauges.add(
        MetricNames.SUBSCRIPTION_OLDEST_AGE,
        Unit.SECONDS,
        tags,
        () -> ageS(backlog.get().oldestMs));
    gauges.add(MetricNames.SUBSCRIPTION_CONSUMERS, Unit.NONE, tags, () -> backlog.get().consumers);
    gauges.addTrouble(MetricNames.SUBSCRIPTION_BLOCKED, tags, () -> backlog.get().blocked);
    gauges.addTrouble(MetricNames.SUBSCRIPTION_STALLED, tags, () -> backlog.get().stalled ? 1 : 0);
  }

  static long ageS(long timeMs) {
    return timeMs == 0 ? 0 : Math.max(0, System.currentTimeMillis() - timeMs) / 1_000;
  }

  /** A topic that discards at its size limit keeps events for as long as it takes to fill it. */
  private long retentionS() {
    Manifest.Retention limits = retention;
    Wire.Report sample = report;
    long maxAgeS = limits.maxAgeMs() / 1_000;
    if (!limits.discardsOldest() || sample.getOldestMs() == 0 || sample.getBytes() == 0) {
      return maxAgeS;
    }
    double fillS = (double) ageS(sample.getOldestMs()) * limits.maxBytes() / sample.getBytes();
    return Math.clamp((long) fillS, 1, maxAgeS);
  }

  void close() {
    gauges.close();
  }
}
