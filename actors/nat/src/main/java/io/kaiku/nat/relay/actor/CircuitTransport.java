package io.kaiku.nat.relay.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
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
import io.kaiku.nat.relay.core.CircuitLimit;
import io.kaiku.nat.relay.core.RelayMessage;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.SwarmException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * The transport for {@code …/p2p/RELAY/p2p-circuit} addresses (libp2p specs: relay/circuit-v2.md).
 * It dials with the hop protocol and accepts with the stop protocol. The resulting stream is then
 * secured and multiplexed like a socket.
 */
final class CircuitTransport implements Transport {
  private static final Multiaddr CIRCUIT = Multiaddr.of("/p2p-circuit");

  private final ProtocolContext context;
  private final Circuits upgrader;
  private final long timeoutMs;

  CircuitTransport(ProtocolContext context, Circuits upgrader, long timeoutMs) {
    this.context = context;
    this.upgrader = upgrader;
    this.timeoutMs = timeoutMs;
  }

  @Override
  public String name() {
    return "relay";
  }

  @Override
  public boolean dials(Multiaddr address) {
    return address.has(Protocol.P2P_CIRCUIT) && !SiteAddress.is(address);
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
    Multiaddr relay = dial.address().decapsulate(Protocol.P2P_CIRCUIT);
    CircuitDial pending = new CircuitDial(dial);
    if (relay.peerId().isEmpty() || dial.expected().isEmpty() || relay.has(Protocol.P2P_CIRCUIT)) {
      pending.fail(
          new IOException(
              "the address must be …/p2p/RELAY/p2p-circuit/p2p/PEER, with exactly one relay"));
    } else {
      pending.start(relay, relay.peerId().get(), dial.expected().get());
    }
    return pending;
  }

  /** Does nothing, because circuits end with the connections that carry them. */
  @Override
  public CompletionStage<Void> close() {
    return CompletableFuture.completedFuture(null);
  }

  /** Handles an inbound stop stream. */
  void accept(Substream substream) {
    FramedStream stream = framed(substream);
    var unused =
        stream
            .read()
            .whenComplete(
                (request, failure) -> {
                  stream.clearDeadline();
                  if (failure != null || !tryAccept(stream, request)) {
                    stream.reset(ErrorCode.PROTOCOL_VIOLATION);
                  }
                });
  }

  private boolean tryAccept(FramedStream stream, Bytes request) {
    Connection relay = stream.connection();
    try {
      if (!relay.relayed()
          && RelayMessage.decodeStop(request) instanceof RelayMessage.StopConnect connect) {
        stream.write(new RelayMessage.Connected(CircuitLimit.NONE, 0).encodeStop());
        Multiaddr remote =
            relay.remoteAddress().withPeerId(relay.remotePeer()).encapsulate(CIRCUIT);
        context.tools().counters().count("relay.called");
        upgraderOf(connect.limit())
            .accept(stream, remote, connect.limit().isLimited(), context.swarm().intake());
        return true;
      }
    } catch (MalformedException malformed) {
      context.tools().log().note("relay.malformed", relay.remotePeer(), malformed::getMessage);
    }
    return false;
  }

  private Circuits upgraderOf(CircuitLimit limit) {
    return limit.isSlow() ? upgrader.slow() : upgrader;
  }

  private FramedStream framed(Substream substream) {
    FramedStream stream = new FramedStream(substream, RelayMessage.MAX_BYTES);
    var unused = stream.deadline(context.tools().alarms(), timeoutMs);
    return stream;
  }

  /** Connects to the relay, requests a circuit and upgrades it. */
  private final class CircuitDial implements PendingDial {
    private final Dial dial;
    private final CompletableFuture<Connection> result = new CompletableFuture<>();
    private volatile @Nullable FramedStream hopStream;

    CircuitDial(Dial dial) {
      this.dial = dial;
    }

    void start(Multiaddr relayAddress, PeerId relay, PeerId destination) {
      CompletionStage<Connection> toRelay =
          relayAddress.withoutPeerId().isEmpty()
              ? context.swarm().dial(relay)
              : context.swarm().dial(relayAddress);
      var unused =
          toRelay
              .thenCompose(
                  connected -> context.swarm().openConnected(relay, List.of(RelayMessage.HOP)))
              .thenCompose(substream -> requestCircuit(framed(substream), destination))
              .whenComplete(
                  (connection, failure) -> {
                    if (failure != null) {
                      fail(SwarmException.causeOf(failure));
                    } else if (!result.complete(connection)) {
                      connection.close(ErrorCode.NO_ERROR, "the dial was cancelled");
                    }
                  });
    }

    private CompletionStage<Connection> requestCircuit(FramedStream stream, PeerId destination) {
      hopStream = stream;
      if (result.isDone()) {
        stream.reset(ErrorCode.NO_ERROR);
      }
      stream.write(new RelayMessage.HopConnect(destination).encodeHop(0));
      return stream
          .read(bytes -> RelayMessage.decodeHop(bytes, 0))
          .thenCompose(
              response -> {
                stream.clearDeadline();
                if (response instanceof RelayMessage.Connected connected) {
                  return upgraderOf(connected.limit())
                      .dial(stream, dial, connected.limit().isLimited())
                      .connection();
                }
                stream.reset(ErrorCode.NO_ERROR);
                return CompletableFuture.failedFuture(new IOException(describe(response)));
              });
    }

    private static String describe(RelayMessage response) {
      if (!(response instanceof RelayMessage.Refused(RelayMessage.Status status))) {
        return "the relay responded with " + response;
      }
      return switch (status) {
        case NO_RESERVATION ->
            "the relay has no reservation for that peer; add the relay to that peer's"
                + " kaiku.relay.static-relays";
        case CONNECTION_FAILED -> "the relay could not connect to that peer";
        case RESOURCE_LIMIT_EXCEEDED ->
            "one of the two peers has reached the relay's circuit limit";
        case PERMISSION_DENIED -> "the relay does not permit this circuit";
        case RESERVATION_REFUSED, MALFORMED_MESSAGE, UNEXPECTED_MESSAGE ->
            "the relay responded with " + status;
      };
    }

    void fail(Throwable cause) {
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
      if (result.completeExceptionally(new TransportException.Cancelled(dial.address()))) {
        Optional.ofNullable(hopStream).ifPresent(stream -> stream.reset(ErrorCode.NO_ERROR));
      }
    }

    @Override
    public String toString() {
      return "dial of " + dial.address();
    }
  }
}
