package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What a manager decides about an ordered topic.
 *
 * @param copies the least number of copies that each majority of the keepers must have, or 0 for
 *     any
 * @param dataCentres the least number of data centres that each majority must span, or 0 for any
 * @param deduplicationMs how long an event's ID is remembered at least, or 0 to ignore IDs
 * @param settingsVersion the version of the keepers' settings from which it comes, or 0 if it was
 *     given at run time
 * @param options a change without a text leaves the present one, and no change undoes a purge
 */
public record TopicSpec(
    Manifest.Retention retention,
    Manifest.Access access,
    int copies,
    int dataCentres,
    long deduplicationMs,
    long settingsVersion,
    Options options) {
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

  /** What an entry of an access list takes, about. */
  private static final int PEER_BYTES = 40;

  /**
   * What gateways add to a topic.
   *
   * @param text tells gateways how to present the topic
   * @param sources the other topics whose events gateways also store in it. Only a manager of those
   *     may name them.
   * @param purged the offset up to which keepers treat its events as expired
   * @param trimming changes only together with the text, so that a client that does not know it
   *     cannot remove it
   */
  public record Options(String text, List<String> sources, long purged, Trimming trimming) {
    public static final Options NONE = new Options("", List.of(), 0);
    public static final int MAX_BYTES = 16 << 10;
    public static final int MAX_SOURCES = 256;

    /** Creates the options of a topic that is not trimmed. */
    public Options(String text, List<String> sources, long purged) {
      this(text, sources, purged, Trimming.NONE);
    }

    /** Checks the limits. */
    public Options {
      sources = List.copyOf(sources);
      if (Bytes.utf8(text).size() > MAX_BYTES || sources.size() > MAX_SOURCES) {
        throw new IllegalArgumentException(
            "the options of a topic can have "
                + MAX_BYTES
                + " bytes, and name "
                + MAX_SOURCES
                + " other topics");
      }
      for (String source : sources) {
        String objection = TopicEntry.objectionTo(source);
        if (objection != null) {
          throw new IllegalArgumentException(objection);
        }
      }
    }

    private int size() {
      return Bytes.utf8(text + String.join(" ", sources)).size();
    }
  }

  /** Creates a specification without options. */
  public TopicSpec(
      Manifest.Retention retention,
      Manifest.Access access,
      int copies,
      int dataCentres,
      long deduplicationMs,
      long settingsVersion) {
    this(retention, access, copies, dataCentres, deduplicationMs, settingsVersion, Options.NONE);
  }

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
    return new TopicSpec(retention, access, copies, dataCentres, deduplicationMs, version, options);
  }

  public TopicSpec withAccess(Manifest.Access lists) {
    return new TopicSpec(
        retention, lists, copies, dataCentres, deduplicationMs, settingsVersion, options);
  }

  public TopicSpec with(Manifest.Retention other) {
    return new TopicSpec(
        other, access, copies, dataCentres, deduplicationMs, settingsVersion, options);
  }

  /** Returns the rules of a table, or null for any other topic. */
  public @Nullable TableRules table() {
    return retention.table();
  }

  /**
   * Returns a table with the access lists, the copies and any refusing size limit of this topic.
   */
  public TopicSpec asTable(TableRules rules) {
    long maxBytes = retention.discardsOldest() ? Long.MAX_VALUE : retention.maxBytes();
    var limits = new Manifest.Retention(Batch.MAX_NUMBER, maxBytes, false, 0, rules);
    return new TopicSpec(limits, access, copies, dataCentres, 0, settingsVersion, options);
  }

  /**
   * Returns that of an owners' topic. Its subscriptions never lapse, and it has no room for events.
   */
  public static TopicSpec forOwners() {
    return new TopicSpec(
        new Manifest.Retention(Batch.MAX_NUMBER, 1 << 20, true), Manifest.Access.OPEN, 0, 0, 0, 0);
  }

  /** Returns whether an event stands for the lack of a value. */
  public static boolean isTombstone(EventAttributes attributes, Bytes payload) {
    return payload.isEmpty() && attributes.headers().containsKey(TOMBSTONE_HEADER);
  }

  /** Returns a copy whose age is a hard limit. */
  public TopicSpec withStatedAge() {
    return with(retention.withAge(Manifest.Retention.stated(retention.maxAgeMs())));
  }

  public TopicSpec with(Options other) {
    return new TopicSpec(
        retention, access, copies, dataCentres, deduplicationMs, settingsVersion, other);
  }

  /** Returns what a change to this specification makes of another. */
  public TopicSpec replacing(TopicSpec present) {
    Options next = options.text.isEmpty() ? present.options : options;
    return with(table() == null ? retention.withTable(present.table()) : retention)
        .with(
            new Options(
                next.text,
                next.sources,
                Math.max(options.purged, present.options.purged),
                next.text.equals(present.options.text) ? present.options.trimming : next.trimming));
  }

  /** Returns the number of entries in its access lists, plus as many as its options would fill. */
  public int weight() {
    return Math.ceilDiv(options.size(), PEER_BYTES)
        + Stream.of(access.publishers(), access.readers(), access.managers())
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
        .setOptions(options.text)
        .addAllSources(options.sources)
        .setPurged(options.purged)
        .setTrimmingPolicy(
            options.trimming.removesFinished() ? options.trimming.policy().name() : "")
        .setMaxEvents(options.trimming.maxEvents())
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
          ValueDecoder.number(rules.getVersion()),
          new Options(
              wire.getOptions(),
              wire.getSourcesList(),
              ValueDecoder.number(wire.getPurged()),
              new Trimming(
                  ValueDecoder.constant(Trimming.Policy.class, wire.getTrimmingPolicy())
                      .orElse(Trimming.Policy.LIMITS),
                  wire.getMaxEvents())));
    } catch (IllegalArgumentException e) {
      throw new MalformedException("the settings of a topic are invalid: " + e.getMessage(), e);
    }
  }
}
