package io.kaiku.netty.connection;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.machine.Direction;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicSslEngine;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * libp2p directly on QUIC, at {@code /quic-v1}: TLS authenticates both peers, and each QUIC stream
 * is a substream (libp2p specs: quic).
 */
public final class Libp2pQuic implements QuicApplication {
  private static final Multiaddr SUFFIX = Multiaddr.of("/quic-v1");

  private final Supplier<QuicTls> newTls;
  private @Nullable QuicTls tls;

  /**
   * Creates the protocol for one peer.
   *
   * @param newTls creates the peer's TLS contexts on first use
   */
  public Libp2pQuic(Supplier<QuicTls> newTls) {
    this.newTls = newTls;
  }

  @Override
  public String name() {
    return "quic";
  }

  @Override
  public Multiaddr suffix() {
    return SUFFIX;
  }

  @Override
  public boolean dials() {
    return true;
  }

  @Override
  public void prepare() {
    var unused = tls();
  }

  @Override
  public QuicSslEngine newEngine(QuicChannel channel, Direction direction) {
    return direction == Direction.INBOUND
        ? tls().serverEngine(channel)
        : tls().clientEngine(channel);
  }

  @Override
  public QuicHandshake newHandshake(
      RawConnection raw, Executor afterRead, long timeoutMs, UpgradeHandler.Callback callback) {
    return new Libp2pHandshake(raw, afterRead, timeoutMs, callback, tls());
  }

  private synchronized QuicTls tls() {
    if (tls == null) {
      tls = newTls.get();
    }
    return tls;
  }
}
