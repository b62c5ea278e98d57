package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The heartbeat that a keeper sends to each other keeper of its group twice a second. One pulse
 * covers all topics, so idle topics cause no traffic.
 *
 * @param group empty unless the sender is a member
 * @param replica the ID of its copy of the log, or 0
 * @param logVersion the latest version of the log that it can apply
 * @param barrier the token of a barrier that it asks the leader to commit, or 0
 */
public record Pulse(
    Bytes group,
    long replica,
    int logVersion,
    long clockMs,
    GroupStatus.Member status,
    Synced synced,
    long barrier,
    Verdict verdict,
    Topics topics) {
  /** The most names in each list of {@link Topics}. */
  public static final int MAX_TOPICS = 512;

  /** Twice the limit of a catalogue, which converted topics can exceed. */
  public static final int MAX_TOPIC_IDS = 8_192;

  /**
   * The latest checkpoint up to which the sender has synced its store, and the hash of its tables
   * there.
   */
  public record Synced(long index, Bytes hash) {
    public static final Synced NONE = new Synced(0, Bytes.EMPTY);
  }

  /**
   * What a leader has found about the receiver. The names of the constants are part of the wire
   * format.
   */
  public enum Verdict {
    NONE,
    /** The receiver is a member of the group, or is to become one. */
    WANTED,
    REMOVED,
    /** The receiver has applied entries that the group's log does not have. */
    DIVERGED,
    /** The receiver's group was given up, and the sender has continued the topics without it. */
    SUPERSEDED
  }

  /**
   * The news about the sender's topics.
   *
   * @param seen the receiver's last cursor that the sender has received
   * @param changed the topics that have changed between what the receiver has seen and the cursor
   * @param byPublisher the topics that the sender keeps in the order of their publishers, until the
   *     receiver has seen its incarnation
   * @param catalogue the IDs of all topics in the revision of the sender's status, or null. A
   *     leader sends them to a member that cannot follow the log.
   */
  public record Topics(
      DurableMessage.Cursor seen,
      DurableMessage.Cursor cursor,
      List<String> changed,
      List<String> byPublisher,
      @Nullable List<Long> catalogue) {}

  Wire.Pulse toWire() {
    var wire = Wire.Pulse.newBuilder();
    if (topics.catalogue != null) {
      wire.setCatalogue(Wire.TopicIds.newBuilder().addAllIds(topics.catalogue));
    }
    return wire.setGroup(ProtoBytes.toByteString(group))
        .setReplica(replica)
        .setLogVersion(logVersion)
        .setClockMs(clockMs)
        .setStatus(status.toWire())
        .setCheckpointIndex(synced.index)
        .setCheckpointHash(ProtoBytes.toByteString(synced.hash))
        .setBarrier(barrier)
        .setVerdict(verdict.name())
        .setSeenIncarnation(topics.seen.incarnation())
        .setSeenChange(topics.seen.change())
        .setIncarnation(topics.cursor.incarnation())
        .setChange(topics.cursor.change())
        .addAllChanged(topics.changed)
        .addAllByPublisher(topics.byPublisher)
        .setServesListeners(true)
        .build();
  }

  static Pulse fromWire(Wire.Pulse wire) throws MalformedException {
    return new Pulse(
        ProtoBytes.fromByteString(wire.getGroup()).compact(),
        wire.getReplica(),
        wire.getLogVersion(),
        ValueDecoder.number(wire.getClockMs()),
        GroupStatus.Member.fromWire(wire.getStatus()),
        new Synced(
            ValueDecoder.number(wire.getCheckpointIndex()),
            ProtoBytes.fromByteString(wire.getCheckpointHash())),
        wire.getBarrier(),
        ValueDecoder.constant(Verdict.class, wire.getVerdict()).orElse(Verdict.NONE),
        new Topics(
            new DurableMessage.Cursor(
                wire.getSeenIncarnation(), ValueDecoder.number(wire.getSeenChange())),
            new DurableMessage.Cursor(wire.getIncarnation(), ValueDecoder.number(wire.getChange())),
            List.copyOf(wire.getChangedList()),
            List.copyOf(wire.getByPublisherList()),
            wire.hasCatalogue() ? wire.getCatalogue().getIdsList() : null));
  }
}
