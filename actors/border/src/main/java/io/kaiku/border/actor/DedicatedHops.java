package io.kaiku.border.actor;

import io.kaiku.border.core.CircuitPath;
import io.kaiku.border.core.SocketOffer;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.netty.socket.DedicatedSocket;
import io.kaiku.netty.socket.DedicatedSockets;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.swarm.Sites;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Gives the hops of dedicated paths their TCP connections. The peer that has dialed the link dials
 * again, at the same address, so no firewall needs a further rule. Thread-safe.
 */
final class DedicatedHops {
  private final ProtocolContext context;
  private final int maxPaths;
  private final AtomicInteger paths = new AtomicInteger();

  DedicatedHops(ProtocolContext context, int maxPaths) {
    this.context = context;
    this.maxPaths = maxPaths;
  }

  /** Returns whether a substream requests a dedicated path. */
  static boolean isControl(Substream stream) {
    return stream.protocol().equals(CircuitPath.DEDICATED_PROTOCOL);
  }

  /** Returns the number of dedicated paths that begin, end or pass here. */
  int paths() {
    return paths.get();
  }

  boolean isFull() {
    return paths.get() >= maxPaths;
  }

  /** Counts a path until its control stream ends, and opens the first socket that it has here. */
  CompletionStage<DedicatedSocket> admit(FramedStream control) {
    boolean isAdmitted = paths.incrementAndGet() <= maxPaths;
    var unused = control.closed().thenRun(paths::decrementAndGet);
    return isAdmitted
        ? open(control, control.connection().loop())
        : refuse(control, "kaiku.border.max-dedicated-paths is reached");
  }

  /**
   * Like {@link #admit}, for a path that ends here. Its control stream then ends with the socket.
   */
  CompletionStage<DedicatedSocket> admitEnd(FramedStream control) {
    return admit(control)
        .thenApply(
            socket -> {
              var unused = socket.closed().thenRun(control::closeWrite);
              return socket;
            });
  }

  /** Opens the socket of one hop on an event loop. A failure resets the control stream. */
  CompletionStage<DedicatedSocket> open(FramedStream control, Executor loop) {
    Connection link = control.connection();
    DedicatedSockets sockets = Sites.dedicatedSockets(context.swarm()).orElse(null);
    if (sockets == null || !List.of("tcp", "quic").contains(link.facts().transport())) {
      return refuse(control, "a link on the path is neither a direct TCP nor a QUIC connection");
    }
    CompletionStage<DedicatedSocket> opened =
        link.direction() == Direction.INBOUND
            ? invite(sockets, control, loop)
            : control
                .read(SocketOffer::decode)
                .thenCompose(
                    offer -> sockets.dial(control, loop, addressOf(link, offer), offer.token()));
    return opened.whenComplete(
        (socket, failure) -> {
          if (failure != null) {
            control.reset(ErrorCode.NO_ERROR);
          }
        });
  }

  private CompletionStage<DedicatedSocket> invite(
      DedicatedSockets sockets, FramedStream control, Executor loop) {
    List<Integer> ports =
        context.self().listenAddresses().stream()
            .filter(at -> at.components().getLast().protocol() == Protocol.TCP)
            .map(DedicatedHops::portOf)
            .toList();
    if (ports.isEmpty()) {
      return refuse(control, "this peer has no TCP listener");
    }
    // A NAT may have changed the port, so it is named only if it differs from that of the link.
    boolean isSame = ports.contains(portOf(control.connection().facts().localAddress()));
    DedicatedSockets.Invitation invitation = sockets.expect(control, loop);
    control.write(new SocketOffer(invitation.token(), isSame ? 0 : ports.getFirst()).encode());
    return invitation.socket();
  }

  /** Returns the address of a TCP link, or a TCP port at the host of a QUIC link. */
  private static Multiaddr addressOf(Connection link, SocketOffer offer) {
    Multiaddr remote = link.remoteAddress();
    int port = offer.port() == 0 || remote.has(Protocol.TCP) ? portOf(remote) : offer.port();
    return Multiaddr.of(remote.ip().orElseThrow(), Protocol.TCP, port);
  }

  private static int portOf(Multiaddr address) {
    return address.port(Protocol.TCP).orElseGet(() -> address.port(Protocol.UDP).orElse(0));
  }

  private static CompletionStage<DedicatedSocket> refuse(FramedStream control, String cause) {
    control.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    return CompletableFuture.failedStage(new IOException(cause));
  }
}
