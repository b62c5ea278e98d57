package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicSpec;
import java.util.concurrent.TimeUnit;

/** Applies the limits in the configuration of a stream to its topic. */
final class StreamLimits {
  /** Just beyond what nanoseconds can express, which is about 292 years. */
  private static final long NO_AGE_LIMIT_MS = Long.MAX_VALUE / 1_000_000 + 1;

  private StreamLimits() {}

  /** Returns the specification of a new topic. */
  static TopicSpec created(ObjectNode config, TopicSpec defaults) {
    TopicSpec spec = stated(config, defaults);
    int copies = (int) Math.min(Json.positive(config, "num_replicas"), Integer.MAX_VALUE) / 2 + 1;
    return with(
        spec,
        spec.retention().maxAgeMs(),
        spec.retention().maxBytes(),
        discardsOld(config, true),
        spec.deduplicationMs(),
        copies > 1 ? copies : spec.copies());
  }

  /** Returns a specification with the limits that a configuration states. */
  static TopicSpec stated(ObjectNode config, TopicSpec base) {
    Manifest.Retention old = base.retention();
    long maxBytes = Json.positive(config, "max_bytes");
    boolean discardsOldest = discardsOld(config, old.discardsOldest());
    return with(
        base,
        millisOf(config, "max_age", old.maxAgeMs()),
        maxBytes > 0 ? maxBytes : old.maxBytes(),
        maxBytes > 0 ? discardsOldest : old.discardsOldest(),
        millisOf(config, "duplicate_window", base.deduplicationMs()),
        base.copies());
  }

  /**
   * Returns a specification after an update. Clients send limits of 0 and the policy "old" unasked,
   * so those change only what a client has set.
   */
  static TopicSpec updated(ObjectNode config, StreamConfig current) {
    TopicSpec base = current.entry.spec();
    Manifest.Retention old = base.retention();
    boolean endsAge =
        current.isSet("max_age")
            && config.has("max_age")
            && Json.positive(config, "max_age") == 0
            && old.maxAgeMs() < NO_AGE_LIMIT_MS;
    long maxBytes = Json.number(config, "max_bytes");
    boolean endsBytes =
        maxBytes < 0 || (maxBytes == 0 && config.has("max_bytes") && current.isSet("max_bytes"));
    return stated(
        config,
        with(
            base,
            endsAge ? NO_AGE_LIMIT_MS : old.maxAgeMs(),
            endsBytes ? Long.MAX_VALUE : old.maxBytes(),
            old.discardsOldest() && discardsOld(config, true),
            base.deduplicationMs(),
            base.copies()));
  }

  private static TopicSpec with(
      TopicSpec base, long ageMs, long bytes, boolean discardsOldest, long windowMs, int copies) {
    if (ageMs < TopicSpec.MIN_AGE_MS && ageMs != base.retention().maxAgeMs()) {
      throw ApiError.unsupported("a max_age of less than an hour");
    }
    return new TopicSpec(
        new Manifest.Retention(
            ageMs, bytes, discardsOldest, base.retention().maxEventsPerPublisher()),
        base.access(),
        copies,
        base.dataCentres(),
        windowMs,
        base.settingsVersion(),
        base.options());
  }

  /** Returns a duration if it is given, unless it repeats one that was too long to describe. */
  private static long millisOf(ObjectNode config, String field, long currentMs) {
    long nanos = Json.positive(config, field);
    return nanos == 0 || nanos == TimeUnit.MILLISECONDS.toNanos(currentMs)
        ? currentMs
        : Json.millis(config, field);
  }

  private static boolean discardsOld(ObjectNode config, boolean otherwise) {
    return switch (config.path("discard").asText("")) {
      case "" -> otherwise;
      case "old" -> true;
      case "new" -> false;
      default -> throw ApiError.invalid("discard must be old or new");
    };
  }
}
