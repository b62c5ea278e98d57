package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Duplicates;
import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.core.rpc.ValueEncoder;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.proto.Wire;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Reports the state and the health of a topic at one keeper. */
final class StatusReporter {
  /** How long a status is reused if it takes many lookups in the store. */
  private static final long STATUS_MS = 1_000;

  private static final int MAX_CHEAP_LOOKUPS = 256;

  /** Release 1.2 rejects a report with more than 4 KiB of fields that it does not know. */
  private static final int MAX_REPORTED_RUNS = 160;

  private final KeeperContext context;
  private final StreamIndex streams;
  private final Appender appender;
  private final Replicator replicator;
  private final SubscriptionTable subscriptions;
  private final ReadServer reads;
  private final Holds holds;
  private final RetentionClock retentionClock;
  private @Nullable KeeperStatus recent;
  private long recentMs;

  StatusReporter(
      KeeperContext context,
      StreamIndex streams,
      Appender appender,
      Replicator replicator,
      SubscriptionTable subscriptions,
      ReadServer reads,
      Holds holds,
      RetentionClock retentionClock) {
    this.context = context;
    this.streams = streams;
    this.appender = appender;
    this.replicator = replicator;
    this.subscriptions = subscriptions;
    this.reads = reads;
    this.holds = holds;
    this.retentionClock = retentionClock;
  }

  /** Returns the {@link #status}, or a recent one if it is costly. */
  KeeperStatus recentStatus() {
    if (recent == null
        || context.nowMs - recentMs >= STATUS_MS
        || (1L + recent.report().getSubscriptionsCount()) * streams.all().size()
            <= MAX_CHEAP_LOOKUPS) {
      recent = status();
      recentMs = context.nowMs;
    }
    return recent;
  }

  /** Returns the state as of the last step. It reads the index of each stream. */
  KeeperStatus status() {
    Wire.Health health = health();
    Refusal refusal = appender.refusalForPublishers();
    return new KeeperStatus(
        context.manifest.version(),
        refusal == null ? KeeperStatus.refusalOf(health) : refusal,
        Wire.Report.newBuilder()
            .setUpToDate(replicator.isUpToDate())
            .setBytes(context.store.bytes())
            .setStreams(streams.all().size())
            .setHeld(streams.held())
            .setOldestMs(streams.oldestMsAfter(stream -> 0))
            .setBehind(count(KeptStream::lacking))
            .setUnavailable(count(KeptStream::unavailable))
            .setUnderReplicated(count(streams::underReplicated))
            .addAllSubscriptions(subscriptions.status())
            .setHealth(health)
            .setLastOffset(context.isPostbox ? 0 : lastEventUpTo(context.order.endOffset()))
            .setOffsets(context.isPostbox ? Wire.OffsetReport.getDefaultInstance() : offsets())
            .addAllSites(context.order.sites())
            .build());
  }

  Wire.Health health() {
    return Wire.Health.newBuilder()
        .addAllUsage(ValueEncoder.usage(appender.usage()))
        .addAllUsage(ValueEncoder.usage(subscriptions.usage()))
        .addAllUsage(ValueEncoder.usage(List.of(reads.usage())))
        .addAllHolds(holds.oldest().stream().map(Hold::toWire).toList())
        .setOpenLetters(holds.openLetters())
        .setClockLeadMs(retentionClock.leadMs())
        .build();
  }

  private long count(Function<KeptStream, Ranges> events) {
    return streams.all().stream().map(events).mapToLong(Ranges::count).sum();
  }

  /** Returns the highest offset up to a given one that no duplicate has taken up. */
  private long lastEventUpTo(long offset) {
    long last = offset;
    for (KeptStream stream : streams.newestFirst()) {
      long base = LogStream.offsetOf(stream.id, 0);
      last = last > base ? base + stream.duplicates.all().lastEventUpTo(last - base) : last;
    }
    return last;
  }

  /** Returns which offsets are events. A postbox has no single sequence of offsets. */
  private Wire.OffsetReport offsets() {
    var report = Wire.OffsetReport.newBuilder().setComplete(true);
    Duplicates all = Duplicates.NONE;
    for (KeptStream stream : streams.newestFirst()) {
      long base = LogStream.offsetOf(stream.id, 0);
      Ranges retained = Ranges.of(stream.removed.settled + 1, stream.stable).minus(stream.gone);
      if (!retained.isEmpty()) {
        Duplicates own = stream.duplicates.all().upTo(stream.stable);
        long first = own.firstEventFrom(retained.first(0));
        all = all.plus(own.shiftedBy(base));
        report.setFirst(first <= stream.stable ? base + first : report.getFirst());
        report.setComplete(
            report.getComplete()
                && retained.size() == 1
                && stream.removed.count() == stream.removed.countUpTo(first)
                && retained.highest() == stream.stable
                && retained.minus(stream.duplicates.counted()).isEmpty());
      }
    }
    if (!context.order.trimming().equals(Trimming.NONE)) {
      report.setRetainedBytes(streams.retainedBytes());
    }
    return report.addAllDuplicates(all.limit(MAX_REPORTED_RUNS).toWire()).build();
  }
}
