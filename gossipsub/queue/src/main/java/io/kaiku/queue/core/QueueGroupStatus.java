package io.kaiku.queue.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.queue.proto.Wire;
import java.util.ArrayList;
import java.util.List;

/**
 * The status that a member of a queue group sends to the other members: the owner of each bucket,
 * and the position up to which its events have been handled.
 *
 * @param member a random number that identifies this run of the member
 * @param startedMs when it joined, by its own clock
 * @param counter increases with each status of the member
 * @param requested the recipient's buckets that the sender asks for, because it has events that the
 *     recipient lacks
 * @param delegated the events that the sender has skipped and the recipient is to handle
 * @param ahead the events that are finished beyond the positions of the claims
 * @param stuck whether the sender takes no share, because all calls of its handler hang, or it
 *     stands by for a member with another type
 */
public record QueueGroupStatus(
    long member,
    long startedMs,
    long counter,
    boolean leaving,
    List<StreamInfo> streams,
    List<Claim> claims,
    QueueGroupFilter filter,
    long requested,
    List<EventId> delegated,
    List<Ahead> ahead,
    boolean stuck) {
  /** The size limit of the encoding. */
  public static final int MAX_BYTES = 4 << 20;

  static final int MAX_DELEGATED = Buckets.COUNT * SkippedEvents.MAX_EVENTS;

  /** The most open events that a status lists for one bucket. */
  static final int MAX_OPEN = 4_096;

  /** The most streams that those events belong to. */
  static final int MAX_STREAMS_AHEAD = 256;

  static final int MAX_AHEAD = Buckets.COUNT * MAX_STREAMS_AHEAD;

  private static final long MAX_NUMBER = 1L << 60;

  /**
   * One publisher's stream.
   *
   * @param idleMs the time since any member has received an event of it
   * @param began the first event that the sender has received; 0 if there is none
   * @param received the last event that the sender has received; 0 if there is none
   * @param cutoff the last event that a leaving sender had received when it began to leave
   */
  public record StreamInfo(Bytes id, long idleMs, long began, long received, long cutoff) {}

  /** Identifies an event by its stream and its number. */
  public record EventId(Bytes stream, long sequence) {}

  /**
   * The state of some buckets.
   *
   * @param buckets a bit for each bucket
   * @param term increases with each change of the owner
   * @param positions for each of the {@link #streams}, the event up to which these buckets have
   *     been handled
   */
  public record Claim(long buckets, long term, long owner, List<Long> positions) {}

  /**
   * States that the events of one bucket and stream are finished up to a frontier, apart from the
   * open ones.
   *
   * @param stream an index into {@link #streams}
   * @param open in ascending order
   */
  public record Ahead(int bucket, int stream, long frontier, List<Long> open) {
    private Wire.Ahead encode() {
      var entry = Wire.Ahead.newBuilder().setBucket(bucket).setStream(stream).setFrontier(frontier);
      long previous = 0;
      for (long sequence : open) {
        entry.addOpen(sequence - previous);
        previous = sequence;
      }
      return entry.build();
    }

    private static Ahead decode(Wire.Ahead entry) throws MalformedException {
      long frontier = inRange(entry.getFrontier());
      List<Long> open = new ArrayList<>();
      long sequence = 0;
      for (long distance : entry.getOpenList()) {
        sequence += inRange(distance);
        if (distance == 0 || sequence > frontier) {
          throw new MalformedException("the open events do not ascend up to their frontier");
        }
        open.add(sequence);
      }
      return new Ahead(entry.getBucket(), entry.getStream(), frontier, open);
    }
  }

  /** Returns the protobuf encoding. */
  public Bytes encode() {
    var status =
        Wire.GroupStatus.newBuilder()
            .setMember(member)
            .setStartedMs(startedMs)
            .setCounter(counter)
            .setLeaving(leaving)
            .setRequested(requested)
            .setStuck(stuck);
    ahead.forEach(entry -> status.addAhead(entry.encode()));
    status.setFilter(
        Wire.Filter.newBuilder().setSubjects(filter.subjects()).setType(filter.type()));
    for (EventId event : delegated) {
      status.addDelegated(
          Wire.EventId.newBuilder()
              .setStream(ProtoBytes.toByteString(event.stream))
              .setSequence(event.sequence));
    }
    for (StreamInfo stream : streams) {
      status.addStreams(
          Wire.Stream.newBuilder()
              .setId(ProtoBytes.toByteString(stream.id))
              .setIdleMs(stream.idleMs)
              .setBegan(stream.began)
              .setReceived(stream.received)
              .setCutoff(stream.cutoff));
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
  public static QueueGroupStatus decode(Bytes encoded) throws MalformedException {
    Wire.GroupStatus status =
        QueueWireLimits.GROUP_STATUS.parse(encoded, Wire.GroupStatus.parser());
    if (!status.hasFilter()) {
      throw new MalformedException("a group status has no filter");
    }
    List<StreamInfo> streams = new ArrayList<>();
    for (Wire.Stream stream : status.getStreamsList()) {
      streams.add(
          new StreamInfo(
              ProtoBytes.fromByteString(stream.getId()),
              inRange(stream.getIdleMs()),
              inRange(stream.getBegan()),
              inRange(stream.getReceived()),
              inRange(stream.getCutoff())));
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
    List<EventId> delegated = new ArrayList<>();
    for (Wire.EventId event : status.getDelegatedList()) {
      delegated.add(
          new EventId(ProtoBytes.fromByteString(event.getStream()), inRange(event.getSequence())));
    }
    return new QueueGroupStatus(
        status.getMember(),
        inRange(status.getStartedMs()),
        inRange(status.getCounter()),
        status.getLeaving(),
        streams,
        claims,
        new QueueGroupFilter(status.getFilter().getSubjects(), status.getFilter().getType()),
        status.getRequested(),
        delegated,
        decodeAhead(status),
        status.getStuck());
  }

  private static List<Ahead> decodeAhead(Wire.GroupStatus status) throws MalformedException {
    List<Ahead> ahead = new ArrayList<>();
    int[] open = new int[Buckets.COUNT];
    for (Wire.Ahead entry : status.getAheadList()) {
      if (Integer.toUnsignedLong(entry.getBucket()) >= Buckets.COUNT
          || Integer.toUnsignedLong(entry.getStream()) >= status.getStreamsCount()) {
        throw new MalformedException("a frontier refers to an unknown bucket or stream");
      }
      open[entry.getBucket()] += entry.getOpenCount();
      if (open[entry.getBucket()] > MAX_OPEN) {
        throw new MalformedException("a bucket has more than " + MAX_OPEN + " open events");
      }
      ahead.add(Ahead.decode(entry));
    }
    return ahead;
  }

  private static long inRange(long number) throws MalformedException {
    if (number < 0 || number > MAX_NUMBER) {
      throw new MalformedException("a number in a group status is out of range");
    }
    return number;
  }
}
