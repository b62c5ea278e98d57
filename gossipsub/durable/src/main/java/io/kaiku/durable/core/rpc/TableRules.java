package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What makes an ordered topic a <em>table</em>, which retains the event with the highest version of
 * each key.
 *
 * @param writers the only site that takes writes, {@link #EVERY_SITE}, or an empty string for a
 *     table that has no sites
 * @param expiryMs the running time after which a key that has not been written is deleted, or 0
 */
public record TableRules(String writers, long expiryMs) {
  public static final TableRules PLAIN = new TableRules("", 0);
  public static final String EVERY_SITE = "*";
  public static final long MIN_EXPIRY_MS = 100;
  public static final int MAX_KEY_BYTES = EventAttributes.MAX_KEY_BYTES;

  /** The header with the version that a write requires of its key, or with {@link #ABSENT}. */
  public static final String CONDITION_HEADER = "kaiku-if";

  public static final String ABSENT = "absent";

  /** The condition of a write that only records its {@link Fence}. */
  public static final String NEVER = "never";

  /** The value of the tombstone header when a key has expired. */
  public static final String EXPIRED = "expired";

  /** Checks the limits. */
  public TableRules {
    if (expiryMs != 0 && (expiryMs < MIN_EXPIRY_MS || expiryMs > Batch.MAX_NUMBER)) {
      throw new IllegalArgumentException(
          "the expiry of a table's keys must be at least " + MIN_EXPIRY_MS + " ms, or zero");
    }
  }

  /** Returns the only site that takes writes, or an empty string if there is no such site. */
  public String home() {
    return writers.equals(EVERY_SITE) ? "" : writers;
  }

  /** Returns whether a site of the table takes writes. */
  public boolean isWrittenIn(TopicSite site) {
    return !site.isReplicated() || home().isEmpty() || home().equals(site.name());
  }

  /** Returns whether a write can never take effect, so that it needs no room in the table. */
  public static boolean isVoid(Batch.Entry event) {
    return NEVER.equals(EventAttributes.decode(event.attributes()).headers().get(CONDITION_HEADER));
  }

  /** Returns why an event cannot be a write of the table, or null. */
  public @Nullable Refusal refusalOf(Batch.Entry event) {
    EventAttributes attributes = EventAttributes.decode(event.attributes());
    if (attributes.key().isEmpty()) {
      return Refusal.NO_KEY;
    } else if (expiryMs != 0 && attributes.headers().containsKey(DueTime.HEADER)) {
      return Refusal.TIMER_EXPIRES;
    }
    return writers.equals(EVERY_SITE)
            && Stream.of(CONDITION_HEADER, Fence.HEADER, DueTime.HEADER)
                .anyMatch(attributes.headers()::containsKey)
        ? Refusal.NO_CONDITIONS
        : null;
  }

  Wire.TableRules toWire() {
    return Wire.TableRules.newBuilder().setWriters(writers).setExpiryMs(expiryMs).build();
  }

  static TableRules fromWire(Wire.TableRules wire) {
    return new TableRules(wire.getWriters(), wire.getExpiryMs());
  }
}
