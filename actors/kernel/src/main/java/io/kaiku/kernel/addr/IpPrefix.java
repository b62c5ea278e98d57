package io.kaiku.kernel.addr;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.net.Inet4Address;
import java.net.InetAddress;
import org.jspecify.annotations.Nullable;

/**
 * A block of IP addresses that share their first bits, such as {@code 10.0.0.0/8} or {@code
 * 2001:db8::/32} (RFC 4632, RFC 4291). Immutable and ordered, so that hash maps of blocks that a
 * remote peer made collide stay logarithmic.
 */
public final class IpPrefix implements Comparable<IpPrefix> {
  private final Bytes network;
  private final int length;

  private IpPrefix(Bytes network, int length) {
    this.network = network;
    this.length = length;
  }

  /**
   * The block around an address; throws {@link IllegalArgumentException} if it is longer than the
   * address.
   *
   * @param length how many bits are shared, 0 to 32 or 0 to 128
   */
  public static IpPrefix of(InetAddress ip, int length) {
    byte[] octets = ip.getAddress();
    int bits = Byte.SIZE * octets.length;
    if (length < 0 || length > bits) {
      throw new IllegalArgumentException(
          "a prefix of " + ip.getHostAddress() + " is 0 to " + bits + " bits long, not " + length);
    }
    for (int i = 0; i < octets.length; i++) {
      octets[i] &= (byte) mask(length, i);
    }
    return new IpPrefix(Bytes.wrap(octets), length);
  }

  /** A block written in source code; throws {@link IllegalArgumentException} if it is none. */
  public static IpPrefix of(String literal) {
    try {
      return parse(literal);
    } catch (MalformedException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  /** The /24 or /48 around an address, which usually has one owner and one way to it. */
  public static IpPrefix siteOf(InetAddress ip) {
    return of(ip, ip instanceof Inet4Address ? 24 : 48);
  }

  /**
   * Reads {@code 10.0.0.0/8} or {@code fd00::/8}; without a length it is the one address.
   *
   * @throws MalformedException if it is neither, or if bits behind the length are set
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
          AddressText.quoted(text) + " has bits set behind its length; write it as " + prefix);
    }
    return prefix;
  }

  /** Whether the address lies in the block; an IPv4 address never lies in a block of IPv6. */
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

  /** The bits of an octet that lie within the first {@code length} bits of an address. */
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

  /** As it is written, such as {@code 10.0.0.0/8}. */
  @Override
  public String toString() {
    return (network.size() == 4 ? IpText.print4(network) : IpText.print6(network)) + "/" + length;
  }
}
