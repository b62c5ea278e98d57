package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import java.time.Instant;
import java.util.Map;
import java.util.NoSuchElementException;
import org.jspecify.annotations.Nullable;

/**
 * The value of a key in a {@link Table}, or its deletion. Immutable.
 *
 * @param <T> the value type
 */
public final class Row<T> {

  /** What a row takes in a view beyond its key and its value: three objects and a map entry. */
  private static final int OVERHEAD_BYTES = 176;

  private final String key;

  /** Null for a deletion. */
  private final byte @Nullable [] value;

  private final RowDecoder.Format<T> format;

  // A view has millions of rows, so they have no further objects.
  private final long stampMs;
  private final long origin;
  private final long number;
  private final long timeMs;
  private final long offset;

  Row(
      String key,
      byte @Nullable [] value,
      RowDecoder.Format<T> format,
      EventVersion version,
      long timeMs,
      long offset) {
    this.key = key;
    this.value = value;
    this.format = format;
    this.stampMs = version.stampMs();
    this.origin = version.origin();
    this.number = version.number();
    this.timeMs = timeMs;
    this.offset = offset;
  }

  /** Returns the key. */
  public String key() {
    return key;
  }

  /**
   * Decodes the value. Each call returns a new object, which the caller may modify.
   *
   * @throws KaikuException.CodecFailed if the table's codec cannot read it
   * @throws NoSuchElementException if it {@linkplain #isDeleted is a deletion}
   */
  public T value() {
    if (value == null) {
      throw new NoSuchElementException("the row is a deletion; check isDeleted before its value");
    }
    return format.decode(Bytes.wrap(value));
  }

  /** Returns whether the key has lost its value. Only {@link TableView#changes} has such rows. */
  public boolean isDeleted() {
    return value == null;
  }

  /**
   * Returns the version of the write, for {@link Table#replace}. A deletion has that of the deleted
   * value if the key has expired, or if a view has missed the deletion itself.
   */
  public Version version() {
    return new Version(eventVersion());
  }

  /** Returns when the keepers stored the write. */
  public Instant writtenAt() {
    return Instant.ofEpochMilli(timeMs);
  }

  /**
   * Returns the {@linkplain Message#offset offset} of the write. In a table with sites, it can
   * change.
   */
  public long offset() {
    return offset;
  }

  /** Returns the peer ID of the writer. */
  public String from() {
    return format.from();
  }

  /** Returns the {@linkplain Message#service service} of the writer, or an empty string. */
  public String service() {
    return format.service();
  }

  /** Returns the headers of the write, such as {@code content-type}, without those of its trace. */
  public Map<String, String> headers() {
    return format.headers();
  }

  EventVersion eventVersion() {
    return new EventVersion(stampMs, origin, number);
  }

  boolean hasVersion(EventVersion version) {
    return number == version.number() && origin == version.origin() && stampMs == version.stampMs();
  }

  Row<T> asDeleted() {
    return new Row<>(key, null, format, eventVersion(), timeMs, offset);
  }

  long heapBytes() {
    return (long) OVERHEAD_BYTES
        + key.length()
        + (value == null ? 0 : value.length)
        + format.unsharedBytes();
  }

  /** Returns the key and the version, but not the value, which may be secret. */
  @Override
  public String toString() {
    return "Row(" + key + (value == null ? ", deleted at " : ", ") + version() + ")";
  }
}
