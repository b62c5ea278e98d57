package io.kaiku.netty.connection;

import io.kaiku.kernel.id.Identity;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.Security;
import io.kaiku.netty.tls.TlsProtocol;
import io.kaiku.wire.SecurityProtocol;
import io.kaiku.wire.noise.ChaChaPoly;
import io.kaiku.wire.noise.NoiseProtocol;
import io.kaiku.wire.upgrade.ConnectionUpgrade;
import io.kaiku.wire.yamux.ReceiveBudget;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.List;

/**
 * State shared by all connections of one transport on one event loop. Confined to that event loop.
 *
 * @param offer the security protocols and muxers to negotiate; holds the keys and ciphers for
 *     handshakes
 * @param config the transport settings
 * @param observer receives incidents and warnings
 * @param memory the memory budget that all connections of the process share
 */
public record SharedConnectionState(
    ConnectionUpgrade.Offer offer,
    NettyConfig config,
    TransportObserver observer,
    ReceiveBudget memory) {
  /** Protocol ID of Yamux. */
  static final String YAMUX = "/yamux/1.0.0";

  /**
   * Creates a context with fresh handshake keys.
   *
   * @param network the peer's network name, or empty if it has none
   */
  public SharedConnectionState(
      Identity identity,
      String network,
      NettyConfig config,
      TransportObserver observer,
      ReceiveBudget memory) {
    this(
        new ConnectionUpgrade.Offer(
            config.security().stream()
                .map(security -> protocol(security, identity, network))
                .toList(),
            List.of(YAMUX)),
        config,
        observer,
        memory);
  }

  private static SecurityProtocol protocol(Security security, Identity identity, String network) {
    return switch (security) {
      case NOISE -> new NoiseProtocol(identity, network, new ChaChaPoly(), new SecureRandom());
      case TLS -> new TlsProtocol(identity, network, InstantSource.system(), new SecureRandom());
    };
  }
}
