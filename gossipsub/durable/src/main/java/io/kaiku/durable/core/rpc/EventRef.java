package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.HexFormat;

/** The place of an event in a topic. */
public record EventRef(StreamId stream, long number) implements Comparable<EventRef> {

  /** Parses the result of {@link #toString}. */
  public static EventRef parse(String topic, String text) throws MalformedException {
    String[] parts = text.strip().split("/", -1);
    if (parts.length != 3
        || !parts[1].matches("\\p{XDigit}{32}")
        || !parts[2].matches("[1-9][0-9]{0,13}")) {
      throw new MalformedException("it does not have the form PUBLISHER/EPOCH/SEQUENCE");
    }
    PeerId author =
        parts[0].equals(KafkaPartition.NAME) ? KafkaPartition.AUTHOR : PeerId.parse(parts[0]);
    return new EventRef(
        new StreamId(topic, author, Bytes.wrap(HexFormat.of().parseHex(parts[1]))),
        Long.parseLong(parts[2]));
  }

  /** Returns its offset, or 0 if it has none. */
  public long offset() {
    return LogStream.offsetOf(stream, number);
  }

  @Override
  public int compareTo(EventRef other) {
    int order = stream.compareTo(other.stream);
    return order == 0 ? Long.compare(number, other.number) : order;
  }

  @Override
  public String toString() {
    Object author =
        stream.author().equals(KafkaPartition.AUTHOR) ? KafkaPartition.NAME : stream.author();
    return author + "/" + stream.epoch().hex() + "/" + number;
  }
}
