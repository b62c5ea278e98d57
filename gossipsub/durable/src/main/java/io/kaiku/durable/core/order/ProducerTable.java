package io.kaiku.durable.core.order;

import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.ValueDecoder;
import io.kaiku.durable.core.rpc.ValueEncoder;
import io.kaiku.durable.proto.LogWire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * The recent streams of a topic's publishers, so that their batches appear once and in order.
 *
 * <p>A row is kept for longer than the maximum age at which a batch of an unknown stream is
 * accepted. A repeated batch therefore either finds its row or is refused, and a publisher that has
 * been idle continues with a new batch.
 */
final class ProducerTable {
  /** How long a row is kept at least. It allows for timestamps that are five minutes ahead. */
  static final long MEMORY_MS = 1_200_000;

  private static final long MAX_BATCH_AGE_MS = 600_000;

  private final Map<StreamId, Row> rows = new TreeMap<>();
  private int size;

  private static final class Row {
    /** The batches whose results the publisher may still await. */
    final Deque<Open> open = new ArrayDeque<>(2);

    long last;
    long ageMs;
  }

  private record Open(Receipt receipt, long fingerprint) {}

  /** Returns the number of batches that it remembers. Each row has at least one. */
  int size() {
    return size;
  }

  boolean knows(StreamId stream) {
    return rows.containsKey(stream);
  }

  /** Returns the last number of a publisher's stream, or 0. */
  long lastOf(StreamId stream) {
    Row row = rows.get(stream);
    return row == null ? 0 : row.last;
  }

  /** Returns the receipt of the last batch of a stream that has a row. */
  Receipt lastReceiptOf(StreamId stream) {
    return Objects.requireNonNull(rows.get(stream)).open.getLast().receipt;
  }

  boolean releasesBatch(StreamId stream, long stable) {
    Row row = rows.get(stream);
    return row != null && !row.open.isEmpty() && row.open.getFirst().receipt.first() <= stable;
  }

  /** Decides on a batch whose stream is known to be stored up to {@code stable}. */
  Ruling rule(Batch batch, long stable, long timeMs) {
    Row row = rows.get(batch.stream());
    if (row != null && batch.first() <= row.last) {
      return ruleOnRepeat(row, batch);
    }
    if (batch.first() != Math.max(stable, row == null ? 0 : row.last) + 1) {
      return new Ruling.Rejected(Refusal.BUSY);
    }
    if (row == null && batch.header().timeMs() < timeMs - MAX_BATCH_AGE_MS) {
      return new Ruling.Rejected(Refusal.TOO_LATE);
    }
    return new Ruling.Next(row == null ? 0 : batch.first() - 1 - row.last);
  }

  private static Ruling ruleOnRepeat(Row row, Batch batch) {
    for (Open open : row.open) {
      if (open.receipt.first() == batch.first()) {
        return open.fingerprint == fingerprintOf(batch)
            ? new Ruling.Stored(open.receipt)
            : new Ruling.Rejected(Refusal.FORK);
      }
    }
    return new Ruling.Rejected(Refusal.TOO_LATE);
  }

  void add(KeptBatch record, List<Long> originals) {
    Row row = rows.computeIfAbsent(record.signed().stream(), same -> new Row());
    while (!row.open.isEmpty()
        && (row.open.getFirst().receipt.first() <= record.header().acknowledged()
            || row.open.size() >= Receipt.MAX_OPEN)) {
      row.open.remove();
      size--;
    }
    row.open.add(new Open(record.receipt(originals), fingerprintOf(record.signed())));
    row.last = record.signed().last();
    row.ageMs = record.header().ageMs();
    size++;
  }

  static long fingerprintOf(Batch batch) {
    return Sha256.of(Objects.requireNonNullElse(batch.message().signature(), Bytes.EMPTY))
        .beLong(0);
  }

  void expire(long ageMs) {
    rows.values().removeIf(row -> ageMs - row.ageMs > MEMORY_MS);
    size = rows.values().stream().mapToInt(row -> row.open.size()).sum();
  }

  /** Reduces the receipts to {@link Receipt#onlyPlace}. */
  void forgetAdditions() {
    for (Row row : rows.values()) {
      for (int left = row.open.size(); left > 0; left--) {
        Open open = row.open.remove();
        row.open.add(new Open(open.receipt.onlyPlace(), open.fingerprint));
      }
    }
  }

  List<LogWire.Producer> toWire(boolean withAdditions) {
    List<LogWire.Producer> all = new ArrayList<>();
    rows.forEach(
        (stream, row) -> {
          var wire =
              LogWire.Producer.newBuilder()
                  .setStream(ValueEncoder.stream(stream))
                  .setLast(row.last)
                  .setAgeMs(row.ageMs);
          row.open.forEach(
              open ->
                  wire.addReceipts(
                          (withAdditions ? open.receipt : open.receipt.onlyPlace()).toWire())
                      .addFingerprints(open.fingerprint));
          all.add(wire.build());
        });
    return all;
  }

  void restore(String topic, List<LogWire.Producer> all) throws MalformedException {
    for (LogWire.Producer wire : all) {
      if (wire.getReceiptsCount() != wire.getFingerprintsCount()) {
        throw new MalformedException("a receipt has no fingerprint");
      }
      var row = new Row();
      row.last = wire.getLast();
      row.ageMs = wire.getAgeMs();
      for (int i = 0; i < wire.getReceiptsCount(); i++) {
        row.open.add(new Open(Receipt.fromWire(wire.getReceipts(i)), wire.getFingerprints(i)));
      }
      rows.put(new ValueDecoder(topic).stream(wire.getStream()), row);
      size += row.open.size();
    }
  }
}
