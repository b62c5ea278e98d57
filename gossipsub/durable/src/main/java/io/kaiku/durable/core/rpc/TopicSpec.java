package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.stream.Stream;

/**
 * What a manager decides about an ordered topic.
 *
 * @param copies the least number of copies that each majority of the keepers must have, or 0 for
 *     any
 * @param dataCentres the least number of data centres that each majority must span, or 0 for any
 * @param deduplicationMs how long an event's ID is remembered at least, or 0 to ignore IDs
 * @param settingsVersion the version of the keepers' settings from which it comes, or 0 if it was
 *     given at run time
 */
public record TopicSpec(
    Manifest.Retention retention,
    Manifest.Access access,
    int copies,
    int dataCentres,
    long deduplicationMs,
    long settingsVersion) {
  /** The header that carries the ID of an event. */
  public static final String ID_HEADER = DeviceEvents.ID_HEADER;

  /**
   * The header of a dead letter that is published again. It keeps its ID, but is not a duplicate.
   */
  public static final String REPUBLISHED_HEADER = DeviceEvents.REPUBLISHED_HEADER;

  /** The header of an event with an empty payload that stands for the lack of a value. */
  public static final String TOMBSTONE_HEADER = "kaiku-tombstone";

  /** The shortest retention. */
  public static final long MIN_AGE_MS = 3_600_000;

  /** Checks the limits. */
  public TopicSpec {
    if (Math.min(copies, dataCentres) < 0 || Math.max(copies, dataCentres) > Manifest.MAX_KEEPERS) {
      throw new IllegalArgumentException(
          "a topic can require 1 to "
              + Manifest.MAX_KEEPERS
              + " copies and data centres, or 0 for the default");
    }
    if (deduplicationMs < 0 || deduplicationMs > retention.maxAgeMs()) {
      throw new IllegalArgumentException(
          "the deduplication window must be between zero and the topic's maximum age");
    }
  }

  public TopicSpec withSettingsVersion(long version) {
    return new TopicSpec(retention, access, copies, dataCentres, deduplicationMs, version);
  }

  public TopicSpec withAccess(Manifest.Access lists) {
    return new TopicSpec(retention, lists, copies, dataCentres, deduplicationMs, settingsVersion);
  }

  /** Returns the number of entries in its access lists. */
  public int listedPeers() {
    return Stream.of(access.publishers(), access.readers(), access.managers())
        .mapToInt(list -> list == null ? 0 : list.size())
        .sum();
  }

  Wire.TopicSpec toWire() {
    return Wire.TopicSpec.newBuilder()
        .setRules(
            ValueEncoder.rules(retention, access)
                .setCopies(copies)
                .setDataCentres(dataCentres)
                .setVersion(settingsVersion))
        .setDeduplicationMs(deduplicationMs)
        .build();
  }

  static TopicSpec fromWire(Wire.TopicSpec wire) throws MalformedException {
    Wire.Manifest rules = wire.getRules();
    try {
      return new TopicSpec(
          ValueDecoder.retention(rules),
          ValueDecoder.access(rules),
          rules.getCopies(),
          rules.getDataCentres(),
          wire.getDeduplicationMs(),
          ValueDecoder.number(rules.getVersion()));
    } catch (IllegalArgumentException e) {
      throw new MalformedException("the settings of a topic are invalid: " + e.getMessage(), e);
    }
  }
}
