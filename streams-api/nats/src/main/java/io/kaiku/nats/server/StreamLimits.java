package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.rpc.Trimming;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Applies the limits in the configuration of a stream to its topic. */
final class StreamLimits {
  /** Just beyond what nanoseconds can express, which is about 292 years. */
  private static final long NO_AGE_LIMIT_MS = Long.MAX_VALUE / 1_000_000 + 1;

  private StreamLimits() {}

  /** Returns the specification of a new topic. */
  static TopicSpec created(ObjectNode config, TopicSpec defaults, boolean isBucket) {
    int copies = (int) Math.min(Json.positive(config, "num_replicas"), Integer.MAX_VALUE) / 2 + 1;
    copies = copies > 1 ? copies : defaults.copies();
    return isBucket
        ? BucketConfig.applyTo(
            with(defaults, defaults.retention(), defaults.deduplicationMs(), copies), config)
        : with(config, defaults, ageOf(config), discardsOld(config), copies);
  }

  /**
   * Returns the specification of an existing topic with the limits of a configuration. As in NATS,
   * a size or an age that is absent or 0 means no limit. A value that repeats the topic's
   * description changes nothing, and neither does the policy "old" without a limit, which clients
   * send unasked.
   */
  static TopicSpec updated(ObjectNode config, TopicSpec current) {
    if (current.table() != null) {
      return BucketConfig.applyTo(current, config);
    }
    Manifest.Retention old = current.retention();
    return with(
        config,
        current,
        Json.positive(config, "max_age") == describedAgeOf(old) ? old.maxAgeMs() : ageOf(config),
        discardsOld(config)
            && (old.discardsOldest()
                || Json.positive(config, "max_bytes") > 0
                || Json.positive(config, "max_msgs") > 0),
        current.copies());
  }

  /** Returns the retention policy and the {@code max_msgs} of a configuration. */
  static Trimming trimmingOf(ObjectNode config) {
    String retention = config.path("retention").asText("");
    Trimming.Policy policy =
        Stream.of(Trimming.Policy.values())
            .filter(one -> nameOf(one).equals(retention.isEmpty() ? "limits" : retention))
            .findFirst()
            .orElseThrow(() -> ApiError.invalid("retention must be limits, interest or workqueue"));
    return new Trimming(policy, Json.positive(config, "max_msgs"));
  }

  static String nameOf(Trimming.Policy policy) {
    return switch (policy) {
      case LIMITS -> "limits";
      case INTEREST -> "interest";
      case WORK_QUEUE -> "workqueue";
    };
  }

  /** Returns a specification whose events never expire. */
  static TopicSpec withoutAge(TopicSpec spec) {
    return with(
        spec, spec.retention().withAge(NO_AGE_LIMIT_MS), spec.deduplicationMs(), spec.copies());
  }

  /** Returns the {@code max_age} of a topic. */
  static long describedAgeOf(Manifest.Retention retention) {
    return retention.maxAgeMs() >= NO_AGE_LIMIT_MS
        ? 0
        : TimeUnit.MILLISECONDS.toNanos(Manifest.Retention.shown(retention.maxAgeMs()));
  }

  private static long ageOf(ObjectNode config) {
    if (Json.number(config, "max_age") < 0) {
      throw ApiError.invalid("max_age must not be negative");
    }
    long ageMs = Json.millis(config, "max_age");
    if (ageMs > 0 && ageMs < TopicSpec.MIN_AGE_MS) {
      throw ApiError.unsupported("a max_age of less than an hour");
    }
    return ageMs == 0 ? NO_AGE_LIMIT_MS : Manifest.Retention.stated(ageMs);
  }

  private static TopicSpec with(
      ObjectNode config, TopicSpec base, long ageMs, boolean discardsOldest, int copies) {
    long bytes = Json.positive(config, "max_bytes");
    long windowNanos = Json.positive(config, "duplicate_window");
    return with(
        base,
        new Manifest.Retention(
            ageMs,
            bytes == 0 ? Long.MAX_VALUE : bytes,
            discardsOldest,
            base.retention().maxEventsPerPublisher()),
        windowNanos == 0 || windowNanos == TimeUnit.MILLISECONDS.toNanos(base.deduplicationMs())
            ? base.deduplicationMs()
            : Json.millis(config, "duplicate_window"),
        copies);
  }

  private static TopicSpec with(
      TopicSpec base, Manifest.Retention retention, long windowMs, int copies) {
    return new TopicSpec(
        retention,
        base.access(),
        copies,
        base.dataCentres(),
        windowMs,
        base.settingsVersion(),
        base.options());
  }

  private static boolean discardsOld(ObjectNode config) {
    return switch (config.path("discard").asText("")) {
      case "", "old" -> true;
      case "new" -> false;
      default -> throw ApiError.invalid("discard must be old or new");
    };
  }
}
