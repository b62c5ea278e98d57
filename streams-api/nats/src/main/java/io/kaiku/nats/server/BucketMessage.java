package io.kaiku.nats.server;

import io.kaiku.durable.core.rpc.Fence;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.streams.bus.Message;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * A write of a table as a message of its bucket. It has only what clients get.
 *
 * @param subject the key
 */
record BucketMessage(
    String table,
    String subject,
    Bytes value,
    long offset,
    long timeMs,
    boolean isTombstone,
    Map<String, String> headers)
    implements Message<Bytes> {
  private static final String OPERATION = "KV-Operation";

  /** The tombstone header of a write that only replaces the marker of a deletion. */
  static final String NO_MARKER = "unmarked";

  private static final Map<String, String> DELETION =
      HeaderMapping.of(HeaderBlock.NONE.with(OPERATION, "DEL")).headers();

  /** Older clients know only the operation. */
  private static final Map<String, String> EXPIRY =
      HeaderMapping.of(
              HeaderBlock.NONE.with(OPERATION, "PURGE").with("Nats-Marker-Reason", "MaxAge"))
          .headers();

  /** Stands for the values that are not sent, of which a client learns only the size. */
  private static final Bytes BLANK = Bytes.wrap(new byte[Manifest.MAX_EVENT_BYTES]);

  /** Returns whether the headers of a write are those that remove a marker. */
  static boolean removesMarker(Map<String, String> stored) {
    return NO_MARKER.equals(stored.get(TopicSpec.TOMBSTONE_HEADER));
  }

  static boolean deletes(HeaderBlock headers) {
    return headers.get(OPERATION).equals("DEL") || headers.get(OPERATION).equals("PURGE");
  }

  static BucketMessage of(String table, String key, TableRow row) {
    boolean isTombstone = row.isTombstone();
    return new BucketMessage(
        table,
        key,
        row.value(),
        row.offset(),
        row.timeMs(),
        isTombstone,
        shown(row.headers(), isTombstone));
  }

  static BucketMessage of(Message<Bytes> event) {
    return new BucketMessage(
        event.topic(),
        event.key(),
        event.isTombstone() ? Bytes.EMPTY : event.value(),
        event.offset(),
        event.publishedAt().orElse(Instant.EPOCH).toEpochMilli(),
        event.isTombstone(),
        shown(event.headers(), event.isTombstone()));
  }

  /** Drops the headers of a table's own, and marks a deletion that no NATS client has made. */
  private static Map<String, String> shown(Map<String, String> stored, boolean isTombstone) {
    if (isTombstone && !deletes(new HeaderMapping("", stored).toBlock(""))) {
      return TableRules.EXPIRED.equals(stored.get(TopicSpec.TOMBSTONE_HEADER)) ? EXPIRY : DELETION;
    }
    Map<String, String> headers = new LinkedHashMap<>(stored);
    headers.remove(TableRules.CONDITION_HEADER);
    headers.remove(Fence.HEADER);
    headers.remove(TopicSpec.TOMBSTONE_HEADER);
    return headers.isEmpty() ? Map.of() : headers;
  }

  /** Returns a copy that does not keep the record of its row in memory. */
  BucketMessage detached(boolean needsValue) {
    Bytes own = needsValue ? Bytes.wrap(value.toArray()) : BLANK.slice(0, value.size());
    return new BucketMessage(table, subject, own, offset, timeMs, isTombstone, headers);
  }

  @Override
  public String topic() {
    return BucketConfig.SUBJECT_PREFIX + table;
  }

  @Override
  public Optional<Instant> publishedAt() {
    return Optional.of(receivedAt());
  }

  @Override
  public Instant receivedAt() {
    return Instant.ofEpochMilli(timeMs);
  }

  @Override
  public String key() {
    return "";
  }

  @Override
  public String from() {
    return "";
  }

  @Override
  public String dataCentre() {
    return "";
  }

  @Override
  public Bytes id() {
    return Bytes.EMPTY;
  }

  @Override
  public boolean ordered() {
    return true;
  }

  @Override
  public String epoch() {
    return "";
  }

  @Override
  public long sequence() {
    return offset;
  }

  @Override
  public long missed() {
    return 0;
  }
}
