package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;

/**
 * A write of a table, as its event or a {@linkplain RowCopies copy} of that event has it.
 *
 * @param service see {@link Batch#service}
 * @param timeMs when the site of its author stored it
 * @param offset that of its event. In a replicated table, it can be that of a copy.
 */
public record TableRow(
    Batch.Entry entry,
    EventVersion version,
    PeerId author,
    String service,
    long timeMs,
    long offset) {

  /** Returns a function from an index to the row that a record has there. */
  public static IntFunction<TableRow> readerOf(KeptBatch record) {
    long firstOffset = LogStream.offsetOf(record.stream(), record.first());
    if (record.hasCopies()) {
      List<TableRow> rows = record.copies().rows();
      return record.isImported()
          ? index -> rows.get(index - 1).at(firstOffset + index)
          : index -> rows.get(index - 1);
    }
    EventVersion first = record.version();
    PeerId author = record.signed().stream().author();
    String service = record.signed().service();
    long timeMs = OriginPlace.of(record, "").timeMs();
    return index ->
        new TableRow(
            record.entry(index), first.plus(index), author, service, timeMs, firstOffset + index);
  }

  private TableRow at(long otherOffset) {
    return new TableRow(entry, version, author, service, timeMs, otherOffset);
  }

  public EventAttributes attributes() {
    return EventAttributes.decode(entry.attributes());
  }

  public Map<String, String> headers() {
    return attributes().headers();
  }

  public Bytes value() {
    return entry.payload();
  }

  /** Returns whether it deletes its key. */
  public boolean isTombstone() {
    return entry.payload().isEmpty() && TopicSpec.isTombstone(attributes(), entry.payload());
  }

  /** Returns the tombstone that has the same version, and so ranks directly above this row. */
  public TableRow asTombstone() {
    EventAttributes own = attributes();
    var attributes =
        new EventAttributes(
            own.key(),
            own.subject(),
            Collections.singletonMap(TopicSpec.TOMBSTONE_HEADER, TableRules.EXPIRED));
    return new TableRow(
        new Batch.Entry(attributes.encode(), Bytes.EMPTY),
        version,
        author,
        service,
        timeMs,
        offset);
  }

  Wire.TableRow toWire() {
    return Wire.TableRow.newBuilder()
        .setAttributes(ProtoBytes.toByteString(entry.attributes()))
        .setPayload(ProtoBytes.toByteString(entry.payload()))
        .setVersion(version.toWire())
        .setAuthor(ValueEncoder.peer(author))
        .setService(service)
        .setTimeMs(timeMs)
        .setOffset(offset)
        .build();
  }

  static TableRow fromWire(Wire.TableRow wire) throws MalformedException {
    Bytes attributes = ProtoBytes.fromByteString(wire.getAttributes());
    EventAttributes.check(attributes);
    return new TableRow(
        new Batch.Entry(attributes, ProtoBytes.fromByteString(wire.getPayload())),
        EventVersion.fromWire(wire.getVersion()),
        ValueDecoder.peer(wire.getAuthor()),
        wire.getService(),
        ValueDecoder.number(wire.getTimeMs()),
        ValueDecoder.number(wire.getOffset()));
  }
}
