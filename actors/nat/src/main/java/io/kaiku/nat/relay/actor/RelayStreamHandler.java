package io.kaiku.nat.relay.actor;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.nat.relay.core.CircuitLimit;
import io.kaiku.nat.relay.core.RelayMessage;
import io.kaiku.nat.relay.core.RelayMessage.Refused;
import io.kaiku.nat.relay.core.RelayMessage.Status;
import io.kaiku.nat.relay.core.Voucher;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.carrier.MultiStepProtocolHandler;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.swarm.LocalPeer;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The streams of the relay service: accepts hop streams, opens stop streams, and splices the two.
 * The bytes of a circuit do not pass through the actor.
 */
final class RelayStreamHandler extends MultiStepProtocolHandler<RelayMessage> {
  /**
   * The maximum number of the relay's addresses in a reservation, which must fit into one message.
   */
  private static final int MAX_ADDRESSES = 16;

  RelayStreamHandler(Host<RelayMessage> host, Requests.Bounds bounds) {
    super(host, bounds, RelayMessage.MAX_BYTES, List.of(RelayMessage.HOP));
  }

  /** Decodes an invalid request as the error response, which the relay then sends back. */
  @Override
  protected RelayMessage decodeRequest(FramedStream stream, Bytes message) {
    Connection connection = stream.connection();
    if (connection.relayed()) {
      return new Refused(Status.PERMISSION_DENIED); // the spec forbids relaying over a relay
    }
    try {
      return RelayMessage.decodeHop(message, nowSeconds());
    } catch (MalformedException malformed) {
      host.violated(connection.remotePeer(), malformed);
      return new Refused(Status.MALFORMED_MESSAGE);
    }
  }

  @Override
  protected void respond(long requestId, FramedStream stream, RelayMessage response) {
    RelayMessage complete =
        response instanceof RelayMessage.Reserved reserved
            ? withAddressesAndVoucher(reserved, stream.connection().remotePeer())
            : response;
    stream.write(complete.encodeHop(nowSeconds()));
    stream.closeWrite();
  }

  private RelayMessage withAddressesAndVoucher(RelayMessage.Reserved reserved, PeerId peer) {
    LocalPeer self = context.self();
    List<Multiaddr> addresses =
        self.advertisedAddresses().stream()
            .filter(address -> address.scope() != AddressScope.RELAYED)
            .limit(MAX_ADDRESSES)
            .map(address -> address.withPeerId(self.id()))
            .toList();
    long ttl = reserved.ttlSeconds();
    Bytes voucher = Voucher.sign(self.identity(), peer, nowSeconds() + ttl);
    return new RelayMessage.Reserved(ttl, addresses, voucher, reserved.limit());
  }

  @Override
  public CompletionStage<RelayMessage> ask(PeerId to, RelayMessage request) {
    if (request instanceof RelayMessage.Splice splice) {
      return splice(splice);
    }
    return open(to, List.of(RelayMessage.STOP))
        .thenCompose(
            stream -> {
              stream.write(request.encodeStop());
              return stream
                  .read(RelayMessage::decodeStop)
                  .thenApply(response -> onStopResponse(stream, response));
            });
  }

  /** Holds the stream of an accepted circuit until the relay requests the splice. */
  private RelayMessage onStopResponse(FramedStream stream, RelayMessage response) {
    stream.clearDeadline();
    if (response instanceof RelayMessage.Connected) {
      return new RelayMessage.Connected(CircuitLimit.NONE, hold(stream));
    }
    stream.reset(ErrorCode.NO_ERROR);
    return response;
  }

  /** Completes when the circuit has ended, and fails if one of its streams has ended already. */
  private CompletionStage<RelayMessage> splice(RelayMessage.Splice request) {
    Optional<FramedStream> stop = take(request.streamId());
    Optional<FramedStream> hop = stop.flatMap(present -> take(request.requestId()));
    if (stop.isEmpty() || hop.isEmpty()) {
      stop.ifPresent(stream -> stream.reset(ErrorCode.NO_ERROR));
      return CompletableFuture.failedFuture(
          new IOException("a stream ended before the circuit was established"));
    }
    hop.get().write(new RelayMessage.Connected(request.limit(), 0).encodeHop(nowSeconds()));
    return CircuitSplice.start(hop.get(), stop.get(), request.limit(), context.tools())
        .thenApply(closed -> new RelayMessage.CircuitClosed());
  }

  private long nowSeconds() {
    return context.tools().clock().nowMs() / 1_000;
  }
}
