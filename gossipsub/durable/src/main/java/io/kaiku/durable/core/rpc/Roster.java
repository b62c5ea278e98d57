package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.SequencedMap;
import java.util.TreeMap;

/**
 * The keepers of a catalogue.
 *
 * @param version the revision of the catalogue in which it last changed
 * @param members the data centre of each voter
 * @param isFormed false until a group that was founded without topics has first reached its plan.
 *     It takes no topic before that.
 */
public record Roster(
    long version, SequencedMap<PeerId, String> members, GroupPlan plan, boolean isFormed) {
  /** Sorts the members. */
  public Roster {
    members = Collections.unmodifiableSequencedMap(new TreeMap<>(members));
  }

  /** Returns whether the members are those of the plan. */
  public boolean isSettled() {
    return members.equals(plan.keepers());
  }

  /** Returns whether a peer is a member, or is to become one. */
  public boolean names(PeerId peer) {
    return members.containsKey(peer) || plan.keepers().containsKey(peer);
  }

  public Roster withVersion(long other) {
    return new Roster(other, members, plan, isFormed);
  }

  public Wire.Roster toWire() {
    return Wire.Roster.newBuilder()
        .setVersion(version)
        .addAllMembers(ValueEncoder.keepers(members))
        .setPlan(plan.toWire())
        .setFormed(isFormed)
        .build();
  }

  public static Roster fromWire(Wire.Roster wire) throws MalformedException {
    return new Roster(
        ValueDecoder.number(wire.getVersion()),
        ValueDecoder.keepers(wire.getMembersList()),
        GroupPlan.fromWire(wire.getPlan()),
        wire.getFormed());
  }
}
