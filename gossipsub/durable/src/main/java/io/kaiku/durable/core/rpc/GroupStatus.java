package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One keeper's view of its group.
 *
 * @param id empty unless the keeper is a member of a group
 * @param roster null while it waits to be added to one
 * @param members this keeper first, and then the others that it hears
 * @param progress what the plan waits for; empty once it is reached and all members have caught up
 * @param prefixes the name prefixes of the topics that the keeper may create; empty for all names
 */
public record GroupStatus(
    Bytes id,
    @Nullable Roster roster,
    @Nullable Leadership leader,
    List<Member> members,
    String progress,
    List<String> prefixes,
    List<Limit.Usage> usage) {
  public static final int MAX_PREFIXES = 64;

  /**
   * What a keeper reports about itself.
   *
   * @param mark the last entry that it has ever applied
   * @param revision the revision of the catalogue that its store has
   * @param laggingTopics the number of topics of which it has yet to copy events or subscriptions
   * @param problem why it cannot do its work; empty if it can
   */
  public record Member(
      PeerId peer, String dataCentre, Mark mark, long revision, int laggingTopics, String problem) {
    public Member withProblem(String other) {
      return new Member(peer, dataCentre, mark, revision, laggingTopics, other);
    }

    Wire.MemberStatus toWire() {
      return Wire.MemberStatus.newBuilder()
          .setPeer(ValueEncoder.peer(peer))
          .setDataCentre(dataCentre)
          .setMark(mark.toWire())
          .setRevision(revision)
          .setLaggingTopics(laggingTopics)
          .setProblem(ValueEncoder.problem(problem))
          .build();
    }

    static Member fromWire(Wire.MemberStatus wire) throws MalformedException {
      return new Member(
          ValueDecoder.peer(wire.getPeer()),
          wire.getDataCentre(),
          Mark.fromWire(wire.getMark()),
          ValueDecoder.number(wire.getRevision()),
          wire.getLaggingTopics(),
          wire.getProblem());
    }
  }

  /**
   * Returns whether a forced recovery has replaced this group with {@code other}. This group then
   * has no leader and its keeper reports a problem, while {@code other} has one of its members and
   * a higher roster version.
   */
  public boolean isSupersededBy(GroupStatus other) {
    return leader == null
        && !id.isEmpty()
        && !id.equals(other.id)
        && roster != null
        && other.roster != null
        && other.roster.version() > roster.version()
        && !members.getFirst().problem().isEmpty()
        && other.roster.members().keySet().stream().anyMatch(roster::names);
  }

  Wire.GroupStatus toWire() {
    var wire =
        Wire.GroupStatus.newBuilder()
            .setId(ProtoBytes.toByteString(id))
            .setProgress(ValueEncoder.problem(progress))
            .addAllPrefixes(prefixes)
            .addAllUsage(ValueEncoder.usage(usage));
    members.forEach(member -> wire.addMembers(member.toWire()));
    ValueEncoder.setOptional(roster, Roster::toWire, wire::setRoster);
    ValueEncoder.setOptional(leader, Leadership::toWire, wire::setLeader);
    return wire.build();
  }

  static GroupStatus fromWire(Wire.GroupStatus wire) throws MalformedException {
    return new GroupStatus(
        ProtoBytes.fromByteString(wire.getId()),
        wire.hasRoster() ? Roster.fromWire(wire.getRoster()) : null,
        wire.hasLeader() ? Leadership.fromWire(wire.getLeader()) : null,
        ValueDecoder.each(wire.getMembersList(), Member::fromWire),
        wire.getProgress(),
        List.copyOf(wire.getPrefixesList()),
        ValueDecoder.usage(wire.getUsageList()));
  }
}
