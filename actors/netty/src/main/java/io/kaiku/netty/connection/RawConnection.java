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
 * A connection before it is upgraded: any channel that carries bytes in their order, be it a
 * socket, a WebSocket behind a handler that unwraps its frames, or a relayed substream.
 *
 * @param channel carries {@link io.netty.buffer.ByteBuf}s, or streams of its own
 * @param context of its event loop
 * @param transport the name of its transport
 * @param direction who dialed
 * @param role who speaks first
 * @param local our end
 * @param remote their end
 * @param limited whether a relay bounds it in time or bytes
 */
public record RawConnection(
    Channel channel,
    EventLoopContext context,
    String transport,
    Direction direction,
    Role role,
    Multiaddr local,
    Multiaddr remote,
    boolean limited) {
  /**
   * Ends what we send, and not what we receive. It goes up the pipeline as an event, for a handler
   * that knows how; a channel that is no socket finds it in what is written.
   */
  public enum EndOfPipe {
    MARK
  }

  Connection.Facts facts(Upgraded upgraded) {
    HandshakeResult secured = upgraded.secured();
    return facts(secured.remoteKey(), secured.network(), upgraded.security(), upgraded.muxer());
  }

  /** What is known once the other side has proved its key. */
  Connection.Facts facts(PublicKey key, String network, String security, String muxer) {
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

  /** Runs a task on the event loop later; a bug in it costs this connection. */
  ScheduledFuture<?> after(long delayMs, Runnable task) {
    return channel
        .eventLoop()
        .schedule(
            () -> {
              try {
                task.run();
              } catch (RuntimeException bug) {
                channel.pipeline().fireExceptionCaught(bug);
              }
            },
            delayMs,
            TimeUnit.MILLISECONDS);
  }

  /** Tells of something that the other side did wrong. */
  void incident(String name, String detail) {
    context.events().onIncident(name, remote, detail);
  }

  /** The same, counted under the name of the fault, such as {@code upgrade.forged_record}. */
  void incident(String scope, WireException fault) {
    String name = scope + "." + fault.fault().name().toLowerCase(Locale.ROOT);
    incident(name, Objects.requireNonNull(fault.getMessage()));
  }
}
