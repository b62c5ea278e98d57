package io.kaiku.border.actor;

import io.kaiku.border.core.DedicationBackoff;
import io.kaiku.border.core.RouteTable;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Circuits;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.resume.ResumableStreams;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * The transport for {@linkplain SiteAddress site addresses}. A circuit is a resumable substream
 * whose carriers are paths through border nodes. It is secured and multiplexed like a socket, so
 * the connection is encrypted from end to end, and does not notice when its path changes.
 */
final class SiteTransport implements Transport {
  /** The protocol of the resumable substream, which continues with the connection upgrade. */
  private static final String UPGRADE = "/multistream/1.0.0";

  private static final long RETRY_MS = 250;

  /**
   * A dial waits this many times for a path, so that one that is just changing does not fail it.
   */
  private static final int RETRIES = 16;

  private final ProtocolContext context;
  private final Circuits upgrader;
  private final Supplier<RouteTable> table;
  private final PathOpener opener;
  private final ResumableStreams circuits;

  /**
   * Creates the transport.
   *
   * @param isStopping whether a circuit without a path ends at once, instead of delaying the stop
   */
  SiteTransport(
      ProtocolContext context,
      Circuits upgrader,
      DedicatedHops hops,
      Supplier<RouteTable> table,
      BooleanSupplier isStopping,
      BorderSettings settings) {
    this.context = context;
    this.upgrader = upgrader;
    this.table = table;
    this.opener = new PathOpener(context, hops);
    var environment =
        new PathSelector.Environment(
            opener,
            hops,
            new DedicationBackoff(),
            table,
            context.tools(),
            isStopping,
            settings.linkTimeoutMs());
    this.circuits =
        ResumableStreams.forConnections(
            settings.resume(),
            (remote, direction, client) -> new PathSelector(environment, remote, direction, client),
            context.tools(),
            (name, times) -> context.tools().counters().count("circuit." + name, times));
    var unused = circuits.handle(List.of(UPGRADE), this::upgradeInbound);
  }

  /** Takes a path that ends at this peer. It starts a new circuit or continues one. */
  void accept(PathStream stream) {
    circuits.accept(stream.path().source().peer(), stream);
  }

  private void upgradeInbound(Substream circuit) {
    Multiaddr site = ((PathStream) ResumableStreams.carrierOf(circuit)).remoteSite();
    upgrader.accept(circuit, site, false, context.swarm().intake());
  }

  /** Moves each circuit that has no path, or for which a better one is known. */
  void reconsiderPaths() {
    circuits.owners().forEach(circuits::onConnectionsChanged);
  }

  @Override
  public String name() {
    return "relay";
  }

  @Override
  public boolean dials(Multiaddr address) {
    return SiteAddress.is(address);
  }

  @Override
  public boolean listens(Multiaddr address) {
    return false;
  }

  @Override
  public CompletionStage<Listener> listen(Multiaddr address, Inbound inbound) {
    return CompletableFuture.failedFuture(new TransportException.Unsupported(address));
  }

  @Override
  public PendingDial dial(Dial dial) {
    var pending = new SiteDial(dial);
    dial.expected()
        .ifPresentOrElse(
            destination -> pending.attempt(destination, RETRIES),
            () -> pending.fail(new IOException("the address of a site must end in /p2p/PEER")));
    return pending;
  }

  @Override
  public CompletionStage<Void> close() {
    circuits.stop();
    return CompletableFuture.completedFuture(null);
  }

  /** Finds a path, opens a circuit on it, and upgrades that. */
  private final class SiteDial implements PendingDial {
    private final Dial dial;
    private final CompletableFuture<Connection> result = new CompletableFuture<>();

    SiteDial(Dial dial) {
      this.dial = dial;
    }

    void attempt(PeerId destination, int retries) {
      if (result.isDone()) {
        return;
      }
      var unused =
          opener
              .open(() -> table.get().pathsTo(destination, dial.address().withoutPeerId()))
              .thenCompose(path -> circuits.open(destination, UPGRADE, path))
              .whenComplete(
                  (circuit, failure) -> {
                    if (failure == null) {
                      upgrade(circuit);
                    } else if (retries == 0 || PathOpener.RefusedException.isGone(failure)) {
                      fail(failure);
                    } else {
                      var unusedTimer =
                          context
                              .tools()
                              .alarms()
                              .in(RETRY_MS, () -> attempt(destination, retries - 1));
                    }
                  });
    }

    private void upgrade(Substream circuit) {
      var unusedReset =
          result.whenComplete(
              (connection, failure) -> {
                if (failure != null) {
                  circuit.reset(ErrorCode.NO_ERROR);
                }
              });
      var unused =
          upgrader
              .dial(circuit, dial, false)
              .connection()
              .whenComplete(
                  (connection, failure) -> {
                    if (failure == null) {
                      result.complete(connection);
                    } else {
                      fail(failure);
                    }
                  });
    }

    void fail(Throwable failure) {
      Throwable cause = SwarmException.causeOf(failure);
      result.completeExceptionally(
          cause instanceof TransportException
              ? cause
              : new TransportException.Refused(dial.address(), cause));
    }

    @Override
    public CompletionStage<Connection> connection() {
      return result;
    }

    @Override
    public void cancel() {
      result.completeExceptionally(new TransportException.Cancelled(dial.address()));
    }

    @Override
    public String toString() {
      return "dial of " + dial.address();
    }
  }
}
