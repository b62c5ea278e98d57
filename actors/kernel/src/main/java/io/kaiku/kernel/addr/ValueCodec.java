package io.kaiku.kernel.addr;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Multibase;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.PeerId;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.function.Function;

/**
 * Converts the value of a multiaddr protocol between its text and binary forms. There is one
 * constant for each kind of value.
 *
 * @param reader parses the text form; its result is then passed to the checker
 * @param writer formats a value that has passed the checker
 * @param checker rejects invalid values; the size of a fixed-size value has already been checked
 */
record ValueCodec(Reader reader, Function<Bytes, String> writer, Checker checker) {
  static final ValueCodec NO_VALUE = fixed(text -> Bytes.EMPTY, value -> "");
  static final ValueCodec IP4 = fixed(IpText::parse4, IpText::format4);
  static final ValueCodec IP6 = fixed(IpText::parse6, IpText::format6);
  static final ValueCodec PREFIX_LENGTH =
      fixed(text -> number(text, 3, 255, 1, "prefix length"), value -> "" + value.unsignedAt(0));
  static final ValueCodec PORT =
      fixed(text -> number(text, 5, 65_535, 2, "port"), value -> "" + value.beU16(0));
  static final ValueCodec MEMORY =
      fixed(
          text -> bigEndian(AddressText.decimal(text, 20, "memory address")),
          value -> Long.toUnsignedString(value.beLong(0)));
  static final ValueCodec DNS = label(253, "DNS name");
  static final ValueCodec ZONE = label(64, "IPv6 zone");
  static final ValueCodec ONION = onion(10);
  static final ValueCodec ONION3 = onion(35);
  static final ValueCodec PEER_ID =
      new ValueCodec(
          text -> PeerId.parse(text).bytes(), Multibase.BASE58_BTC::digits, PeerId::fromBytes);

  /** The multihash of a certificate. Parsed from any multibase and formatted as base64url. */
  static final ValueCodec CERT_HASH =
      new ValueCodec(
          Multibase::decode, Multibase.BASE64_URL::encode, ValueCodec::checkCertificateHash);

  /** An I2P host as a hash: 32 bytes, or 35 and more if its lease set is encrypted. */
  static final ValueCodec GARLIC32 =
      new ValueCodec(
          Multibase.BASE32::decodeDigits,
          Multibase.BASE32::digits,
          value ->
              require(
                  value.size() == 32 || value.size() >= 35,
                  "garlic32 host has " + value.size() + " bytes; it must have 32, or at least 35"));

  /** An I2P destination of at least 386 bytes, in the base64 alphabet of I2P. */
  static final ValueCodec GARLIC64 =
      new ValueCodec(
          ValueCodec::readGarlic64,
          value -> Multibase.BASE64_PAD.digits(value).replace('+', '-').replace('/', '~'),
          value ->
              require(
                  value.size() >= 386,
                  "garlic64 destination has " + value.size() + " bytes; it must have 386 or more"));

  /** An absolute path, which extends to the end of the text form. */
  static final ValueCodec UNIX_PATH =
      new ValueCodec(Bytes::utf8, Bytes::utf8, ValueCodec::checkUnixPath);

  /**
   * One percent-encoded URI path segment (RFC 3986, section 3.3). All bytes except unreserved
   * characters are encoded.
   */
  static final ValueCodec HTTP_PATH =
      new ValueCodec(
          ValueCodec::readHttpPath,
          ValueCodec::writeHttpPath,
          value -> require(!value.isEmpty(), "http-path is empty"));

  private static final int MAX_CERTIFICATE_HASH = 128;
  private static final String UNRESERVED = "-._~";
  private static final HexFormat UPPER_HEX = HexFormat.of().withUpperCase();

  /** Parses the text form of a value. */
  interface Reader {
    Bytes read(String text) throws MalformedException;
  }

  /** Validates the binary form of a value. */
  interface Checker {
    void check(Bytes value) throws MalformedException;
  }

  Bytes parse(String text) throws MalformedException {
    Bytes value = reader.read(text);
    checker.check(value);
    return value;
  }

  /** Returns a codec for fixed-size values in which every bit pattern is valid. */
  private static ValueCodec fixed(Reader reader, Function<Bytes, String> writer) {
    return new ValueCodec(reader, writer, value -> {});
  }

  /** Returns a codec for names whose binary form is their ASCII text. */
  private static ValueCodec label(int max, String fieldName) {
    return new ValueCodec(
        Bytes::utf8, Bytes::utf8, value -> AddressText.checkLabel(value, max, fieldName));
  }

  /** Returns a codec for a Tor onion service: a base32 host, a colon and a non-zero port. */
  private static ValueCodec onion(int hostSize) {
    return new ValueCodec(
        text -> readOnion(text, hostSize),
        value -> Multibase.BASE32.digits(value.slice(0, hostSize)) + ":" + value.beU16(hostSize),
        value -> require(value.beU16(hostSize) != 0, "onion address has port 0"));
  }

  private static Bytes readOnion(String text, int hostSize) throws MalformedException {
    int colon = text.indexOf(':');
    if (colon < 0) {
      throw new MalformedException("onion address has no port: " + AddressText.quoted(text));
    }
    Bytes host = Multibase.BASE32.decodeDigits(text.substring(0, colon));
    require(
        host.size() == hostSize,
        "onion host has " + host.size() + " bytes; it must have " + hostSize);
    return host.concat(PORT.parse(text.substring(colon + 1)));
  }

  private static Bytes number(String text, int digits, int max, int size, String fieldName)
      throws MalformedException {
    long number = AddressText.decimal(text, digits, fieldName);
    require(number <= max, fieldName + " " + number + " exceeds " + max);
    return bigEndian(number).slice(Long.BYTES - size);
  }

  private static Bytes bigEndian(long number) {
    return Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(number).array());
  }

  private static void checkCertificateHash(Bytes value) throws MalformedException {
    int at = Varint.size(Varint.get(value, 0));
    long size = Varint.get(value, at);
    require(
        value.size() <= MAX_CERTIFICATE_HASH && size == value.size() - at - Varint.size(size),
        "certhash of "
            + value.size()
            + " bytes is not a multihash of at most "
            + MAX_CERTIFICATE_HASH);
  }

  private static Bytes readGarlic64(String text) throws MalformedException {
    require(text.indexOf('+') < 0, "'+' is not a digit of I2P's base64");
    return Multibase.BASE64_PAD.decodeDigits(text.replace('-', '+').replace('~', '/'));
  }

  private static void checkUnixPath(Bytes value) throws MalformedException {
    String path = value.strictUtf8();
    if (path.length() < 2 || path.charAt(0) != '/' || path.endsWith("/")) {
      throw new MalformedException(
          "unix path must begin with '/' and not end with it: " + AddressText.quoted(path));
    }
    if (path.chars().anyMatch(Character::isISOControl)) {
      throw new MalformedException(
          "unix path contains a control character: " + AddressText.quoted(path));
    }
  }

  private static Bytes readHttpPath(String text) throws MalformedException {
    byte[] in = text.getBytes(StandardCharsets.UTF_8);
    byte[] out = new byte[in.length];
    int size = 0;
    for (int i = 0; i < in.length; i++) {
      if (in[i] != '%') {
        out[size++] = in[i];
      } else {
        int high = i + 2 < in.length ? Character.digit(in[i + 1], 16) : -1;
        int low = i + 2 < in.length ? Character.digit(in[i + 2], 16) : -1;
        if (high < 0 || low < 0) {
          throw new MalformedException(
              "http-path contains '%' without two digits: " + AddressText.quoted(text));
        }
        out[size++] = (byte) ((high << 4) | low);
        i += 2;
      }
    }
    return Bytes.copyOf(out, 0, size);
  }

  private static String writeHttpPath(Bytes value) {
    StringBuilder text = new StringBuilder(value.size() + 8);
    for (int i = 0; i < value.size(); i++) {
      char c = (char) value.unsignedAt(i);
      if (c < 0x80 && (Character.isLetterOrDigit(c) || UNRESERVED.indexOf(c) >= 0)) {
        text.append(c);
      } else {
        text.append('%').append(UPPER_HEX.toHexDigits((byte) c));
      }
    }
    return text.toString();
  }

  private static void require(boolean condition, String message) throws MalformedException {
    if (!condition) {
      throw new MalformedException(message);
    }
  }
}
