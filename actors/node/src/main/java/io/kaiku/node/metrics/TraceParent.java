package io.kaiku.node.metrics;

import java.util.HexFormat;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The header {@code traceparent} of W3C Trace Context, section 3.2.
 *
 * @param traceId 32 hexadecimal digits
 * @param spanId 16 hexadecimal digits
 * @param hasRandomId the flag of level 2, on which samplers rely
 */
public record TraceParent(String traceId, String spanId, boolean isSampled, boolean hasRandomId) {
  public static final String HEADER = "traceparent";
  public static final String STATE_HEADER = "tracestate";

  /** A later version may append fields. */
  private static final Pattern FORMAT =
      Pattern.compile(
          "(?!ff)[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}(-.*)?");

  /** Returns null for a header that is missing or malformed. */
  public static @Nullable TraceParent parse(@Nullable String header) {
    return header == null || !FORMAT.matcher(header).matches()
        ? null
        : new TraceParent(
            header.substring(3, 35),
            header.substring(36, 52),
            (HexFormat.fromHexDigit(header.charAt(54)) & 1) != 0,
            (HexFormat.fromHexDigit(header.charAt(54)) & 2) != 0);
  }

  /** Returns the value of the header. */
  public String format() {
    return "00-" + traceId + "-" + spanId + "-0" + ((isSampled ? 1 : 0) | (hasRandomId ? 2 : 0));
  }
}
