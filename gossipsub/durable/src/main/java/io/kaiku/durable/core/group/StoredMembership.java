package io.kaiku.durable.core.group;

import com.google.protobuf.InvalidProtocolBufferException;
import io.kaiku.durable.core.order.LogEntry;
import io.kaiku.durable.core.rpc.Mark;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.ValueDecoder;
import io.kaiku.durable.proto.LogWire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What a keeper with a catalogue stores about itself. */
final class StoredMembership {
  /** Counts the writes, so that the newer of two copies can be identified. */
  long serial;

  /** Empty for a lone keeper. */
  Bytes group = Bytes.EMPTY;

  /** Whether it has founded its group, and has not yet applied the group's first tables. */
  boolean isFounding;

  /** The group that the keeper has left through a forced recovery. */
  Bytes formerGroup = Bytes.EMPTY;

  /** No topic in the store is from a later revision of the catalogue. */
  long revision;

  /** Null until it has a catalogue. */
  @Nullable Roster roster;

  /** An entry of its group's log that it has applied. */
  Mark mark = Mark.START;

  /** Whether a lone keeper has written nothing since its checkpoint. */
  boolean hasStoppedCleanly;

  /**
   * Whether the store may lack records that readers have seen, so that no stream may be continued.
   */
  boolean isReplaced;

  /** Why it must no longer serve its ordered topics; empty if it may. */
  String divergence = "";

  /**
   * The IDs of the topics that this revision deletes, so that a restart can complete an interrupted
   * deletion.
   */
  List<Long> deleted = List.of();

  /** The tables that replace some of those at a lone keeper, which has no log to repeat that. */
  List<TopicEntry> recreated = List.of();

  /** The version of this format, which rises with a replicated topic and with a table. */
  int formatVersion = 1;

  boolean isMember() {
    return !group.isEmpty();
  }

  Bytes encode() {
    var wire =
        LogWire.Membership.newBuilder()
            .setVersion(formatVersion)
            .setSerial(serial)
            .setGroup(ProtoBytes.toByteString(group))
            .setFounding(isFounding)
            .setFormerGroup(ProtoBytes.toByteString(formerGroup))
            .setRevision(revision)
            .setMark(mark.toWire())
            .setStoppedCleanly(hasStoppedCleanly)
            .setReplaced(isReplaced)
            .setDivergence(divergence)
            .addAllDeleted(deleted)
            .addAllRecreated(recreated.stream().map(TopicEntry::toWire).toList());
    if (roster != null) {
      wire.setRoster(roster.toWire());
    }
    return ProtoBytes.encode(wire.build());
  }

  static StoredMembership decode(Bytes encoded)
      throws MalformedException, InvalidProtocolBufferException {
    var wire = LogWire.Membership.parseFrom(encoded.toArray());
    LogEntry.checkVersion(wire.getVersion());
    var membership = new StoredMembership();
    membership.formatVersion = wire.getVersion();
    membership.serial = wire.getSerial();
    membership.group = ProtoBytes.fromByteString(wire.getGroup());
    membership.isFounding = wire.getFounding();
    membership.formerGroup = ProtoBytes.fromByteString(wire.getFormerGroup());
    membership.revision = wire.getRevision();
    membership.roster = wire.hasRoster() ? Roster.fromWire(wire.getRoster()) : null;
    membership.mark = Mark.fromWire(wire.getMark());
    membership.hasStoppedCleanly = wire.getStoppedCleanly();
    membership.isReplaced = wire.getReplaced();
    membership.divergence = wire.getDivergence();
    membership.deleted = List.copyOf(wire.getDeletedList());
    membership.recreated = ValueDecoder.each(wire.getRecreatedList(), TopicEntry::fromWire);
    return membership;
  }
}
