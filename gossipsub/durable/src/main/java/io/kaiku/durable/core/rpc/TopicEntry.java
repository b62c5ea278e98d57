package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A topic in the catalogue of its keepers. It includes the topic's dead letters.
 *
 * @param id not 0, and different for a later topic with the same name
 * @param version the revision of the catalogue in which it last changed
 */
public record TopicEntry(
    String name, long id, long version, TopicSpec spec, Origin origin, TopicSite site) {
  /** The most bytes in a name, which leaves room for that of its dead letters. */
  public static final int MAX_NAME_BYTES = 200;

  /**
   * How a topic has come into the catalogue. The names of the constants are part of the storage
   * format.
   */
  public enum Origin {
    CREATED,
    /** It still has publisher order, and its keepers no longer acknowledge events. */
    CONVERTING,
    CONVERTED
  }

  /** Creates the entry of a topic that is not replicated. */
  public TopicEntry(String name, long id, long version, TopicSpec spec, Origin origin) {
    this(name, id, version, spec, origin, TopicSite.NONE);
  }

  public TopicEntry with(TopicSpec other) {
    return new TopicEntry(name, id, version, other, origin, site);
  }

  public TopicEntry with(TopicSite other) {
    return new TopicEntry(name, id, version, spec, origin, other);
  }

  /** Returns a hash of what should be equal in all sites. The copies depend on each one's group. */
  public long definitionDigest() {
    var common =
        new TopicSpec(
            spec.retention(), spec.access(), 0, 0, spec.deduplicationMs(), 0, spec.options());
    return Sha256.of(
            ProtoBytes.encode(
                Wire.TopicEntry.newBuilder()
                    .setSpec(common.toWire())
                    .setSite(Wire.TopicSite.newBuilder().addAllAll(site.all()))
                    .build()))
        .beLong(0);
  }

  /** Returns why a durable topic cannot have a name, or null if it can. */
  public static @Nullable String objectionTo(String name) {
    if (name.isEmpty() || Bytes.utf8(name).size() > MAX_NAME_BYTES) {
      return "the name of a durable topic must have 1 to " + MAX_NAME_BYTES + " bytes";
    }
    return DeadLetterRecord.isDeadLetters(name)
        ? "the name "
            + name
            + " is reserved for the dead letters of "
            + DeadLetterRecord.originOf(name)
        : null;
  }

  public boolean isOrdered() {
    return origin != Origin.CONVERTING;
  }

  /** Returns its name, and that of its dead letters. */
  public List<String> names() {
    return List.of(name, DeadLetterRecord.topicFor(name));
  }

  /** Returns the manifest of one of its {@link #names}. */
  public Manifest manifestOf(String topic, Roster roster) {
    var manifest =
        new Manifest(
            Math.max(version, roster.version()),
            roster.members(),
            List.of(),
            GroupPlan.copiesOf(roster.members()),
            GroupPlan.dataCentresOf(roster.members()),
            spec.retention(),
            spec.access(),
            id,
            site);
    return topic.equals(name) ? manifest : manifest.forDeadLetters();
  }

  public Wire.TopicEntry toWire() {
    var wire = Wire.TopicEntry.newBuilder();
    if (site.isReplicated()) {
      wire.setSite(site.toWire());
    }
    return wire.setName(name)
        .setId(id)
        .setVersion(version)
        .setSpec(spec.toWire())
        .setOrigin(origin.name())
        .build();
  }

  public static TopicEntry fromWire(Wire.TopicEntry wire) throws MalformedException {
    Origin origin =
        ValueDecoder.constant(Origin.class, wire.getOrigin())
            .orElseThrow(
                () ->
                    new MalformedException("a topic is in a state that a later release has added"));
    return new TopicEntry(
        wire.getName(),
        wire.getId(),
        ValueDecoder.number(wire.getVersion()),
        TopicSpec.fromWire(wire.getSpec()),
        origin,
        TopicSite.fromWire(wire.getSite()));
  }
}
