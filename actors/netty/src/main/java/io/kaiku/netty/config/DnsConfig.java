package io.kaiku.netty.config;

import java.net.InetSocketAddress;
import java.util.List;

/**
 * Settings of the DNS resolver.
 *
 * @param servers DNS servers in the order in which they are queried; empty to use the system's
 * @param timeoutMs time limit for one resolution step, including all its queries
 * @param maxTextBytes maximum bytes of TXT records read from one response; further records are
 *     ignored
 */
public record DnsConfig(List<InetSocketAddress> servers, long timeoutMs, int maxTextBytes) {

  /** Returns the defaults: the system's servers, a timeout of 5 s, and 64 KiB of TXT records. */
  public static DnsConfig defaults() {
    return new DnsConfig(List.of(), 5_000, 64 * 1024);
  }

  /** Validates the settings. */
  public DnsConfig {
    servers = List.copyOf(servers);
    NettyConfig.require(
        timeoutMs >= 1 && timeoutMs <= 600_000, "dns timeout must be 1 ms to 10 min");
    NettyConfig.require(maxTextBytes >= 512, "dns max-txt-bytes must be at least 512 bytes");
  }
}
