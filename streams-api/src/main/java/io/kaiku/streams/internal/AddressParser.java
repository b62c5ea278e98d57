package io.kaiku.streams.internal;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.streams.KaikuException;
import java.net.IDN;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Addresses as people write them. */
public final class AddressParser {

  private static final Pattern IP4 = Pattern.compile("\\d{1,3}(\\.\\d{1,3}){3}");
  private static final Pattern SERVICE = Pattern.compile("_[^\\s/:]+\\._tcp\\.[^\\s/:]+");
  private static final Pattern HOST_PORT =
      Pattern.compile("(?:\\[(?<six>[0-9a-fA-F:.]+)]|(?<host>[^\\s/:\\[\\]]+)):(?<port>\\d{1,5})");

  private AddressParser() {}

  /**
   * Reads a multiaddr, with or without {@code /p2p/…}, or {@code host:port}, which is TCP; an IPv6
   * address stands in brackets. A name such as {@code _kaiku._tcp.example.org} is a service, whose
   * hosts and ports DNS knows.
   *
   * @param setting named by the exception
   * @throws KaikuException.Misconfigured if it is neither
   */
  public static Multiaddr parse(String setting, String text) {
    try {
      return Multiaddr.parse(text.startsWith("/") ? text : fromHostAndPort(text));
    } catch (MalformedException | IllegalArgumentException malformed) {
      throw new KaikuException.Misconfigured(
          setting,
          "\"" + text + "\" is no address: " + malformed.getMessage(),
          "write host:port, or a multiaddr such as /ip4/192.0.2.1/tcp/4001");
    }
  }

  /**
   * Where to dial what {@link #parse} reads. Behind {@code host:port} may be TCP, which is faster
   * and so comes first, or QUIC.
   */
  public static List<Multiaddr> dialAddresses(String setting, String text) {
    Multiaddr address = parse(setting, text);
    if (!HOST_PORT.matcher(text).matches()) {
      return List.of(address);
    }
    return List.of(
        address, Multiaddr.of(address.toString().replace("/tcp/", "/udp/") + "/quic-v1"));
  }

  private static String fromHostAndPort(String text) throws MalformedException {
    if (SERVICE.matcher(text).matches()) {
      return "/dns/" + text;
    }
    Matcher matcher = HOST_PORT.matcher(text);
    if (!matcher.matches()) {
      throw new MalformedException("it is not host:port");
    }
    String tcp = "/tcp/" + matcher.group("port");
    String six = matcher.group("six");
    if (six != null) {
      return "/ip6/" + six + tcp;
    }
    String host = matcher.group("host");
    return (IP4.matcher(host).matches() ? "/ip4/" + host : "/dns/" + IDN.toASCII(host)) + tcp;
  }
}
