package io.kaiku.kernel.addr;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;

/** Validates untrusted address text, and quotes it for error messages. */
final class AddressText {
  private static final int MAX_QUOTED = 64;

  private AddressText() {}

  /**
   * Returns the text quoted, truncated and with unprintable characters replaced, so it is safe to
   * log.
   */
  static String quoted(String text) {
    StringBuilder quoted = new StringBuilder("'");
    for (int i = 0; i < Math.min(text.length(), MAX_QUOTED); i++) {
      char c = text.charAt(i);
      quoted.append(c > ' ' && c < 0x7f ? c : '?');
    }
    return quoted.append(text.length() > MAX_QUOTED ? "…'" : "'").toString();
  }

  /**
   * Parses an unsigned decimal number of at most {@code maxDigits} digits, without sign or spaces.
   */
  static long decimal(String text, int maxDigits, String fieldName) throws MalformedException {
    if (text.isEmpty()
        || text.length() > maxDigits
        || !text.chars().allMatch(c -> c >= '0' && c <= '9')) {
      throw new MalformedException(fieldName + " is not a decimal number: " + quoted(text));
    }
    try {
      return Long.parseUnsignedLong(text);
    } catch (NumberFormatException e) {
      throw new MalformedException(fieldName + " is not below 2^64: " + quoted(text), e);
    }
  }

  /**
   * Checks that the value is 1 to {@code max} bytes of printable ASCII without spaces or slashes.
   */
  static void checkLabel(Bytes value, int max, String fieldName) throws MalformedException {
    if (value.isEmpty() || value.size() > max) {
      throw new MalformedException(
          fieldName + " has " + value.size() + " bytes; it must have 1 to " + max);
    }
    for (int i = 0; i < value.size(); i++) {
      byte b = value.at(i);
      if (b <= ' ' || b == 0x7f || b == '/') {
        throw new MalformedException(
            fieldName
                + " contains byte "
                + (b & 0xff)
                + "; only printable ASCII without '/' is allowed");
      }
    }
  }
}
