package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Circuits;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.EventLoopContext;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.SubstreamChannel;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.Channels;
import io.netty.channel.EventLoop;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** Upgrades the circuits of one peer as its sockets are upgraded: with Noise or TLS, and Yamux. */
public final class NettyCircuitUpgrader implements Circuits {
  private static final Multiaddr CIRCUIT = Multiaddr.of("/p2p-circuit");

  private final Supplier<EventLoopContext> newContext;
  private final Map<EventLoop, EventLoopContext> contexts = new ConcurrentHashMap<>();

  /** They end with the connections that carry them, so nobody has to end them one by one. */
  private final ChannelRegistry sockets = new ChannelRegistry();

  /**
   * Those of one peer.
   *
   * @param newContext makes what its connections share on one event loop
   */
  public NettyCircuitUpgrader(Supplier<EventLoopContext> newContext) {
    this.newContext = newContext;
  }

  @Override
  public PendingDial dial(Substream circuit, Dial dial, boolean limited) {
    SubstreamChannel channel = new SubstreamChannel(circuit);
    Multiaddr remote = dial.address().withoutPeerId();
    RawConnection pipe = pipe(channel, circuit, Direction.OUTBOUND, remote, limited);
    Calling calling = new Calling(dial);
    UpgradeHandler upgrade =
        new UpgradeHandler(pipe, pipe.context().offer().only(0), dial.expected(), calling);
    calling.cancelling =
        () -> channel.home().execute(() -> upgrade.fail(new TransportException.Cancelled(remote)));
    channel.begin(upgrade);
    return calling;
  }

  @Override
  public void accept(Substream circuit, Multiaddr remote, boolean limited, Inbound inbound) {
    SubstreamChannel channel = new SubstreamChannel(circuit);
    Optional<Inbound.Permit> permit = inbound.admit(remote, () -> Channels.close(channel));
    if (permit.isEmpty()) {
      circuit.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      return;
    }
    RawConnection pipe = pipe(channel, circuit, Direction.INBOUND, remote.withoutPeerId(), limited);
    var halfOpen = new ListeningSocket.HalfOpen(sockets, channel, inbound, permit.get(), () -> {});
    channel.begin(new UpgradeHandler(pipe, pipe.context().offer(), Optional.empty(), halfOpen));
  }

  private RawConnection pipe(
      SubstreamChannel channel,
      Substream circuit,
      Direction direction,
      Multiaddr remote,
      boolean limited) {
    Connection relay = circuit.connection();
    return new RawConnection(
        channel,
        contexts.computeIfAbsent(channel.home(), absent -> newContext.get()),
        "relay",
        direction,
        direction == Direction.OUTBOUND ? Role.INITIATOR : Role.RESPONDER,
        relay.remoteAddress().withPeerId(relay.remotePeer()).encapsulate(CIRCUIT),
        remote,
        limited);
  }

  private static final class Calling implements PendingDial, UpgradeHandler.Outcome {
    private final Dial dial;
    private final CompletableFuture<Connection> result = new CompletableFuture<>();
    private Runnable cancelling = () -> {};

    Calling(Dial dial) {
      this.dial = dial;
    }

    @Override
    public CompletionStage<Connection> connection() {
      return result;
    }

    @Override
    public void cancel() {
      cancelling.run();
    }

    @Override
    public void upgraded(Connection connection) {
      result.complete(connection);
    }

    @Override
    public void failed(TransportException why) {
      result.completeExceptionally(why);
    }

    @Override
    public String toString() {
      return "dial of " + dial.address();
    }
  }
}
