package io.kaiku.nat.relay.actor;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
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
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.node.traffic.ServiceClass;
import io.kaiku.shaping.AdmissionResult;
import io.kaiku.shaping.InboundRequest;
import io.kaiku.shaping.Lease;
import io.kaiku.shaping.MeteredSubstream;
import io.kaiku.shaping.TrafficControl;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The streams of the relay service: accepts hop streams, opens stop streams, and splices the two.
 * The bytes of a circuit do not pass through the actor.
 */
final class RelayStreamHandler extends MultiStepProtocolHandler<RelayMessage> {
  /**
   * The maximum number of the relay's addresses in a reservation, which must fit into one message.
   */
  private static final int MAX_ADDRESSES = 16;

  private final TrafficControl traffic;

  /** The leases of the stop streams that wait for their splice. */
  private final Map<FramedStream, Lease> leases = new ConcurrentHashMap<>();

  RelayStreamHandler(Host<RelayMessage> host, Requests.Bounds bounds, TrafficControl traffic) {
    super(host, bounds, RelayMessage.MAX_BYTES, List.of(RelayMessage.HOP));
    this.traffic = traffic;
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
    if (!traffic.appliesTo(ServiceClass.RELAYED)) {
      return connect(to, request, null);
    }
    PeerId source = ((RelayMessage.StopConnect) request).source();
    Optional<Connection> connection =
        context
            .swarm()
            .peer(source)
            .flatMap(
                state -> state.connections().stream().filter(open -> !open.relayed()).findFirst());
    if (connection.isEmpty()) {
      return CompletableFuture.failedFuture(new SwarmException.NotConnected(source));
    }
    var circuit =
        new InboundRequest(
            ServiceClass.RELAYED,
            source,
            connection.get().remoteAddress(),
            RelayMessage.HOP,
            Optional.of(to));
    return traffic
        .admit(circuit, context.tools())
        .thenCompose(
            result ->
                switch (result) {
                  case AdmissionResult.Admitted(Lease lease) -> connect(to, request, lease);
                  case AdmissionResult.Refused refused ->
                      CompletableFuture.completedFuture(
                          new RelayMessage.NotAdmitted(
                              refused.denied()
                                  ? Status.PERMISSION_DENIED
                                  : Status.RESOURCE_LIMIT_EXCEEDED));
                });
  }

  /**
   * Opens the stop stream. The lease, which is null without hooks and rates, is closed if that
   * fails, or if the stream ends before it is spliced.
   */
  private CompletionStage<RelayMessage> connect(
      PeerId to, RelayMessage request, @Nullable Lease lease) {
    return reach(((RelayMessage.StopConnect) request).source(), to)
        .thenCompose(reached -> open(to, List.of(RelayMessage.STOP)))
        .whenComplete(
            (stream, failure) -> {
              if (lease != null && failure != null) {
                lease.close();
              } else if (lease != null) {
                leases.put(stream, lease);
                var unused =
                    stream
                        .closed()
                        .thenRun(
                            () -> {
                              if (leases.remove(stream, lease)) {
                                lease.close();
                              }
                            });
              }
            })
        .thenCompose(
            stream -> {
              stream.write(request.encodeStop());
              return stream
                  .read(RelayMessage::decodeStop)
                  .thenApply(response -> onStopResponse(stream, response));
            });
  }

  /** Dials the destination of a device, which has no other way to it. */
  private CompletionStage<?> reach(PeerId source, PeerId destination) {
    boolean isDevice =
        context.swarm().connections(source).stream()
            .anyMatch(one -> !one.relayed() && one.remoteAddress().has(Protocol.LINK));
    return isDevice
        ? context.swarm().dial(destination)
        : CompletableFuture.completedStage(destination);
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
    Lease lease = hop.flatMap(present -> stop).map(leases::remove).orElse(null);
    if (hop.isEmpty() || (lease == null && traffic.appliesTo(ServiceClass.RELAYED))) {
      hop.ifPresent(stream -> stream.reset(ErrorCode.NO_ERROR));
      stop.ifPresent(stream -> stream.reset(ErrorCode.NO_ERROR));
      return CompletableFuture.failedFuture(
          new IOException("a stream ended before the circuit was established"));
    }
    hop.get().write(new RelayMessage.Connected(request.limit(), 0).encodeHop(nowSeconds()));
    if (lease == null) {
      return CircuitSplice.start(hop.get(), stop.get(), request.limit(), context.tools())
          .thenApply(closed -> new RelayMessage.CircuitClosed());
    }
    return CircuitSplice.start(
            new MeteredSubstream(hop.get(), lease),
            new MeteredSubstream(stop.get(), lease),
            request.limit(),
            context.tools())
        .thenRun(lease::close)
        .thenApply(closed -> new RelayMessage.CircuitClosed());
  }

  private long nowSeconds() {
    return context.tools().clock().nowMs() / 1_000;
  }
}
