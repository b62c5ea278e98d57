package io.kaiku.durable.core.order;

import io.kaiku.durable.proto.LogWire;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * The IDs of each device's latest events. A leaf that has missed a confirmation repeats the event
 * after its next sleep, which can be long after the {@link IdTable} has forgotten it. Each event
 * states how many events the device may still repeat, so a row is usually small.
 */
final class DeviceTable {
  /** The running time after which a silent device is forgotten. */
  static final long MEMORY_MS = 30L * 24 * 3_600_000;

  private static final int MAX_IDS = 128;

  /** The heap that a row takes without its IDs. */
  private static final int ROW_BYTES = 128;

  /** The rows by the hash of their device, with the least recently active device first. */
  private final SequencedMap<Long, Row> rows = new LinkedHashMap<>(0);

  private long bytes;

  /** The hashes of the IDs are in the order in which they were last sent. */
  private record Row(long ageMs, List<Long> ids) {
    long bytes() {
      return ROW_BYTES + 3L * Long.BYTES * ids.size();
    }
  }

  /** The device of an event, and the number of IDs to keep for it. */
  record Sender(long hash, int outbox) {
    /** Returns null unless the headers are those of a device with an outbox. */
    static @Nullable Sender of(Map<String, String> headers) {
      String outbox = headers.get(DeviceEvents.OUTBOX_HEADER);
      String device = outbox == null ? null : headers.get(DeviceEvents.DEVICE_HEADER);
      if (outbox == null || device == null) {
        return null;
      }
      try {
        return new Sender(
            Sha256.of(Bytes.utf8(device)).beLong(0),
            Math.clamp(Integer.parseInt(outbox), 1, MAX_IDS));
      } catch (NumberFormatException e) {
        return null;
      }
    }
  }

  /** Returns an estimate of its heap, which is the same at all keepers. */
  long bytes() {
    return bytes;
  }

  boolean contains(Sender sender, long id) {
    Row row = rows.get(sender.hash);
    return row != null && row.ids.contains(id);
  }

  /** Makes an ID the latest of a device. */
  void add(Sender sender, long id, long ageMs) {
    Row row = rows.get(sender.hash);
    List<Long> ids = row == null ? new ArrayList<>() : new ArrayList<>(row.ids);
    // A repeat removes nothing, because the repeats of later events may follow it.
    int limit = ids.remove(Long.valueOf(id)) ? MAX_IDS : sender.outbox;
    ids.add(id);
    put(
        sender.hash,
        new Row(ageMs, List.copyOf(ids.subList(Math.max(0, ids.size() - limit), ids.size()))));
  }

  /**
   * Forgets the devices that have been silent for too long, and then further ones until the table
   * is small enough.
   */
  void expire(long ageMs, long maxBytes) {
    while (!rows.isEmpty()
        && (bytes > maxBytes || ageMs - rows.firstEntry().getValue().ageMs > MEMORY_MS)) {
      bytes -= rows.pollFirstEntry().getValue().bytes();
    }
  }

  private void put(long device, Row row) {
    Row earlier = rows.putLast(device, row);
    bytes += row.bytes() - (earlier == null ? 0 : earlier.bytes());
  }

  List<LogWire.Device> toWire() {
    return rows.entrySet().stream()
        .map(
            row ->
                LogWire.Device.newBuilder()
                    .setHash(row.getKey())
                    .setAgeMs(row.getValue().ageMs)
                    .addAllIds(row.getValue().ids)
                    .build())
        .toList();
  }

  void restore(List<LogWire.Device> wire) {
    wire.forEach(
        device ->
            put(device.getHash(), new Row(device.getAgeMs(), List.copyOf(device.getIdsList()))));
  }
}
