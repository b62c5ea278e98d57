package io.kaiku.nat.dcutr.actor;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.nat.dcutr.core.HolePunchMessage;
import io.kaiku.nat.dcutr.core.HolePunchMessage.Connect;
import io.kaiku.nat.dcutr.core.HolePunchMessage.Sync;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.carrier.MultiStepProtocolHandler;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.protocol.SwarmException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Sends and receives the DCUtR handshake (CONNECT, CONNECT, SYNC) on one stream of a relayed
 * connection.
 */
final class DcutrStreamHandler extends MultiStepProtocolHandler<HolePunchMessage> {
  private static final Requests.Bounds BOUNDS =
      new Requests.Bounds(10_000, new PeerQuota.Bounds(2, 256));

  private final Runnable beforeRequest;

  /** The outbound streams on which SYNC may still be sent. */
  private final Map<PeerId, FramedStream> outbound = new ConcurrentHashMap<>();

  /**
   * Creates the stream handler for one run of the actor, between two restarts.
   *
   * @param beforeRequest runs in the actor before each inbound CONNECT, so that the state machine
   *     learns of a connection before it receives a message on that connection
   */
  DcutrStreamHandler(Host<HolePunchMessage> host, Runnable beforeRequest) {
    super(host, BOUNDS, HolePunchMessage.MAX_BYTES, List.of(HolePunchMessage.ID));
    this.beforeRequest = beforeRequest;
  }

  @Override
  protected HolePunchMessage decodeRequest(FramedStream stream, Bytes bytes)
      throws MalformedException {
    if (!stream.connection().relayed()) {
      throw new MalformedException("DCUtR is allowed only on a relayed connection");
    }
    Connect connect = decode(Connect.class, bytes);
    host.step(beforeRequest);
    return connect;
  }

  @Override
  protected void respond(long requestId, FramedStream stream, HolePunchMessage connect) {
    startDeadline(stream);
    stream.write(connect.encode());
    PeerId peer = stream.connection().remotePeer();
    stream
        .read(bytes -> decode(Sync.class, bytes))
        .thenAccept(sync -> host.received(peer, sync, () -> close(stream)));
  }

  @Override
  public CompletionStage<HolePunchMessage> ask(PeerId to, HolePunchMessage connect) {
    return context.swarm().peer(to).stream()
        .flatMap(state -> state.connections().stream())
        .filter(connection -> connection.relayed() && connection.direction() == Direction.INBOUND)
        .findFirst()
        .map(connection -> connection.openKnown(HolePunchMessage.ID))
        .orElseGet(() -> CompletableFuture.failedFuture(new SwarmException.NotConnected(to)))
        .thenCompose(
            substream -> {
              FramedStream stream = framed(substream);
              outbound.put(to, stream);
              stream.closed().thenRun(() -> outbound.remove(to, stream));
              stream.write(connect.encode());
              return stream.read(bytes -> decode(Connect.class, bytes));
            });
  }

  @Override
  public void send(PeerId to, HolePunchMessage sync) {
    FramedStream stream = outbound.remove(to);
    if (stream != null) {
      stream.write(sync.encode());
      close(stream);
    }
  }

  /** Closes the write side, and reads on in order to receive the remote peer's close. */
  private static void close(FramedStream stream) {
    stream.closeWrite();
    var unused = stream.read();
  }

  private static <M extends HolePunchMessage> M decode(Class<M> expected, Bytes bytes)
      throws MalformedException {
    HolePunchMessage message = HolePunchMessage.decode(bytes);
    if (!expected.isInstance(message)) {
      throw new MalformedException("expected the DCUtR message " + expected.getSimpleName());
    }
    return expected.cast(message);
  }
}
