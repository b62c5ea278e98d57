package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Circuits;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Line;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.SharedConnectionState;
import io.kaiku.netty.connection.SubstreamChannel;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.ChannelOperations;
import io.netty.channel.EventLoop;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Upgrades a peer's relay circuits to connections, with Noise or TLS and Yamux, as for sockets. */
public final class NettyCircuitUpgrader implements Circuits {
  private static final Multiaddr CIRCUIT = Multiaddr.of("/p2p-circuit");

  /** A ping can wait behind a full window, which takes a line of 9,600 bit/s minutes. */
  private static final long SLOW_KEEP_ALIVE_MS = 1_800_000;

  private final Supplier<SharedConnectionState> newContext;
  private final String transport;
  private final Map<EventLoop, SharedConnectionState> contexts = new ConcurrentHashMap<>();

  /**
   * The registry of open channels, which stays empty: a circuit closes with the connection that
   * carries it, so it needs no tracking.
   */
  private final ChannelRegistry channels = new ChannelRegistry();

  private @Nullable Circuits slow;

  /**
   * Creates the upgrader of one peer.
   *
   * @param newContext creates the state that the peer's connections share on one event loop
   */
  public NettyCircuitUpgrader(Supplier<SharedConnectionState> newContext) {
    this(newContext, "relay");
  }

  private NettyCircuitUpgrader(Supplier<SharedConnectionState> newContext, String transport) {
    this.newContext = newContext;
    this.transport = transport;
  }

  @Override
  public synchronized Circuits slow() {
    if (slow == null) {
      slow =
          new NettyCircuitUpgrader(
              () -> {
                SharedConnectionState usual = newContext.get();
                return new SharedConnectionState(
                    usual.offer(),
                    usual.config().forSlowLine(SLOW_KEEP_ALIVE_MS),
                    usual.observer(),
                    usual.memory());
              },
              Line.TRANSPORT);
    }
    return slow;
  }

  @Override
  public PendingDial dial(Substream circuit, Dial dial, boolean limited) {
    SubstreamChannel channel = new SubstreamChannel(circuit);
    Multiaddr remote = dial.address().withoutPeerId();
    RawConnection raw = raw(channel, circuit, Direction.OUTBOUND, remote, limited);
    CircuitDial pending = new CircuitDial(dial);
    // A circuit between sites lasts long and carries much, so the faster cipher is worth a round
    // trip.
    var attempts = new SecurityAttempts(raw.context(), SiteAddress.is(remote));
    var offer = attempts.isOptional() ? attempts.offerOfAll() : attempts.offer();
    UpgradeHandler upgrade = new UpgradeHandler(raw, offer, dial.expected(), pending);
    pending.onCancel =
        () ->
            channel
                .substreamEventLoop()
                .execute(() -> upgrade.fail(new TransportException.Cancelled(remote)));
    channel.start(upgrade);
    return pending;
  }

  @Override
  public void accept(Substream circuit, Multiaddr remote, boolean limited, Inbound inbound) {
    SubstreamChannel channel = new SubstreamChannel(circuit);
    Optional<Inbound.Permit> permit = inbound.admit(remote, () -> ChannelOperations.close(channel));
    if (permit.isEmpty()) {
      circuit.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      return;
    }
    RawConnection raw = raw(channel, circuit, Direction.INBOUND, remote.withoutPeerId(), limited);
    var halfOpen = new InboundUpgrade(channels, channel, inbound, permit.get(), () -> {});
    channel.start(new UpgradeHandler(raw, raw.context().offer(), Optional.empty(), halfOpen));
  }

  private RawConnection raw(
      SubstreamChannel channel,
      Substream circuit,
      Direction direction,
      Multiaddr remote,
      boolean limited) {
    Connection relay = circuit.connection();
    return new RawConnection(
        channel,
        contexts.computeIfAbsent(channel.substreamEventLoop(), absent -> newContext.get()),
        transport,
        direction,
        direction == Direction.OUTBOUND ? Role.INITIATOR : Role.RESPONDER,
        relay.remoteAddress().withPeerId(relay.remotePeer()).encapsulate(CIRCUIT),
        remote,
        limited);
  }

  private static final class CircuitDial implements PendingDial, UpgradeHandler.Callback {
    private final Dial dial;
    private final CompletableFuture<Connection> result = new CompletableFuture<>();
    private Runnable onCancel = () -> {};

    CircuitDial(Dial dial) {
      this.dial = dial;
    }

    @Override
    public CompletionStage<Connection> connection() {
      return result;
    }

    @Override
    public void cancel() {
      onCancel.run();
    }

    @Override
    public void onUpgraded(Connection connection) {
      result.complete(connection);
    }

    @Override
    public void onFailure(TransportException failure) {
      result.completeExceptionally(failure);
    }

    @Override
    public String toString() {
      return "dial of " + dial.address();
    }
  }
}
