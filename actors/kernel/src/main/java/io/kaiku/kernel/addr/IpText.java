package io.kaiku.kernel.addr;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Parses and formats IP addresses. IPv4 is dotted decimal without leading zeros. IPv6 is parsed
 * according to RFC 4291 and formatted according to RFC 5952.
 */
final class IpText {
  private static final String OCTET = "(?:25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)";
  private static final Pattern IP4 = Pattern.compile(OCTET + "(?:\\." + OCTET + "){3}");
  private static final Pattern GROUP = Pattern.compile("[0-9a-fA-F]{1,4}");
  private static final int GROUPS = 8;
  private static final int MAX_IP6_TEXT = 45;

  private IpText() {}

  static Bytes parse4(String text) throws MalformedException {
    return tryParse4(text)
        .orElseThrow(
            () -> new MalformedException("not an IPv4 address: " + AddressText.quoted(text)));
  }

  /** Parses an IPv4 address, or returns empty if the text is not one. */
  static Optional<Bytes> tryParse4(String text) {
    if (!IP4.matcher(text).matches()) {
      return Optional.empty();
    }
    ByteBuffer address = ByteBuffer.allocate(4);
    for (String octet : text.split("\\.")) {
      address.put((byte) Integer.parseInt(octet));
    }
    return Optional.of(Bytes.wrap(address.array()));
  }

  static String format4(Bytes address) {
    return address.unsignedAt(0)
        + "."
        + address.unsignedAt(1)
        + "."
        + address.unsignedAt(2)
        + "."
        + address.unsignedAt(3);
  }

  static Bytes parse6(String text) throws MalformedException {
    List<String> groups = text.length() > MAX_IP6_TEXT ? List.of() : groupsOf(text);
    if (groups.size() != GROUPS || !groups.stream().allMatch(GROUP.asMatchPredicate())) {
      throw new MalformedException("not an IPv6 address: " + AddressText.quoted(text));
    }
    ByteBuffer address = ByteBuffer.allocate(2 * GROUPS);
    groups.forEach(group -> address.putShort((short) Integer.parseInt(group, 16)));
    return Bytes.wrap(address.array());
  }

  /**
   * Splits an IPv6 address into its 16-bit groups. Expands {@code ::} to zero groups, and a
   * trailing IPv4 address to two groups.
   */
  private static List<String> groupsOf(String text) {
    int last = text.lastIndexOf(':') + 1;
    String hex = tryParse4(text.substring(last)).map(Bytes::hex).orElse("");
    String plain =
        hex.isEmpty()
            ? text
            : text.substring(0, last) + hex.substring(0, 4) + ":" + hex.substring(4);
    int gap = plain.indexOf("::");
    if (gap < 0) {
      return split(plain);
    }
    List<String> groups = new ArrayList<>(split(plain.substring(0, gap)));
    List<String> tail = split(plain.substring(gap + 2));
    groups.addAll(Collections.nCopies(Math.max(1, GROUPS - groups.size() - tail.size()), "0"));
    groups.addAll(tail);
    return groups;
  }

  private static List<String> split(String groups) {
    return groups.isEmpty() ? List.of() : List.of(groups.split(":", -1));
  }

  static String format6(Bytes address) {
    if (zerosFrom(address, 0) == 5 && address.beU16(10) == 0xffff) {
      return "::ffff:" + format4(address.slice(12));
    }
    int runStart = -1;
    int runLength = 1; // a single zero group is not compressed
    for (int i = 0; i < GROUPS; i++) {
      int length = zerosFrom(address, i);
      if (length > runLength) {
        runStart = i;
        runLength = length;
      }
    }
    StringBuilder text = new StringBuilder(MAX_IP6_TEXT);
    for (int i = 0; i < GROUPS; i++) {
      if (i == runStart) {
        text.append("::");
        i += runLength - 1;
      } else {
        if (!text.isEmpty() && text.charAt(text.length() - 1) != ':') {
          text.append(':');
        }
        text.append(Integer.toHexString(address.beU16(2 * i)));
      }
    }
    return text.toString();
  }

  private static int zerosFrom(Bytes address, int group) {
    int i = group;
    while (i < GROUPS && address.beU16(2 * i) == 0) {
      i++;
    }
    return i - group;
  }
}
