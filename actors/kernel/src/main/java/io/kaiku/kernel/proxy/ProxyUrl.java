package io.kaiku.kernel.proxy;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The location of a SOCKS5 proxy, written as {@code socks5://[user:password@]host:port}. Neither
 * {@link #toString} nor an error message contains the credentials.
 *
 * @param address the proxy's IP address and port
 */
public record ProxyUrl(InetSocketAddress address, Optional<Credentials> credentials) {
  /** The setting that holds the URL. */
  public static final String SETTING = "kaiku.proxy.url";

  private static final int MAX_LENGTH = 2_048;
  private static final int MAX_CREDENTIAL_BYTES = 255;

  /** The scheme {@code socks5h} is curl's name for a proxy that resolves names, as ours all do. */
  private static final Pattern URL =
      Pattern.compile("(?i)socks5h?://(?:(?<credentials>\\S*)@)?(?<server>[^@\\s]*?)/?");

  private static final Pattern SERVER =
      Pattern.compile("(?:\\[(?<ip6>[^\\]]*)]|(?<host>[^:]*)):(?<port>\\d{1,5})");

  /** Matches credentials after any scheme or none, because a mistyped URL has them too. */
  private static final Pattern CREDENTIALS =
      Pattern.compile("(?<=://)\\S*@|(?<![^\\s'\"=])(?!\\S*://)[^\\s'\"=:]+:\\S*@");

  /** A user name and a password of 1 to 255 bytes each (RFC 1929). */
  public record Credentials(Bytes user, Bytes password) {
    @Override
    public String toString() {
      return "***";
    }
  }

  /**
   * Parses a URL. The host must be an IP address or {@code localhost}, because looking up another
   * name would send a DNS query past the proxy.
   */
  public static ProxyUrl parse(String text) throws MalformedException {
    if (text.length() > MAX_LENGTH) {
      throw new MalformedException("it is longer than " + MAX_LENGTH + " characters");
    }
    Matcher url = URL.matcher(text);
    if (!url.matches()) {
      throw new MalformedException("it must start with socks5:// and contain no spaces");
    }
    Matcher server = SERVER.matcher(url.group("server"));
    int port = server.matches() ? Integer.parseInt(server.group("port")) : 0;
    if (port < 1 || port > 65_535) {
      throw new MalformedException("it must end with a host and a port from 1 to 65535");
    }
    String credentials = url.group("credentials");
    return new ProxyUrl(
        new InetSocketAddress(ip(server), port),
        credentials == null ? Optional.empty() : Optional.of(credentials(credentials)));
  }

  /** Returns the text with the credentials of each URL in it replaced by asterisks. */
  public static String redact(String text) {
    return text.contains("@") ? CREDENTIALS.matcher(text).replaceAll("***@") : text;
  }

  /** Returns the URL without its credentials. */
  @Override
  public String toString() {
    String host = address.getAddress().getHostAddress();
    return "socks5://" + (host.contains(":") ? "[" + host + "]" : host) + ":" + address.getPort();
  }

  private static InetAddress ip(Matcher server) throws MalformedException {
    String host = server.group("host");
    try {
      return host == null
          ? Component.parse(Protocol.IP6, server.group("ip6")).ip()
          : Component.parse(Protocol.IP4, host.equalsIgnoreCase("localhost") ? "127.0.0.1" : host)
              .ip();
    } catch (MalformedException quotesASecret) {
      throw new MalformedException(
          "its host must be an IP address or localhost, because a peer with a proxy sends no DNS"
              + " queries");
    }
  }

  private static Credentials credentials(String text) throws MalformedException {
    int colon = text.indexOf(':');
    if (colon < 0) {
      throw new MalformedException("it has a user name but no password");
    }
    return new Credentials(decode(text.substring(0, colon)), decode(text.substring(colon + 1)));
  }

  private static Bytes decode(String text) throws MalformedException {
    Bytes value;
    try {
      value = Bytes.utf8(URLDecoder.decode(text.replace("+", "%2B"), StandardCharsets.UTF_8));
    } catch (IllegalArgumentException quotesASecret) {
      throw new MalformedException("a % in its user name or password must be written as %25");
    }
    if (value.isEmpty() || value.size() > MAX_CREDENTIAL_BYTES) {
      throw new MalformedException("its user name and password must have 1 to 255 bytes each");
    }
    return value;
  }
}
