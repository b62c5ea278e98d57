package io.kaiku.streams.bus;

import io.kaiku.durable.actor.TopicLists;
import io.kaiku.durable.core.rpc.DueTime;
import io.kaiku.durable.core.rpc.Fence;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Turns the rows of a table's keepers into those of the API. Thread-safe. */
final class RowDecoder<T> {

  /** The most formats that rows share. Further rows have their own. */
  private static final int MAX_FORMATS = 4_096;

  private static final int FORMAT_BYTES = 512;

  /** The headers that differ between the writes of one service. */
  private static final List<String> OF_ONE_WRITE =
      List.of(
          TableRules.CONDITION_HEADER,
          Fence.HEADER,
          DueTime.HEADER,
          TopicSpec.ID_HEADER,
          "traceparent",
          "tracestate",
          "baggage");

  private final String topic;
  private final TopicLists lists;
  private final PayloadDecoder<T> payloads;
  private final EventDecoder<T> events;
  private final Map<Writer, Format<T>> formats = new ConcurrentHashMap<>();

  private record Writer(PeerId author, String service, Map<String, String> headers) {}

  /**
   * What the rows of one writer share.
   *
   * @param isAdmitted whether this peer's list of publishers allows the writer
   */
  record Format<T>(
      PayloadDecoder<T> payloads,
      String from,
      String service,
      Map<String, String> headers,
      @Nullable String mismatch,
      boolean isAdmitted,
      int unsharedBytes) {

    T decode(Bytes payload) {
      try {
        if (!isAdmitted) {
          throw new CodecException("its writer is not among the publishers of the table");
        }
        return payloads.decode(payload, headers, mismatch);
      } catch (RuntimeException e) {
        throw payloads.failureOf(from, mismatch, e);
      }
    }
  }

  RowDecoder(EventLog<T> log, Codec<T> codec) {
    this.topic = log.name();
    this.lists = log.runtime.module().lists();
    this.payloads = new PayloadDecoder<>(topic, codec);
    this.events = new EventDecoder<>(topic, codec, log.peer, log.counters);
  }

  Row<T> rowOf(TableRow row, EventAttributes attributes) {
    Bytes payload = row.entry().payload();
    return new Row<>(
        attributes.key(),
        TopicSpec.isTombstone(attributes, payload) ? null : payload.toArray(),
        formatOf(row, attributes),
        row.version(),
        row.timeMs(),
        row.offset());
  }

  private Format<T> formatOf(TableRow row, EventAttributes attributes) {
    Format<T> known = formats.get(new Writer(row.author(), row.service(), attributes.headers()));
    if (known != null) {
      return known;
    }
    Map<String, String> headers = new LinkedHashMap<>(attributes.headers());
    OF_ONE_WRITE.forEach(headers::remove);
    var writer = new Writer(row.author(), row.service(), Collections.unmodifiableMap(headers));
    known = formats.get(writer);
    if (known != null) {
      return known;
    }
    // The lists and the policy can change, so a refusal is not remembered.
    boolean isAdmitted = lists.admitsAuthor(topic, row.author());
    boolean isShared = isAdmitted && formats.size() < MAX_FORMATS;
    String from = row.author().toString();
    var format =
        new Format<>(
            payloads,
            from,
            events.serviceOfStored(row.service(), from, attributes),
            writer.headers,
            payloads.mismatchOf(headers),
            isAdmitted,
            isShared ? 0 : FORMAT_BYTES + row.entry().attributes().size());
    if (isShared) {
      formats.put(writer, format);
    }
    return format;
  }
}
