package io.kaiku.node.config;

import com.typesafe.config.Config;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.Security;
import io.kaiku.netty.config.NettyConfig.SocketConfig;
import io.kaiku.netty.config.NettyConfig.SubstreamConfig;
import io.kaiku.netty.config.NettyConfig.ThreadConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.kaiku.netty.engine.IoEngine;
import io.kaiku.wire.yamux.YamuxConfig;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** Parses the settings below {@code kaiku.netty}. */
public final class TransportConfigParser {

  private static final String KEY = "kaiku.netty.";
  private static final int DNS_PORT = 53;

  private TransportConfigParser() {}

  public static NettyConfig transports(Config netty) {
    int threads = netty.getInt("threads.count");
    return new NettyConfig(
        netty.getStringList("security").stream().map(TransportConfigParser::security).toList(),
        netty.getBoolean("prefer-tls"),
        new ThreadConfig(
            netty.getStringList("threads.engines").stream()
                .map(TransportConfigParser::engine)
                .toList(),
            threads == 0 ? Runtime.getRuntime().availableProcessors() : threads),
        new SocketConfig(
            netty.getInt("sockets.backlog"),
            ConfigValues.bytes(netty, KEY, "sockets.max-read"),
            ConfigValues.bytes(netty, KEY, "sockets.write-low-water"),
            ConfigValues.bytes(netty, KEY, "sockets.write-high-water")),
        new TimeoutConfig(
            millis(netty, "timeouts.connect"),
            millis(netty, "timeouts.upgrade"),
            millis(netty, "timeouts.negotiation"),
            millis(netty, "timeouts.linger"),
            millis(netty, "timeouts.keep-alive")),
        new SubstreamConfig(
            netty.getInt("substreams.max-negotiating"),
            netty.getInt("substreams.max-waiting-opens"),
            netty.getString("substreams.max-buffered-bytes").equals("auto")
                ? SubstreamConfig.maxBufferedBytesFor(Runtime.getRuntime().maxMemory())
                : netty.getBytes("substreams.max-buffered-bytes")),
        new YamuxConfig(
            YamuxConfig.Sending.defaults(),
            new YamuxConfig.Windows(
                ConfigValues.bytes(netty, KEY, "yamux.max-stream-window"),
                netty.getBytes("yamux.connection-budget")),
            new YamuxConfig.Limits(
                netty.getInt("yamux.ack-backlog"),
                netty.getInt("yamux.max-inbound-streams"),
                netty.getInt("yamux.max-outbound-streams"),
                netty.getInt("yamux.max-control-frames"),
                netty.getBytes("yamux.max-unread"))),
        new WebSocketConfig(
            file(netty, "websocket.certificate-file"),
            file(netty, "websocket.key-file"),
            file(netty, "websocket.trust-file")));
  }

  private static Optional<Path> file(Config netty, String key) {
    return Optional.of(netty.getString(key)).filter(name -> !name.isEmpty()).map(Path::of);
  }

  public static DnsConfig names(Config netty) {
    return new DnsConfig(
        netty.getStringList("dns.servers").stream().map(TransportConfigParser::server).toList(),
        millis(netty, "dns.timeout"),
        ConfigValues.bytes(netty, KEY, "dns.max-txt-bytes"));
  }

  private static Security security(String name) {
    return switch (name.toLowerCase(Locale.ROOT)) {
      case "noise" -> Security.NOISE;
      case "tls" -> Security.TLS;
      default ->
          throw new IllegalArgumentException(
              "kaiku.netty.security accepts noise and tls, not " + name);
    };
  }

  private static IoEngine engine(String name) {
    try {
      return IoEngine.valueOf(name.toUpperCase(Locale.ROOT));
    } catch (IllegalArgumentException unknown) {
      throw new IllegalArgumentException(
          "kaiku.netty.threads.engines accepts epoll, nio and io_uring, not " + name, unknown);
    }
  }

  private static InetSocketAddress server(String text) {
    int colon = text.lastIndexOf(':');
    boolean port = colon > 0 && text.indexOf(':') == colon;
    try {
      return port
          ? new InetSocketAddress(
              text.substring(0, colon), Integer.parseInt(text.substring(colon + 1)))
          : new InetSocketAddress(text, DNS_PORT);
    } catch (IllegalArgumentException malformed) {
      throw new IllegalArgumentException(
          "kaiku.netty.dns.servers accepts host or host:port, not " + text, malformed);
    }
  }

  private static long millis(Config config, String key) {
    return config.getDuration(key, TimeUnit.MILLISECONDS);
  }
}
