package io.kaiku.kernel.addr;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.net.Inet4Address;
import java.net.InetAddress;
import org.jspecify.annotations.Nullable;

/**
 * An IP address range in CIDR notation, such as {@code 10.0.0.0/8} or {@code 2001:db8::/32} (RFC
 * 4632, RFC 4291).
 *
 * <p>Instances are immutable. They are comparable so that hash map lookups stay logarithmic even if
 * a remote peer chooses prefixes with colliding hash codes.
 */
public final class IpPrefix implements Comparable<IpPrefix> {
  private final Bytes network;
  private final int length;

  private IpPrefix(Bytes network, int length) {
    this.network = network;
    this.length = length;
  }

  /**
   * Returns the prefix of the given length that contains an address.
   *
   * @param length the prefix length in bits: 0 to 32 for IPv4, 0 to 128 for IPv6
   * @throws IllegalArgumentException if the length is out of range
   */
  public static IpPrefix of(InetAddress ip, int length) {
    byte[] octets = ip.getAddress();
    int bits = Byte.SIZE * octets.length;
    if (length < 0 || length > bits) {
      throw new IllegalArgumentException(
          "prefix length for " + ip.getHostAddress() + " must be 0 to " + bits + ", not " + length);
    }
    for (int i = 0; i < octets.length; i++) {
      octets[i] &= (byte) mask(length, i);
    }
    return new IpPrefix(Bytes.wrap(octets), length);
  }

  /**
   * Parses a prefix that is known to be valid, such as a literal in source code. Use {@link #parse}
   * for external input.
   *
   * @throws IllegalArgumentException if the text is not a valid prefix
   */
  public static IpPrefix of(String literal) {
    try {
      return parse(literal);
    } catch (MalformedException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  /**
   * Returns the /24 (IPv4) or /48 (IPv6) that contains an address. Such a range usually has a
   * single owner and a single route.
   */
  public static IpPrefix siteOf(InetAddress ip) {
    return of(ip, ip instanceof Inet4Address ? 24 : 48);
  }

  /**
   * Parses CIDR notation, such as {@code 10.0.0.0/8} or {@code fd00::/8}. An address without a
   * length is a prefix that contains only that address.
   *
   * @throws MalformedException if the text is not a prefix or an address, or if host bits are set
   */
  public static IpPrefix parse(String text) throws MalformedException {
    int slash = text.indexOf('/');
    String ip = slash < 0 ? text : text.substring(0, slash);
    InetAddress address =
        Component.parse(ip.indexOf(':') < 0 ? Protocol.IP4 : Protocol.IP6, ip).ip();
    Bytes octets = Bytes.wrap(address.getAddress());
    int bits = Byte.SIZE * octets.size();
    long length =
        slash < 0 ? bits : AddressText.decimal(text.substring(slash + 1), 3, "prefix length");
    if (length > bits) {
      throw new MalformedException(
          "prefix length "
              + length
              + " exceeds the "
              + bits
              + " bits of "
              + AddressText.quoted(ip));
    }
    IpPrefix prefix = of(address, (int) length);
    if (!prefix.network.equals(octets)) {
      throw new MalformedException(
          AddressText.quoted(text) + " has host bits set; write it as " + prefix);
    }
    return prefix;
  }

  /**
   * Returns whether this prefix contains the address. An IPv6 prefix never contains an IPv4
   * address, and vice versa.
   */
  public boolean contains(InetAddress ip) {
    return contains(Bytes.wrap(ip.getAddress()));
  }

  boolean contains(Bytes ip) {
    if (ip.size() != network.size()) {
      return false;
    }
    for (int i = 0; Byte.SIZE * i < length; i++) {
      if (((ip.at(i) ^ network.at(i)) & mask(length, i)) != 0) {
        return false;
      }
    }
    return true;
  }

  /** Returns the part of the netmask that applies to the octet with the given index. */
  private static int mask(int length, int octet) {
    return (0xff00 >> Math.clamp(length - Byte.SIZE * octet, 0, Byte.SIZE)) & 0xff;
  }

  @Override
  public int compareTo(IpPrefix other) {
    int byFamily = Integer.compare(network.size(), other.network.size());
    int byNetwork = byFamily != 0 ? byFamily : network.compareTo(other.network);
    return byNetwork != 0 ? byNetwork : Integer.compare(length, other.length);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof IpPrefix that && length == that.length && network.equals(that.network);
  }

  @Override
  public int hashCode() {
    return 31 * (31 * network.beInt(0) + network.hashCode()) + length;
  }

  /** Returns the CIDR notation, such as {@code 10.0.0.0/8}. */
  @Override
  public String toString() {
    return (network.size() == 4 ? IpText.format4(network) : IpText.format6(network)) + "/" + length;
  }
}
