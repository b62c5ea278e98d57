package io.kaiku.streams.internal;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.streams.KaikuException;
import java.net.IDN;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses user-supplied addresses: multiaddrs, {@code host:port} and DNS SRV names. */
public final class AddressParser {

  private static final Pattern IP4 = Pattern.compile("\\d{1,3}(\\.\\d{1,3}){3}");
  private static final Pattern SRV_NAME = Pattern.compile("_[^\\s/:]+\\._tcp\\.[^\\s/:]+");
  private static final Pattern HOST_PORT =
      Pattern.compile("(?:\\[(?<six>[0-9a-fA-F:.]+)]|(?<host>[^\\s/:\\[\\]]+)):(?<port>\\d{1,5})");

  private AddressParser() {}

  /**
   * Parses a multiaddr, with or without {@code /p2p/…}, or {@code host:port}, which means TCP. An
   * IPv6 host is written in brackets. A name such as {@code _kaiku._tcp.example.org} is resolved
   * through DNS SRV records.
   *
   * @param setting the setting to name in the exception
   * @throws KaikuException.Misconfigured if the text has none of these forms
   */
  public static Multiaddr parse(String setting, String text) {
    try {
      return Multiaddr.parse(text.startsWith("/") ? text : fromHostAndPort(text));
    } catch (MalformedException | IllegalArgumentException quotesASecret) {
      throw new KaikuException.Misconfigured(
          setting,
          "\""
              + ProxyUrl.redact(text)
              + "\" is not a valid address: "
              + Causes.describe(quotesASecret),
          "write host:port, or a multiaddr such as /ip4/192.0.2.1/tcp/4001");
    }
  }

  /**
   * Parses like {@link #parse}, and returns the addresses to dial. For {@code host:port} these are
   * TCP, which is faster and therefore first, and QUIC.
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
    if (SRV_NAME.matcher(text).matches()) {
      return "/dns/" + text;
    }
    Matcher matcher = HOST_PORT.matcher(text);
    if (!matcher.matches()) {
      throw new MalformedException("expected host:port or a multiaddr");
    }
    String tcp = "/tcp/" + matcher.group("port");
    String ip6 = matcher.group("six");
    if (ip6 != null) {
      return "/ip6/" + ip6 + tcp;
    }
    String host = matcher.group("host");
    return (IP4.matcher(host).matches() ? "/ip4/" + host : "/dns/" + IDN.toASCII(host)) + tcp;
  }
}
