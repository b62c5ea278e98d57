package io.kaiku.nat.autonat.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.SubstreamHandler;
import io.kaiku.kernel.net.Transport;
import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatServer;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.protocol.ProtocolContext;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;

/**
 * Performs the dial-backs of an AutoNAT server. It has its own transports, so that it dials from
 * ports for which the client's NAT has no mapping.
 */
final class DialBackDialer {
  private final ProtocolContext context;
  private final long timeoutMs;
  private final Predicate<InetAddress> hasRoute;
  private final List<Transport> transports;

  DialBackDialer(ProtocolContext context, long timeoutMs, Predicate<InetAddress> hasRoute) {
    this.context = context;
    this.timeoutMs = timeoutMs;
    this.hasRoute = hasRoute;
    this.transports = context.swarm().newTransports();
  }

  /** Dials an address, delivers the nonce and closes the connection. Never fails. */
  CompletionStage<Outcome> dial(AutonatServer.StartDial request) {
    Multiaddr address = request.address();
    Optional<Transport> transport =
        transports.stream().filter(candidate -> candidate.dials(address)).findFirst();
    if (transport.isEmpty() || !context.swarm().mayDial(address, request.peer())) {
      return CompletableFuture.completedFuture(Outcome.DIAL_REFUSED);
    }
    return transport
        .get()
        .dial(Dial.to(address).expecting(request.peer()))
        .connection()
        .thenCompose(connection -> onConnected(connection, request.nonce()))
        .exceptionally(failure -> outcomeOfFailedDial(address));
  }

  /**
   * Refuses if this host has no route to the address, for example because it lacks IPv6. The dial
   * error does not reveal this: its text is localized, and Netty reports a missing local route and
   * a rejection by the remote firewall as the same exception.
   */
  private Outcome outcomeOfFailedDial(Multiaddr address) {
    return address.ip().filter(hasRoute).isPresent() ? Outcome.DIAL_ERROR : Outcome.DIAL_REFUSED;
  }

  private CompletionStage<Outcome> onConnected(Connection connection, OptionalLong nonce) {
    connection.accept(SubstreamHandler.REJECT_ALL);
    CompletionStage<?> delivered =
        nonce.isEmpty()
            ? CompletableFuture.completedFuture(null)
            : sendNonce(connection, nonce.getAsLong());
    return delivered.handle(
        (acknowledgement, failure) -> {
          connection.close(ErrorCode.NO_ERROR, "the AutoNAT dial-back has ended");
          return failure == null ? Outcome.OK : Outcome.DIAL_BACK_ERROR;
        });
  }

  private CompletionStage<Bytes> sendNonce(Connection connection, long nonce) {
    return connection
        .open(List.of(AutonatMessage.DIAL_BACK))
        .thenCompose(
            substream -> {
              FramedStream stream = new FramedStream(substream, AutonatMessage.MAX_BYTES);
              var unused = stream.deadline(context.tools().alarms(), timeoutMs);
              stream.write(AutonatMessage.encodeDialBack(nonce));
              stream.closeWrite();
              return stream.read();
            });
  }

  void close() {
    transports.forEach(Transport::close);
  }
}
