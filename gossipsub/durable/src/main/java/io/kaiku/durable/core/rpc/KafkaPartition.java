package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.nio.ByteBuffer;

/**
 * A partition of a Kafka topic, as a stream whose events are numbered by their offsets plus one.
 * Its epoch is the start of the topic's ID, followed by the index of the partition. Databases keep
 * hashes of these streams, so the form must never change.
 *
 * @param stream has no real author, because a record proves none
 * @param place the stream in which the topic keeps the events; it gives them offsets if the topic
 *     has no other partition
 */
public record KafkaPartition(int index, StreamId stream, StreamId place) {
  /** What stands for the author in the ID of an event. */
  public static final String NAME = "kafka";

  /** The author of all such streams. It is not a valid key, so no peer has it. */
  public static final PeerId AUTHOR = author();

  private static final int LOG_ID_BYTES = StreamId.EPOCH_BYTES - Integer.BYTES;

  /** Returns a partition of the Kafka topic with an ID. */
  public static KafkaPartition of(String topic, Bytes topicId, int index, boolean isOnly) {
    Bytes epoch =
        topicId
            .slice(0, LOG_ID_BYTES)
            .concat(Bytes.wrap(ByteBuffer.allocate(Integer.BYTES).putInt(index).array()));
    var stream = new StreamId(topic, AUTHOR, epoch);
    return new KafkaPartition(
        index,
        stream,
        isOnly
            ? new LogStream(0, epoch.beLong(0), 1, 0, epoch.beLong(Long.BYTES)).idIn(topic)
            : stream);
  }

  /** Returns the partition index that is encoded in a {@link #stream} or a {@link #place}. */
  public static int indexOf(StreamId stream) {
    return (int) stream.epoch().beLong(Long.BYTES);
  }

  /** Returns a peer ID as text, or an empty string for {@link #AUTHOR}. */
  public static String textOf(PeerId author) {
    return author.equals(AUTHOR) ? "" : author.toString();
  }

  /** Returns whether a stream is this partition, in either form. */
  public boolean is(StreamId other) {
    return stream.epoch().equals(other.epoch());
  }

  public EventRef refOf(long number) {
    return new EventRef(place, number);
  }

  private static PeerId author() {
    try {
      return PeerId.fromBytes(Bytes.fromHex("0005").concat(Bytes.utf8(NAME)));
    } catch (MalformedException e) {
      throw new IllegalStateException("the length does not match the name", e);
    }
  }
}
