package io.kaiku.durable.core.order;

import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.ValueDecoder;
import io.kaiku.durable.core.rpc.ValueEncoder;
import io.kaiku.durable.proto.LogWire;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.List;

/**
 * The end of a stream in an ordered topic.
 *
 * @param last the number of its last event
 * @param timeMs the time of that event
 * @param ageMs the running time of the log at that event
 * @param hash the hash of its last record if the stream is open, and otherwise empty
 * @param stampLeadMs see {@link io.kaiku.durable.core.rpc.KeptBatch.Header}
 */
public record StreamEnd(
    StreamId stream, long last, long timeMs, long ageMs, Bytes hash, long stampLeadMs) {
  /** Creates an end whose stamp is its time. */
  public StreamEnd(StreamId stream, long last, long timeMs, long ageMs, Bytes hash) {
    this(stream, last, timeMs, ageMs, hash, 0);
  }

  /** Returns the stamp of the last event, unless the topic was replicated by then. */
  public long stampMs() {
    return timeMs + stampLeadMs;
  }

  public boolean isOpen() {
    return !hash.isEmpty();
  }

  public StreamEnd closed() {
    return new StreamEnd(stream, last, timeMs, ageMs, Bytes.EMPTY, stampLeadMs);
  }

  /** Returns the origin of a stream that has no imports. */
  public OriginEnd asOrigin(String site) {
    return new OriginEnd(OriginPlace.originOf(stream), site, last, stampMs());
  }

  LogWire.StreamEnd toWire() {
    return LogWire.StreamEnd.newBuilder()
        .setStream(ValueEncoder.stream(stream))
        .setLast(last)
        .setTimeMs(timeMs)
        .setAgeMs(ageMs)
        .setHash(ProtoBytes.toByteString(hash))
        .setStampLeadMs(stampLeadMs)
        .build();
  }

  static List<StreamEnd> fromWire(String topic, List<LogWire.StreamEnd> ends)
      throws MalformedException {
    var decoder = new ValueDecoder(topic);
    return ValueDecoder.each(
        ends,
        wire ->
            new StreamEnd(
                decoder.stream(wire.getStream()),
                wire.getLast(),
                wire.getTimeMs(),
                wire.getAgeMs(),
                ProtoBytes.fromByteString(wire.getHash()).compact(),
                wire.getStampLeadMs()));
  }
}
