package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;

/**
 * An event that a subscription has given up. It is the payload of an event in the topic of dead
 * letters, whose subject is the name of the subscription.
 *
 * @param number the number of the event in its stream
 * @param timeMs the timestamp of the event
 * @param place where the topic keeps the event
 */
public record DeadLetterRecord(
    String subscription,
    String reason,
    int attempts,
    StreamId stream,
    long number,
    long timeMs,
    Batch.Entry event,
    EventRef place) {
  /** The most by which a dead letter is larger than its event. */
  public static final int OVERHEAD_BYTES = 8 << 10;

  private static final String SUFFIX = ".dead";
  private static final int MAX_REASON_CHARS = 1_000;

  /** Truncates the reason. */
  public DeadLetterRecord {
    reason = reason.substring(0, Math.min(reason.length(), MAX_REASON_CHARS));
  }

  /** Returns the name of the topic that holds the dead letters of a topic. */
  public static String topicFor(String topic) {
    return topic + SUFFIX;
  }

  /**
   * Returns what keepers may learn of the cause of a failure. In a postbox, the message of an
   * exception can quote a decrypted event.
   */
  public static String disclosable(String topic, String cause) {
    return Mailbox.isPostbox(topic) ? cause.split(":", 2)[0] : cause;
  }

  /** Returns whether a topic holds dead letters. */
  public static boolean isDeadLetters(String topic) {
    return topic.endsWith(SUFFIX);
  }

  /** Returns the topic whose dead letters a topic holds, or else that topic itself. */
  public static String originOf(String topic) {
    return topic.endsWith(SUFFIX) ? topic.substring(0, topic.length() - SUFFIX.length()) : topic;
  }

  public Bytes encode() {
    var wire = Wire.DeadLetter.newBuilder();
    if (!place.stream().equals(stream)) {
      wire.setPlace(ValueEncoder.event(place));
    }
    return ProtoBytes.encode(
        wire.setSubscription(subscription)
            .setReason(reason)
            .setAttempts(attempts)
            .setStream(ValueEncoder.stream(stream))
            .setNumber(number)
            .setTimeMs(timeMs)
            .setAttributes(ProtoBytes.toByteString(event.attributes()))
            .setPayload(ProtoBytes.toByteString(event.payload()))
            .build());
  }

  /** Decodes a dead letter of a topic. */
  public static DeadLetterRecord decode(String topic, Bytes encoded) throws MalformedException {
    Wire.DeadLetter wire = EnvelopeLimits.DEAD_LETTER.parse(encoded, Wire.DeadLetter.parser());
    var values = new ValueDecoder(topic);
    return new DeadLetterRecord(
        wire.getSubscription(),
        wire.getReason(),
        wire.getAttempts(),
        values.stream(wire.getStream()),
        ValueDecoder.number(wire.getNumber()),
        ValueDecoder.number(wire.getTimeMs()),
        new Batch.Entry(
            ProtoBytes.fromByteString(wire.getAttributes()),
            ProtoBytes.fromByteString(wire.getPayload())),
        new EventRef(
            values.stream(wire.hasPlace() ? wire.getPlace().getStream() : wire.getStream()),
            ValueDecoder.number(wire.hasPlace() ? wire.getPlace().getNumber() : wire.getNumber())));
  }
}
