package io.kaiku.netty.connection;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.kaiku.wire.upgrade.ConnectionUpgrade.Upgraded;
import io.netty.channel.Channel;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/**
 * A connection before its upgrade: a channel and what is known about it. The channel may be a
 * socket, a WebSocket, a relayed substream or a QUIC connection.
 *
 * @param channel carries an ordered stream of {@link io.netty.buffer.ByteBuf}s, or QUIC streams
 * @param context the context of the channel's event loop
 * @param transport the transport name
 * @param direction whether the connection was dialed or accepted
 * @param role the local role in the handshake
 * @param local the local address
 * @param remote the remote address
 * @param limited whether a relay limits the connection's duration or bytes
 */
public record RawConnection(
    Channel channel,
    SharedConnectionState context,
    String transport,
    Direction direction,
    Role role,
    Multiaddr local,
    Multiaddr remote,
    boolean limited) {
  /**
   * A request to half-close the connection. It is fired as a user event, so that a handler such as
   * the WebSocket codec can act on it. A channel that is not a socket receives it as a written
   * message.
   */
  public enum OutputShutdown {
    INSTANCE
  }

  Connection.Facts facts(Upgraded upgraded) {
    HandshakeResult secured = upgraded.secured();
    return facts(secured.remoteKey(), secured.network(), upgraded.security(), upgraded.muxer());
  }

  /** Returns the properties of the connection once the remote peer is authenticated. */
  public Connection.Facts facts(PublicKey key, String network, String security, String muxer) {
    return new Connection.Facts(
        direction,
        PeerId.of(key),
        key,
        network,
        local,
        remote,
        transport,
        security,
        muxer,
        limited);
  }

  /** Schedules a task on the event loop. An exception from the task closes this connection. */
  public ScheduledFuture<?> schedule(long delayMs, Runnable task) {
    return channel
        .eventLoop()
        .schedule(
            () -> {
              try {
                task.run();
              } catch (RuntimeException e) {
                channel.pipeline().fireExceptionCaught(e);
              }
            },
            delayMs,
            TimeUnit.MILLISECONDS);
  }

  /** Reports an incident caused by the remote peer. */
  public void reportIncident(String name, String detail) {
    context.observer().onIncident(name, remote, detail);
  }

  /**
   * Reports a protocol error as an incident named after it, such as {@code upgrade.forged_record}.
   */
  public void reportIncident(String scope, WireException fault) {
    String name = scope + "." + fault.fault().name().toLowerCase(Locale.ROOT);
    reportIncident(name, Objects.requireNonNull(fault.getMessage()));
  }
}
