package io.kaiku.kernel.bytes;

import java.util.Arrays;
import java.util.Locale;

/**
 * Text encodings of bytes in which the first character identifies the base (multiformats:
 * multibase). Bases up to 36 are decoded case-insensitively.
 *
 * <p>If the base is a power of two, each digit encodes a fixed number of bits (RFC 4648), and
 * decoding is strict: it rejects impossible lengths, non-zero trailing bits and incorrect padding.
 * Other bases encode the bytes as one big integer, with one leading zero digit for each leading
 * zero byte.
 */
@SuppressWarnings("ImmutableEnumChecker") // the lookup table is never modified after construction
public enum Multibase {
  BASE16('f', "0123456789abcdef"),
  BASE16_UPPER('F', "0123456789ABCDEF"),
  BASE32('b', "abcdefghijklmnopqrstuvwxyz234567"),
  BASE32_UPPER('B', "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"),
  BASE32_PAD('c', "abcdefghijklmnopqrstuvwxyz234567"),
  BASE32_PAD_UPPER('C', "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"),
  BASE32_HEX('v', "0123456789abcdefghijklmnopqrstuv"),
  BASE32_HEX_UPPER('V', "0123456789ABCDEFGHIJKLMNOPQRSTUV"),
  BASE32_Z('h', "ybndrfg8ejkmcpqxot1uwisza345h769"),
  BASE36('k', "0123456789abcdefghijklmnopqrstuvwxyz"),
  BASE36_UPPER('K', "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"),
  BASE58_BTC('z', "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"),
  BASE64('m', Multibase.BASE62 + "+/"),
  BASE64_PAD('M', Multibase.BASE62 + "+/"),
  BASE64_URL('u', Multibase.BASE62 + "-_"),
  BASE64_URL_PAD('U', Multibase.BASE62 + "-_");

  private static final String BASE62 =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
  private static final int MAX_DIGITS = 8192;

  /**
   * The maximum number of digits for bases that are not a power of two, which take quadratic time
   * to decode.
   */
  private static final int MAX_NUMBER_DIGITS = 1024;

  private final char prefix;
  private final String digits;
  private final boolean padded;

  /** The number of bits per digit, or 0 if the base is not a power of two. */
  private final int bits;

  /** The digit value of each ASCII character, or -1. */
  private final byte[] values = new byte[128];

  Multibase(char prefix, String digits) {
    this.prefix = prefix;
    this.digits = digits;
    this.padded = name().contains("_PAD");
    this.bits =
        Integer.bitCount(digits.length()) == 1 ? Integer.numberOfTrailingZeros(digits.length()) : 0;
    Arrays.fill(values, (byte) -1);
    for (int i = 0; i < digits.length(); i++) {
      char digit = digits.charAt(i);
      values[digit] = (byte) i;
      if (digits.length() <= 36) {
        values[Character.toUpperCase(digit)] = (byte) i;
        values[Character.toLowerCase(digit)] = (byte) i;
      }
    }
  }

  /** Encodes the bytes, with the prefix character of this base. */
  public String encode(Bytes bytes) {
    return prefix + digits(bytes);
  }

  /** Encodes the bytes, without a prefix character. */
  public String digits(Bytes bytes) {
    return bits > 0 ? bitsToDigits(bytes) : numberToDigits(bytes);
  }

  /**
   * Decodes text in the base that its first character identifies.
   *
   * @throws MalformedException if the prefix is unknown, or the digits are invalid or too many
   */
  public static Bytes decode(String text) throws MalformedException {
    if (text.isEmpty()) {
      throw new MalformedException("multibase text is empty");
    }
    for (Multibase base : values()) {
      if (base.prefix == text.charAt(0)) {
        return base.decodeDigits(text.substring(1));
      }
    }
    throw new MalformedException(
        "'"
            + text.charAt(0)
            + "' is not the prefix of a multibase; supported are base16, 32, 36, 58btc and 64");
  }

  /**
   * Decodes digits of this base that have no prefix character.
   *
   * @throws MalformedException if the digits are invalid, or if there are more than 8,192 of them
   *     (1,024 for base36 and base58)
   */
  public Bytes decodeDigits(String text) throws MalformedException {
    int limit = bits > 0 ? MAX_DIGITS : MAX_NUMBER_DIGITS;
    if (text.length() > limit) {
      throw new MalformedException(
          this + " text of " + text.length() + " characters exceeds the limit of " + limit);
    }
    return bits > 0 ? digitsToBits(text) : digitsToNumber(text);
  }

  /** Returns the name in the multibase table, such as {@code base58btc}. */
  @Override
  public String toString() {
    return name().replace("_", "").toLowerCase(Locale.ROOT);
  }

  private String bitsToDigits(Bytes bytes) {
    StringBuilder text = new StringBuilder((bytes.size() * 8 + bits - 1) / bits + 8);
    int window = 0;
    int bufferedBits = 0;
    for (int i = 0; i < bytes.size(); i++) {
      window = ((window << 8) | bytes.unsignedAt(i)) & 0xffff;
      bufferedBits += 8;
      while (bufferedBits >= bits) {
        bufferedBits -= bits;
        text.append(digits.charAt((window >>> bufferedBits) & (digits.length() - 1)));
      }
    }
    if (bufferedBits > 0) {
      text.append(digits.charAt((window << (bits - bufferedBits)) & (digits.length() - 1)));
    }
    while (padded && text.length() * bits % 8 != 0) {
      text.append('=');
    }
    return text.toString();
  }

  private Bytes digitsToBits(String text) throws MalformedException {
    int length = padded ? unpadded(text) : text.length();
    byte[] decoded = new byte[length * bits / 8];
    int window = 0;
    int bufferedBits = 0;
    int at = 0;
    for (int i = 0; i < length; i++) {
      window = (window << bits) | valueOf(text.charAt(i));
      bufferedBits += bits;
      if (bufferedBits >= 8) {
        bufferedBits -= 8;
        decoded[at++] = (byte) (window >>> bufferedBits);
        window &= (1 << bufferedBits) - 1;
      }
    }
    if (bufferedBits >= bits || window != 0) {
      throw new MalformedException(
          this + " text of " + length + " digits does not end with a whole byte");
    }
    return Bytes.wrap(decoded);
  }

  private int unpadded(String text) throws MalformedException {
    int length = text.length();
    while (length > 0 && text.charAt(length - 1) == '=') {
      length--;
    }
    int padding = 0;
    while ((length + padding) * bits % 8 != 0) {
      padding++;
    }
    if (length + padding != text.length()) {
      throw new MalformedException(this + " text has incorrect '=' padding");
    }
    return length;
  }

  private String numberToDigits(Bytes bytes) {
    int zeros = 0;
    while (zeros < bytes.size() && bytes.at(zeros) == 0) {
      zeros++;
    }
    byte[] number = new byte[2 * (bytes.size() - zeros)]; // over 4 bits per digit
    int length = 0;
    for (int i = zeros; i < bytes.size(); i++) {
      length = multiplyAdd(number, length, 256, bytes.unsignedAt(i), digits.length());
    }
    StringBuilder text = new StringBuilder(zeros + length);
    text.append(digits.substring(0, 1).repeat(zeros));
    for (int i = length - 1; i >= 0; i--) {
      text.append(digits.charAt(number[i]));
    }
    return text.toString();
  }

  private Bytes digitsToNumber(String text) throws MalformedException {
    int zeros = 0;
    while (zeros < text.length() && text.charAt(zeros) == digits.charAt(0)) {
      zeros++;
    }
    byte[] number = new byte[text.length() - zeros];
    int length = 0;
    for (int i = zeros; i < text.length(); i++) {
      length = multiplyAdd(number, length, digits.length(), valueOf(text.charAt(i)), 256);
    }
    byte[] decoded = new byte[zeros + length];
    for (int i = 0; i < length; i++) {
      decoded[zeros + i] = number[length - 1 - i];
    }
    return Bytes.wrap(decoded);
  }

  /**
   * Computes {@code number * factor + add} in place, where {@code number} has {@code length}
   * little-endian digits in base {@code radix}. Returns the new length.
   */
  private static int multiplyAdd(byte[] number, int length, int factor, int add, int radix) {
    int carry = add;
    int i = 0;
    for (; i < length || carry != 0; i++) {
      carry += (number[i] & 0xff) * factor;
      number[i] = (byte) (carry % radix);
      carry /= radix;
    }
    return Math.max(i, length);
  }

  private int valueOf(char digit) throws MalformedException {
    int value = digit < values.length ? values[digit] : -1;
    if (value < 0) {
      throw new MalformedException("'" + digit + "' is not a digit of " + this);
    }
    return value;
  }
}
