package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The hybrid logical timestamp of an event in an ordered topic (Kulkarni et al., "Logical Physical
 * Clocks", 2014). Its parts are those of the event's {@link OriginPlace}, so it is the same in all
 * sites.
 *
 * @param origin decides between events that two sites have stored with the same stamp
 * @param number the logical part, which orders the events of an origin that share a stamp
 */
public record EventVersion(long stampMs, long origin, long number)
    implements Comparable<EventVersion> {
  private static final Pattern TEXT = Pattern.compile("[0-9a-f]{13}-[0-9a-f]{16}-[0-9a-f]{13}");
  private static final Comparator<EventVersion> ORDER =
      Comparator.comparingLong(EventVersion::stampMs)
          .thenComparing(EventVersion::origin, Long::compareUnsigned)
          .thenComparingLong(EventVersion::number);

  /** Returns the version of a later event of the same batch. */
  public EventVersion plus(int index) {
    return new EventVersion(stampMs, origin, number + index);
  }

  @Override
  public int compareTo(EventVersion other) {
    return ORDER.compare(this, other);
  }

  /** Returns a text of fixed length, which sorts like the version. */
  @Override
  public String toString() {
    HexFormat hex = HexFormat.of();
    return hex.toHexDigits(stampMs).substring(3)
        + "-"
        + hex.toHexDigits(origin)
        + "-"
        + hex.toHexDigits(number).substring(3);
  }

  /** Returns the version with a {@linkplain #toString text}, or null if the text is malformed. */
  public static @Nullable EventVersion parse(String text) {
    return TEXT.matcher(text).matches()
        ? new EventVersion(
            HexFormat.fromHexDigitsToLong(text, 0, 13),
            HexFormat.fromHexDigitsToLong(text, 14, 30),
            HexFormat.fromHexDigitsToLong(text, 31, 44))
        : null;
  }

  Wire.EventVersion toWire() {
    return Wire.EventVersion.newBuilder()
        .setStampMs(stampMs)
        .setOrigin(origin)
        .setNumber(number)
        .build();
  }

  static EventVersion fromWire(Wire.EventVersion wire) throws MalformedException {
    return new EventVersion(
        ValueDecoder.number(wire.getStampMs()),
        wire.getOrigin(),
        ValueDecoder.number(wire.getNumber()));
  }
}
