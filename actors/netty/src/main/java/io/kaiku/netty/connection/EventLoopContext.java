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
 * What all connections of one transport on one event loop share. Belongs to the event loop's
 * thread.
 *
 * @param offer what connections are upgraded with, which holds the keys and ciphers of handshakes
 * @param config the settings of the transport
 * @param events hears what goes wrong
 * @param memory shared by all connections of the process
 */
public record EventLoopContext(
    ConnectionUpgrade.Offer offer,
    NettyConfig config,
    TransportObserver events,
    ReceiveBudget memory) {
  /** The id of the muxer. */
  static final String YAMUX = "/yamux/1.0.0";

  /**
   * A context with new keys.
   *
   * @param network that the peer belongs to; empty: none
   */
  public EventLoopContext(
      Identity identity,
      String network,
      NettyConfig config,
      TransportObserver events,
      ReceiveBudget memory) {
    this(
        new ConnectionUpgrade.Offer(
            config.security().stream().map(one -> protocol(one, identity, network)).toList(),
            List.of(YAMUX)),
        config,
        events,
        memory);
  }

  private static SecurityProtocol protocol(Security which, Identity identity, String network) {
    return switch (which) {
      case NOISE -> new NoiseProtocol(identity, network, new ChaChaPoly(), new SecureRandom());
      case TLS -> new TlsProtocol(identity, network, InstantSource.system(), new SecureRandom());
    };
  }
}
