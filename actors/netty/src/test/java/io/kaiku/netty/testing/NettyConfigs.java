package io.kaiku.netty.testing;

import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.config.NettyConfig.WebSocketConfig;

/** Variations of the default transport settings. */
public final class NettyConfigs {
  private NettyConfigs() {}

  /** Returns the defaults with a timeout for negotiations that a busy machine does not reach. */
  public static NettyConfig patient() {
    TimeoutConfig usual = TimeoutConfig.defaults();
    return with(
        new TimeoutConfig(
            usual.connectMs(), usual.upgradeMs(), 100_000, usual.lingerMs(), usual.keepAliveMs()));
  }

  /** Returns the defaults with other timeouts. */
  public static NettyConfig with(TimeoutConfig timeouts) {
    return with(timeouts, WebSocketConfig.defaults());
  }

  /** Returns the defaults with other timeouts and certificates. */
  public static NettyConfig with(TimeoutConfig timeouts, WebSocketConfig webSocket) {
    NettyConfig defaults = NettyConfig.defaults();
    return new NettyConfig(
        defaults.security(),
        defaults.preferTls(),
        defaults.threads(),
        defaults.sockets(),
        timeouts,
        defaults.substreams(),
        defaults.yamux(),
        webSocket);
  }
}
