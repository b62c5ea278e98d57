package io.kaiku.services.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.proto.ProtoLimits;
import io.kaiku.services.proto.Wire;
import java.util.ArrayList;
import java.util.List;

/**
 * The status that a member of a queue group sends to the other members: the owner of each bucket,
 * and the position up to which its events have been handled.
 *
 * @param member a random number that identifies this run of the member
 * @param startedMs when it joined, by its own clock
 * @param counter increases with each status of the member
 */
public record GroupStatus(
    long member,
    long startedMs,
    long counter,
    boolean leaving,
    List<StreamInfo> streams,
    List<Claim> claims) {
  /** The size limit of the encoding. */
  public static final int MAX_BYTES = 4 << 20;

  private static final long MAX_NUMBER = 1L << 60;
  private static final ProtoLimits LIMITS =
      ProtoLimits.message("GroupStatus")
          .maxBytes(MAX_BYTES)
          .maxFields(8 * Backlog.MAX_STREAMS)
          .scalar(1)
          .scalar(2)
          .scalar(3)
          .scalar(4)
          .repeated(
              5,
              Backlog.MAX_STREAMS,
              ProtoLimits.message("Stream").bytes(1, 32).scalar(2).scalar(3).build())
          .repeated(
              6,
              Backlog.BUCKETS,
              ProtoLimits.message("Claim")
                  .maxBytes(11 * Backlog.MAX_STREAMS)
                  .scalar(1)
                  .scalar(2)
                  .scalar(3)
                  .bytes(4, 10 * Backlog.MAX_STREAMS)
                  .build())
          .build();

  /**
   * One publisher's stream.
   *
   * @param idleMs the time since any member has received an event of it
   * @param began the first event that the sender has received; 0 if there is none
   */
  public record StreamInfo(Bytes id, long idleMs, long began) {}

  /**
   * The state of some buckets.
   *
   * @param buckets a bit for each bucket
   * @param term increases with each change of the owner
   * @param positions for each of the {@link #streams}, the event up to which these buckets have
   *     been handled
   */
  public record Claim(long buckets, long term, long owner, List<Long> positions) {}

  /** Returns the protobuf encoding. */
  public Bytes encode() {
    var status =
        Wire.GroupStatus.newBuilder()
            .setMember(member)
            .setStartedMs(startedMs)
            .setCounter(counter)
            .setLeaving(leaving);
    for (StreamInfo stream : streams) {
      status.addStreams(
          Wire.Stream.newBuilder()
              .setId(ProtoBytes.toByteString(stream.id))
              .setIdleMs(stream.idleMs)
              .setBegan(stream.began));
    }
    for (Claim claim : claims) {
      status.addClaims(
          Wire.Claim.newBuilder()
              .setBuckets(claim.buckets)
              .setTerm(claim.term)
              .setOwner(claim.owner)
              .addAllPositions(claim.positions));
    }
    return ProtoBytes.encode(status.build());
  }

  /** Decodes a status, and checks that its numbers are in range. */
  public static GroupStatus decode(Bytes encoded) throws MalformedException {
    Wire.GroupStatus status = LIMITS.parse(encoded, Wire.GroupStatus.parser());
    List<StreamInfo> streams = new ArrayList<>();
    for (Wire.Stream stream : status.getStreamsList()) {
      streams.add(
          new StreamInfo(
              ProtoBytes.fromByteString(stream.getId()),
              inRange(stream.getIdleMs()),
              inRange(stream.getBegan())));
    }
    List<Claim> claims = new ArrayList<>();
    for (Wire.Claim claim : status.getClaimsList()) {
      if (claim.getPositionsCount() != streams.size()) {
        throw new MalformedException("a claim does not have one position for each stream");
      }
      for (long position : claim.getPositionsList()) {
        var unused = inRange(position);
      }
      claims.add(
          new Claim(
              claim.getBuckets(),
              inRange(claim.getTerm()),
              claim.getOwner(),
              claim.getPositionsList()));
    }
    return new GroupStatus(
        status.getMember(),
        inRange(status.getStartedMs()),
        inRange(status.getCounter()),
        status.getLeaving(),
        streams,
        claims);
  }

  private static long inRange(long number) throws MalformedException {
    if (number < 0 || number > MAX_NUMBER) {
      throw new MalformedException("a number in a group status is out of range");
    }
    return number;
  }
}
