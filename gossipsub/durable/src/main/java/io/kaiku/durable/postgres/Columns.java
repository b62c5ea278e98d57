package io.kaiku.durable.postgres;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.nio.ByteBuffer;
import java.sql.SQLException;
import java.util.StringJoiner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/** The encodings of column values. */
final class Columns {
  private static final Pattern INTERVAL = Pattern.compile("\\[(\\d+),(\\d+)\\)");

  private Columns() {}

  /** Returns the epoch followed by the author. */
  static Bytes encode(StreamId stream) {
    return stream.epoch().concat(stream.author().bytes());
  }

  static StreamId stream(String topic, byte[] column) throws SQLException {
    try {
      Bytes encoded = Bytes.wrap(column);
      PeerId author = PeerId.fromBytes(encoded.slice(StreamId.EPOCH_BYTES));
      return new StreamId(topic, author, encoded.slice(0, StreamId.EPOCH_BYTES).compact());
    } catch (MalformedException e) {
      throw new SQLException("a stream id of topic " + topic + " is malformed", e);
    }
  }

  /** Returns the canonical text of an {@code int8multirange}. */
  static String encode(Ranges ranges) {
    var text = new StringJoiner(",", "{", "}");
    for (int i = 0; i < ranges.size(); i++) {
      text.add("[" + ranges.first(i) + "," + (ranges.last(i) + 1) + ")");
    }
    return text.toString();
  }

  static Ranges ranges(String column) {
    Ranges ranges = Ranges.EMPTY;
    for (Matcher interval = INTERVAL.matcher(column); interval.find(); ) {
      ranges =
          ranges.union(
              Ranges.of(Long.parseLong(interval.group(1)), Long.parseLong(interval.group(2)) - 1));
    }
    return ranges;
  }

  /** Returns the CRC32C of a row: the size of the key, the numbers, the key and the value. */
  static int crc(Bytes key, Bytes value, long... numbers) {
    var prefix = ByteBuffer.allocate(4 + 8 * numbers.length).putInt(key.size());
    for (long number : numbers) {
      prefix.putLong(number);
    }
    var crc = new CRC32C();
    crc.update(prefix.array());
    crc.update(key.array(), key.offset(), key.size());
    crc.update(value.array(), value.offset(), value.size());
    return (int) crc.getValue();
  }
}
