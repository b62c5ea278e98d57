package io.kaiku.node.metrics;

import java.util.HexFormat;
import java.util.regex.Pattern;

/**
 * Makes a name that a user or a remote peer chose safe as a tag value. Kamon's Prometheus reporter
 * escapes only backslashes, so one quote or line feed would make the whole scrape unparsable.
 * Encoding the tag rather than the output also protects applications with their own reporter.
 */
final class TagValues {
  private static final HexFormat HEX = HexFormat.of().withUpperCase();

  /**
   * Matches a quote, an ASCII control character, or a percent sign that could be mistaken for a
   * percent-encoded character.
   */
  private static final Pattern UNSAFE =
      Pattern.compile("[\"\\p{Cntrl}]|%(?=22|25|7F|[01][0-9A-F])");

  private TagValues() {}

  /** Percent-encodes the unsafe characters. Distinct names give distinct results. */
  static String encode(String name) {
    return UNSAFE
        .matcher(name)
        .replaceAll(match -> "%" + HEX.toHexDigits((byte) match.group().charAt(0)));
  }
}
