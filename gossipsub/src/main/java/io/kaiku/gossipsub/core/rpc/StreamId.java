package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;

/**
 * Identifies an event stream: the events that one process publishes to one topic.
 *
 * @param epoch distinguishes the processes that use the author's key. Its first eight bytes are a
 *     gossipsub sequence number below those of all messages of the stream, and the other eight are
 *     random. It is never stored, so a restored backup cannot reuse an event's number.
 */
public record StreamId(String topic, PeerId author, Bytes epoch) implements Comparable<StreamId> {

  public static final int EPOCH_BYTES = 16;

  /** Returns a gossipsub sequence number below those of all messages of the stream. */
  public long seqnoFloor() {
    return epoch.beLong(0);
  }

  /** Orders the ids, so that hash tables stay fast when a remote peer chooses colliding ones. */
  @Override
  public int compareTo(StreamId other) {
    int order = epoch.compareTo(other.epoch);
    order = order != 0 ? order : author.bytes().compareTo(other.author.bytes());
    return order != 0 ? order : topic.compareTo(other.topic);
  }
}
