package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The state of a topic at one keeper.
 *
 * @param refusal why it refuses new events from every publisher, or else the refusal at the first
 *     limit that is reached, or null
 * @param report its fields are explained in {@code durable.proto}
 */
public record KeeperStatus(long version, @Nullable Refusal refusal, Wire.Report report) {
  /** The most subscriptions that a keeper reports. */
  public static final int MAX_SUBSCRIPTIONS = 2_048;

  private static final long HOUR_MS = 3_600_000;

  /** Returns the status of a keeper whose numbers are not known. */
  public static KeeperStatus unknown(long version, @Nullable Refusal refusal) {
    return new KeeperStatus(
        version, refusal, Wire.Report.newBuilder().setHealth(Wire.Health.newBuilder()).build());
  }

  /** Returns a copy with other details of each subscription. */
  public KeeperStatus withDetails(UnaryOperator<Wire.SubscriptionDetails> change) {
    var changed = report.toBuilder().clearSubscriptions();
    for (Wire.SubscriptionReport one : report.getSubscriptionsList()) {
      changed.addSubscriptions(one.toBuilder().setDetails(change.apply(one.getDetails())));
    }
    return new KeeperStatus(version, refusal, changed.build());
  }

  public List<Limit.Usage> usage() {
    return ValueDecoder.usage(report.getHealth().getUsageList());
  }

  /** Returns the refusal at the first limit that is reached, or null. */
  public static @Nullable Refusal refusalOf(Wire.Health health) {
    return ValueDecoder.usage(health.getUsageList()).stream()
        .filter(Limit.Usage::isReached)
        .map(one -> one.limit().refusal())
        .findFirst()
        .orElse(null);
  }

  /**
   * Returns a clause about the keeper for each condition, by a key that is the same for as long as
   * the condition lasts.
   */
  public static SequencedMap<String, String> warnings(Wire.Health health, long version) {
    SequencedMap<String, String> warnings = new LinkedHashMap<>();
    ValueDecoder.usage(health.getUsageList()).stream()
        .filter(Limit.Usage::isHigh)
        .forEach(
            one -> warnings.put(one.limit() + (one.isReached() ? " reached" : ""), one.text()));
    Hold.allOf(health).forEach(hold -> warnings.put(hold.kind() + " " + hold.name(), hold.text()));
    long clockLeadMs = health.getClockLeadMs();
    long hours = Math.round(Math.abs((double) clockLeadMs) / HOUR_MS);
    if (clockLeadMs >= 2 * HOUR_MS) {
      warnings.put(
          "clock ahead",
          "its clock is "
              + hours
              + " hours ahead of the time that it has measured, so events expire late; correct"
              + " the clock, unless the keeper was stopped for that long");
    } else if (clockLeadMs <= -2 * HOUR_MS) {
      warnings.put(
          "clock behind",
          "its clock is " + hours + " hours behind the time that it has measured; check the clock");
    }
    return warnings;
  }
}
