package io.kaiku.nat.relay.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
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
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Connections at {@code …/p2p/RELAY/p2p-circuit}: the relay is asked to call the peer, and what
 * then goes through it is upgraded like a socket (libp2p specs: relay/circuit-v2.md).
 */
final class CircuitTransport implements Transport {
  private static final Multiaddr CIRCUIT = Multiaddr.of("/p2p-circuit");

  private final ProtocolContext context;
  private final Circuits circuits;
  private final long deadlineMs;

  CircuitTransport(ProtocolContext context, Circuits circuits, long deadlineMs) {
    this.context = context;
    this.circuits = circuits;
    this.deadlineMs = deadlineMs;
  }

  @Override
  public String name() {
    return "relay";
  }

  @Override
  public boolean dials(Multiaddr address) {
    return address.has(Protocol.P2P_CIRCUIT);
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
    Calling calling = new Calling(dial);
    if (relay.peerId().isEmpty() || dial.expected().isEmpty() || relay.has(Protocol.P2P_CIRCUIT)) {
      calling.fail("it must be …/p2p/RELAY/p2p-circuit/p2p/PEER, with one relay");
    } else {
      calling.begin(relay, relay.peerId().get(), dial.expected().get());
    }
    return calling;
  }

  /** Circuits end with the connections that carry them. */
  @Override
  public CompletionStage<Void> close() {
    return CompletableFuture.completedFuture(null);
  }

  /** A relay has somebody who wants to talk to us. */
  void called(Substream substream) {
    FramedStream opening = new FramedStream(substream, RelayMessage.MAX_BYTES);
    Registration deadline = endLater(opening);
    var unused =
        opening
            .read()
            .whenComplete(
                (bytes, cause) -> {
                  deadline.close();
                  if (cause == null) {
                    answer(opening, bytes);
                  } else {
                    opening.reset(ErrorCode.PROTOCOL_VIOLATION);
                  }
                });
  }

  private void answer(FramedStream opening, Bytes bytes) {
    Connection relay = opening.connection();
    try {
      if (!relay.relayed()
          && RelayMessage.ofStop(bytes) instanceof RelayMessage.Call(PeerId from, var limit)) {
        opening.write(new RelayMessage.Joined(CircuitLimit.NONE, 0).stop());
        Multiaddr remote =
            relay.remoteAddress().withPeerId(relay.remotePeer()).encapsulate(CIRCUIT);
        context.tools().counters().count("relay.called");
        circuits.accept(opening, remote, limit.isLimited(), context.swarm().intake());
        return;
      }
    } catch (MalformedException malformed) {
      context.tools().log().note("relay.malformed", relay.remotePeer(), malformed::getMessage);
    }
    opening.reset(ErrorCode.PROTOCOL_VIOLATION);
  }

  private Registration endLater(FramedStream opening) {
    return opening.deadline(context.tools().alarms(), deadlineMs);
  }

  private final class Calling implements PendingDial {
    private final Dial dial;
    private final CompletableFuture<Connection> result = new CompletableFuture<>();
    private volatile @Nullable FramedStream opening;

    Calling(Dial dial) {
      this.dial = dial;
    }

    void begin(Multiaddr at, PeerId relay, PeerId target) {
      boolean isKnown = at.withoutPeerId().isEmpty();
      CompletionStage<Connection> way =
          isKnown ? context.swarm().dial(relay) : context.swarm().dial(at);
      var unused =
          way.thenCompose(there -> context.swarm().openConnected(relay, List.of(RelayMessage.HOP)))
              .thenCompose(substream -> ask(substream, target))
              .thenCompose(this::upgrade)
              .whenComplete(
                  (connection, cause) -> {
                    if (cause != null) {
                      fail(SwarmException.causeOf(cause));
                    } else if (!result.complete(connection)) {
                      connection.close(ErrorCode.NO_ERROR, "the dial had ended before");
                    }
                  });
    }

    private CompletionStage<Bytes> ask(Substream substream, PeerId target) {
      FramedStream asking = new FramedStream(substream, RelayMessage.MAX_BYTES);
      opening = asking;
      Registration deadline = endLater(asking);
      if (result.isDone()) {
        asking.reset(ErrorCode.NO_ERROR);
      }
      asking.write(new RelayMessage.Connect(target).hop(0));
      return asking.read().whenComplete((bytes, cause) -> deadline.close());
    }

    private CompletionStage<Connection> upgrade(Bytes bytes) {
      FramedStream asked = Objects.requireNonNull(opening);
      try {
        RelayMessage answer = RelayMessage.ofHop(bytes, 0);
        if (answer instanceof RelayMessage.Joined(CircuitLimit limit, long way)) {
          return circuits.dial(asked, dial, limit.isLimited()).connection();
        }
        asked.reset(ErrorCode.NO_ERROR);
        return CompletableFuture.failedFuture(new IOException(reason(answer)));
      } catch (MalformedException malformed) {
        asked.reset(ErrorCode.PROTOCOL_VIOLATION);
        return CompletableFuture.failedFuture(malformed);
      }
    }

    private static String reason(RelayMessage answer) {
      if (!(answer instanceof RelayMessage.Refused(RelayMessage.Status status))) {
        return "the relay answered " + answer;
      }
      return switch (status) {
        case NO_RESERVATION ->
            "the relay has no reservation for that peer, which must name it in kaiku.relay.via";
        case CONNECTION_FAILED -> "the relay did not reach that peer";
        case RESOURCE_LIMIT_EXCEEDED -> "the relay has too many circuits of one of the peers";
        case PERMISSION_DENIED -> "the relay does not allow it";
        case RESERVATION_REFUSED, MALFORMED_MESSAGE, UNEXPECTED_MESSAGE ->
            "the relay answered " + status;
      };
    }

    void fail(String why) {
      fail(new IOException(why));
    }

    private void fail(Throwable cause) {
      result.completeExceptionally(
          cause instanceof TransportException same
              ? same
              : new TransportException.Refused(dial.address(), cause));
    }

    @Override
    public CompletionStage<Connection> connection() {
      return result;
    }

    @Override
    public void cancel() {
      if (result.completeExceptionally(new TransportException.Cancelled(dial.address()))) {
        Optional.ofNullable(opening).ifPresent(one -> one.reset(ErrorCode.NO_ERROR));
      }
    }

    @Override
    public String toString() {
      return "dial of " + dial.address();
    }
  }
}
