package io.kaiku.netty.config;

import java.net.InetSocketAddress;
import java.util.List;

/**
 * How names are looked up.
 *
 * @param servers asked in this order; empty: those of the system
 * @param timeoutMs of one step of a lookup, all its queries included, in milliseconds
 * @param maxTextBytes the most bytes of TXT records that are taken from one answer; those beyond
 *     are left out
 */
public record DnsConfig(List<InetSocketAddress> servers, long timeoutMs, int maxTextBytes) {

  /** The system's servers, 5 s, 64 KiB. */
  public static DnsConfig defaults() {
    return new DnsConfig(List.of(), 5_000, 64 * 1024);
  }

  /** Refuses bounds that cannot work. */
  public DnsConfig {
    servers = List.copyOf(servers);
    NettyConfig.require(timeoutMs >= 1 && timeoutMs <= 600_000, "dns deadline is 1 ms to 10 min");
    NettyConfig.require(maxTextBytes >= 512, "dns max-text is at least 512 bytes");
  }
}
