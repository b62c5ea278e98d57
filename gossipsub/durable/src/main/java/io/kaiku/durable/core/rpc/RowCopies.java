package io.kaiku.durable.core.rpc;

import com.google.protobuf.ByteString;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.function.LongConsumer;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;

/**
 * The content of a batch in which a leader repeats rows of a table, so that their earlier records
 * can be deleted. The batch begins with a <em>directory</em>, an event without a key that has the
 * version and the author of each row. The rows follow unchanged.
 *
 * @param forgotten a bit for the index of each tombstone that no site needs any longer
 * @param lost the offsets of rows that were given up. It applies only in the leader's site.
 */
public record RowCopies(List<TableRow> rows, BitSet forgotten, Ranges lost) {

  /** The most rows in a batch. */
  public static final int MAX_ROWS = 2_048;

  private record Source(long origin, PeerId author, String service) {}

  /** Returns the events of the batch. */
  public List<Batch.Entry> toEvents() {
    var wire = Wire.RowDirectory.newBuilder();
    SequencedMap<Source, Integer> sources = new LinkedHashMap<>();
    List<Batch.Entry> events = new ArrayList<>();
    for (TableRow row : rows) {
      var source = new Source(row.version().origin(), row.author(), row.service());
      wire.addSource(sources.computeIfAbsent(source, same -> sources.size()));
      events.add(row.entry());
    }
    for (Source source : sources.keySet()) {
      wire.addSources(
          Wire.RowSource.newBuilder()
              .setOrigin(source.origin)
              .setAuthor(ValueEncoder.peer(source.author))
              .setService(source.service));
    }
    addColumn(row -> row.version().stampMs(), wire::addStampsMs);
    addColumn(row -> row.version().number(), wire::addNumbers);
    addColumn(TableRow::timeMs, wire::addTimesMs);
    addColumn(TableRow::offset, wire::addOffsets);
    wire.setForgotten(ByteString.copyFrom(forgotten.toByteArray()))
        .addAllLost(ValueEncoder.ranges(lost));
    events.addFirst(new Batch.Entry(Bytes.EMPTY, ProtoBytes.encode(wire.build())));
    return events;
  }

  private void addColumn(ToLongFunction<TableRow> field, LongConsumer column) {
    long previous = 0;
    for (TableRow row : rows) {
      column.accept(field.applyAsLong(row) - previous);
      previous = field.applyAsLong(row);
    }
  }

  /** Decodes a batch that a leader has made, or that {@link #decode} has accepted. */
  public static RowCopies of(Batch batch) {
    try {
      return decode(batch);
    } catch (MalformedException e) {
      throw new IllegalArgumentException("the batch has no copies of rows", e);
    }
  }

  static RowCopies decode(Batch batch) throws MalformedException {
    Wire.RowDirectory wire =
        EnvelopeLimits.ROW_DIRECTORY.parse(batch.entry(0).payload(), Wire.RowDirectory.parser());
    int count = batch.count() - 1;
    if (!IntStream.of(
            wire.getSourceCount(),
            wire.getStampsMsCount(),
            wire.getNumbersCount(),
            wire.getTimesMsCount(),
            wire.getOffsetsCount())
        .allMatch(size -> size == count)) {
      throw new MalformedException("the directory of a batch does not list each of its rows");
    }
    List<Source> sources =
        ValueDecoder.each(
            wire.getSourcesList(),
            one ->
                new Source(one.getOrigin(), ValueDecoder.peer(one.getAuthor()), one.getService()));
    List<TableRow> rows = new ArrayList<>(count);
    long stampMs = 0;
    long number = 0;
    long timeMs = 0;
    long offset = 0;
    for (int at = 0; at < count; at++) {
      if (Integer.compareUnsigned(wire.getSource(at), sources.size()) >= 0) {
        throw new MalformedException("a row names a source that its directory lacks");
      }
      Source source = sources.get(wire.getSource(at));
      stampMs = ValueDecoder.number(stampMs + wire.getStampsMs(at));
      number = ValueDecoder.number(number + wire.getNumbers(at));
      timeMs = ValueDecoder.number(timeMs + wire.getTimesMs(at));
      offset = ValueDecoder.number(offset + wire.getOffsets(at));
      var version = new EventVersion(stampMs, source.origin, number);
      rows.add(
          new TableRow(
              batch.entry(at + 1), version, source.author, source.service, timeMs, offset));
    }
    return new RowCopies(
        rows,
        BitSet.valueOf(wire.getForgotten().asReadOnlyByteBuffer()),
        ValueDecoder.ranges(wire.getLostList()));
  }
}
