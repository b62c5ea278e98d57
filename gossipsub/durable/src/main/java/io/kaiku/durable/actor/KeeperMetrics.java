package io.kaiku.durable.actor;

import io.kaiku.durable.core.keeper.Keeper;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/**
 * Exports the state of one kept topic. The gauges read the latest sample, so they never touch the
 * store, and ages keep growing while the keeper is stuck. Only one thread at a time may call it.
 */
final class KeeperMetrics {
  /** The subscriptions with series of their own. All later ones share those of {@link #OTHER}. */
  private static final int MAX_SUBSCRIPTIONS = 32;

  private static final String OTHER = "other";
  private static final Backlog IDLE = new Backlog(0, 0, 0, 0, false);

  private final Keeper.Config config;
  private final Map<String, String> tags;

  private final AtomicLong acknowledged = new AtomicLong();
  private final List<Runnable> removers = new ArrayList<>();

  /** A deleted subscription stays at zero, because reporters repeat the last value of a series. */
  private final Set<String> exported = new HashSet<>();

  private final Map<Limit, Limit.Usage> usage = new ConcurrentHashMap<>();
  private volatile KeeperStatus status = KeeperStatus.unknown(0, null);
  private volatile Map<String, Backlog> backlogs = Map.of();

  private record Backlog(long lag, long oldestMs, int consumers, int blocked, boolean stalled) {
    /** Returns the worse lag, age and state of two subscriptions, and the counts of both. */
    Backlog merge(Backlog other) {
      boolean isOlder = other.oldestMs == 0 || (oldestMs != 0 && oldestMs < other.oldestMs);
      return new Backlog(
          Math.max(lag, other.lag),
          isOlder ? oldestMs : other.oldestMs,
          consumers + other.consumers,
          blocked + other.blocked,
          stalled || other.stalled);
    }
  }

  /** Registers the series of a topic. */
  KeeperMetrics(Keeper.Config config) {
    this.config = config;
    this.tags = Map.of("peer", Metrics.peerTag(config.self()), "topic", config.topic());

    Collections.addAll(
        removers,
        Metrics.sampledCounter(MetricNames.KEEPER_ACKNOWLEDGED, tags, acknowledged::get),
        Metrics.gauge(MetricNames.KEEPER_EVENTS, tags, () -> status.held()),
        Metrics.gaugeOfBytes(MetricNames.KEEPER_SIZE, tags, () -> status.bytes()),
        Metrics.gaugeOfSeconds(MetricNames.KEEPER_OLDEST_AGE, tags, () -> ageS(status.oldestMs())),
        Metrics.gaugeOfSeconds(MetricNames.KEEPER_RETENTION, tags, this::retentionS),
        Metrics.gaugeOfSeconds(
            MetricNames.KEEPER_CLOCK_LEAD, tags, () -> status.health().clockLeadMs() / 1_000),
        Metrics.gauge(MetricNames.KEEPER_BEHIND, tags, () -> status.behind()),
        Metrics.gauge(MetricNames.KEEPER_UNAVAILABLE, tags, () -> status.unavailable()),
        Metrics.gauge(MetricNames.KEEPER_UNDER_REPLICATED, tags, () -> status.underReplicated()),
        Metrics.gauge(MetricNames.KEEPER_UP_TO_DATE, tags, () -> status.upToDate() ? 1 : 0));
    for (Refusal reason :
        List.of(
            Refusal.STORE_FAILED,
            Refusal.DISK_FULL,
            Refusal.SIZE_LIMIT,
            Refusal.STREAM_LIMIT,
            Refusal.CLOCK_BEHIND,
            Refusal.RETIRED)) {
      removers.add(
          Metrics.gauge(
              MetricNames.KEEPER_REFUSING,
              tagsWith("reason", reason.name().toLowerCase(Locale.ROOT)),
              () -> status.refusal() == reason ? 1 : 0));
    }
  }

  void onAcknowledged(long events) {
    acknowledged.addAndGet(events);
  }

  /** Replaces the sample, and registers the series of new subscriptions. */
  void update(KeeperStatus sample) {
    Map<String, Backlog> current = new HashMap<>();
    // A retired keeper has stale positions. Those of a postbox belong to peers that may be offline.
    if (sample.refusal() != Refusal.RETIRED && !Mailbox.isPostbox(config.topic())) {
      for (KeeperStatus.Subscription subscription : sample.subscriptions()) {
        current.merge(
            seriesOf(subscription.name()),
            new Backlog(
                subscription.lag(),
                subscription.oldestMs(),
                subscription.members(),
                subscription.details().blockedCount(),
                subscription.details().stalled()),
            Backlog::merge);
      }
    }
    status = sample;
    backlogs = current;
    sample.health().usage().forEach(this::export);
  }

  /** Replaces the usage of a limit, whose series it registers at the first call. */
  private void export(Limit.Usage latest) {
    Limit limit = latest.limit();
    if (usage.put(limit, latest) == null) {
      Map<String, String> all = tagsWith("limit", limit.name().toLowerCase(Locale.ROOT));
      Collections.addAll(
          removers,
          Metrics.gauge(
              MetricNames.KEEPER_LIMIT_USED, all, () -> usage.getOrDefault(limit, latest).used()),
          Metrics.gauge(
              MetricNames.KEEPER_LIMIT_MAX, all, () -> usage.getOrDefault(limit, latest).max()));
    }
  }

  /** Returns the tag value of a subscription, whose series it registers at the first call. */
  private String seriesOf(String subscription) {
    String name =
        exported.contains(subscription) || exported.size() < MAX_SUBSCRIPTIONS
            ? subscription
            : OTHER;
    if (exported.add(name)) {
      register(name);
    }
    return name;
  }

  private void register(String name) {
    Map<String, String> all = tagsWith("subscription", name);
    Supplier<Backlog> backlog = () -> backlogs.getOrDefault(name, IDLE);
    Collections.addAll(
        removers,
        Metrics.gauge(MetricNames.SUBSCRIPTION_LAG, all, () -> backlog.get().lag),
        Metrics.gaugeOfSeconds(
            MetricNames.SUBSCRIPTION_OLDEST_AGE, all, () -> ageS(backlog.get().oldestMs)),
        Metrics.gauge(MetricNames.SUBSCRIPTION_CONSUMERS, all, () -> backlog.get().consumers),
        Metrics.gauge(MetricNames.SUBSCRIPTION_BLOCKED, all, () -> backlog.get().blocked),
        Metrics.gauge(MetricNames.SUBSCRIPTION_STALLED, all, () -> backlog.get().stalled ? 1 : 0));
  }

  private Map<String, String> tagsWith(String key, String value) {
    Map<String, String> all = new HashMap<>(tags);
    all.put(key, value);
    return all;
  }

  private static long ageS(long timeMs) {
    return timeMs == 0 ? 0 : Math.max(0, System.currentTimeMillis() - timeMs) / 1_000;
  }

  /** A topic that discards at its size limit keeps events for as long as it takes to fill it. */
  private long retentionS() {
    Manifest.Retention limits = config.manifest().retention();
    KeeperStatus sample = status;
    long maxAgeS = limits.maxAgeMs() / 1_000;
    if (!limits.discardsOldest() || sample.oldestMs() == 0 || sample.bytes() == 0) {
      return maxAgeS;
    }
    double fillS = (double) ageS(sample.oldestMs()) * limits.maxBytes() / sample.bytes();
    return Math.clamp((long) fillS, 1, maxAgeS);
  }

  void close() {
    removers.forEach(Runnable::run);
  }
}
