package io.kaiku.streams;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.streams.internal.AddressParser;

/** Parses addresses in the forms that Kaiku's builders and settings accept. */
public final class Addresses {
  private Addresses() {}

  /**
   * Parses a multiaddr, with or without {@code /p2p/…}, or {@code host:port}, which means TCP. An
   * IPv6 host is written in brackets. A name such as {@code _kaiku._tcp.example.org} is resolved
   * through DNS SRV records when it is dialed.
   *
   * @param setting the setting to name in the exception
   * @throws KaikuException.Misconfigured if the text has none of these forms
   */
  public static Multiaddr parse(String setting, String text) {
    return AddressParser.parse(setting, text);
  }
}
