package io.kaiku.nats.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.nats.proto.Wire;
import java.util.List;
import java.util.Queue;
import java.util.stream.Stream;

/** Encodes and checks the frames between two gateways. */
public final class LinkFrames {
  /** The most bytes in one message of a call. Any frame fits behind {@link #BATCH_BYTES}. */
  public static final int MAX_BYTES = 3 << 20;

  static final int MAX_FRAMES = 1_024;

  /** A reply token adds a service and a MAC to a subject. */
  static final int MAX_TEXT_BYTES = 5_120;

  /** The queue groups that a peer can join, and the empty name. */
  public static final int MAX_QUEUES = 257;

  private static final int BATCH_BYTES = 256 << 10;

  private LinkFrames() {}

  /** Encodes a frame, and as many more as fit, which it takes from a queue. */
  public static Bytes encode(Wire.Frame first, Queue<Wire.Frame> more) {
    var frames = Wire.Frames.newBuilder();
    int bytes = 0;
    Wire.Frame next = first;
    while (next != null) {
      frames.addFrames(next);
      bytes += next.getSerializedSize();
      next = bytes < BATCH_BYTES && frames.getFramesCount() < MAX_FRAMES ? more.poll() : null;
    }
    return ProtoBytes.encode(frames.build());
  }

  /** Returns frames whose subjects are safe to send to clients. Some may be of unknown kinds. */
  public static List<Wire.Frame> decode(Bytes encoded) throws MalformedException {
    List<Wire.Frame> frames =
        NatsWireLimits.FRAMES.parse(encoded, Wire.Frames.parser()).getFramesList();
    for (Wire.Frame frame : frames) {
      boolean isValid =
          switch (frame.getKindCase()) {
            case ADDED -> Subjects.isPattern(frame.getAdded().getPattern());
            case REMOVED -> Subjects.isPattern(frame.getRemoved().getPattern());
            case REQUEST -> isValid(frame.getRequest()) && !frame.getRequest().getReply().isEmpty();
            case REPLY -> isValid(frame.getReply());
            case PUSH -> isValid(frame.getPush());
            default -> true;
          };
      if (!isValid) {
        throw new MalformedException(
            "a frame has an invalid subject, or is too large for a client");
      }
    }
    return frames;
  }

  /** A copy has the size of a stored event, which a Java service may have published. */
  private static boolean isValid(Wire.Push push) {
    return (!push.hasCopy() || hasSubjects(push.getCopy()))
        && (!push.hasAcknowledgement() || isValid(push.getAcknowledgement()));
  }

  private static boolean isValid(Wire.Message message) {
    return hasSubjects(message)
        && message.getHeaders().size() + message.getPayload().size()
            <= ProtocolParser.MAX_PAYLOAD_BYTES;
  }

  private static boolean hasSubjects(Wire.Message message) {
    return isSubject(message.getSubject())
        && (message.getReply().isEmpty() || isSubject(message.getReply()));
  }

  /** Returns whether a text is a subject or a reply token, which can have any number of tokens. */
  public static boolean isSubject(String text) {
    return Bytes.utf8(text).size() <= MAX_TEXT_BYTES
        && Stream.of(Subjects.split(text)).allMatch(Subjects::isLiteral);
  }
}
