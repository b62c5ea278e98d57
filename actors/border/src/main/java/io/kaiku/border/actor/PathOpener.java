package io.kaiku.border.actor;

import io.kaiku.border.core.CircuitPath;
import io.kaiku.border.core.CircuitStatus;
import io.kaiku.border.core.PathSearch;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.SwarmException;
import java.io.IOException;
import java.io.Serial;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Opens a stream along the first of several paths that works. Thread-safe. */
final class PathOpener {
  /** The timeout of the response. A dead link is noticed sooner, which resets its streams. */
  private static final long TIMEOUT_MS = 5_000;

  /** The timeout for a dedicated path, each hop of which takes three round trips. */
  private static final long DEDICATED_TIMEOUT_MS = 10_000;

  /** A hop has refused a circuit, or no path is known. */
  static final class RefusedException extends IOException {
    @Serial private static final long serialVersionUID = 1L;

    private final CircuitStatus status;

    RefusedException(CircuitStatus status, String message) {
      super(message);
      this.status = status;
    }

    /** Returns whether a failure shows that the destination has left its site's border nodes. */
    static boolean isGone(@Nullable Throwable failure) {
      return failure != null
          && SwarmException.causeOf(failure) instanceof RefusedException refused
          && refused.status == CircuitStatus.NOT_CONNECTED;
    }
  }

  private final ProtocolContext context;
  private final DedicatedHops hops;

  PathOpener(ProtocolContext context, DedicatedHops hops) {
    this.context = context;
    this.hops = hops;
  }

  /**
   * Tries one path after another.
   *
   * @param paths returns the current paths, the best first
   * @return fails with {@link CircuitStatus#NOT_CONNECTED} only if all paths have led to that
   */
  CompletionStage<PathStream> open(Supplier<List<CircuitPath>> paths) {
    return openNext(paths, new PathSearch(), null);
  }

  private CompletionStage<PathStream> openNext(
      Supplier<List<CircuitPath>> paths, PathSearch search, @Nullable Throwable cause) {
    CircuitPath path = search.next(paths.get());
    if (path == null) {
      return CompletableFuture.failedFuture(
          cause != null
              ? cause
              : new RefusedException(
                  CircuitStatus.NO_LINK,
                  "no border node of this site has a path to that peer's site; check the links of"
                      + " the border nodes with `kaiku doctor`"));
    }
    return openAlong(path)
        .exceptionallyCompose(
            failure -> {
              if (RefusedException.isGone(failure)) {
                search.onNotConnected(path);
              }
              return openNext(
                  paths, search, cause == null || RefusedException.isGone(cause) ? failure : cause);
            });
  }

  private CompletionStage<PathStream> openAlong(CircuitPath path) {
    return request(path.hops().get(1).peer(), path, CircuitPath.PROTOCOL)
        .thenCompose(
            stream -> {
              var unused = stream.deadline(context.tools().alarms(), TIMEOUT_MS);
              return awaitResponse(stream, new PathStream(stream, path));
            });
  }

  /** Opens a dedicated path along the same hops as a shared one that works. */
  CompletionStage<PathStream> openDedicated(CircuitPath path) {
    return request(path.hops().get(1).peer(), path, CircuitPath.DEDICATED_PROTOCOL)
        .thenCompose(
            control -> {
              var unused = control.deadline(context.tools().alarms(), DEDICATED_TIMEOUT_MS);
              return hops.admitEnd(control)
                  .thenCompose(socket -> awaitResponse(control, new PathStream(socket, path)));
            });
  }

  private static CompletionStage<PathStream> awaitResponse(FramedStream stream, PathStream result) {
    return stream
        .read(CircuitStatus::decode)
        .thenCompose(
            status -> {
              stream.clearDeadline();
              return status == CircuitStatus.OK
                  ? CompletableFuture.completedStage(result)
                  : CompletableFuture.<PathStream>failedStage(
                      new RefusedException(status, status.description()));
            })
        .whenComplete(
            (opened, failure) -> {
              if (failure != null) {
                stream.reset(ErrorCode.NO_ERROR);
              }
            });
  }

  /** Sends a request to the next hop of its path, which must be connected directly. */
  CompletionStage<FramedStream> request(PeerId next, CircuitPath path, String protocol) {
    if (!isConnected(next)) {
      return CompletableFuture.failedFuture(
          new RefusedException(CircuitStatus.NO_LINK, CircuitStatus.NO_LINK.description()));
    }
    return context
        .swarm()
        .openConnected(next, List.of(protocol))
        .thenApply(
            substream -> {
              var stream = new FramedStream(substream, CircuitPath.MAX_BYTES);
              stream.write(path.encode());
              return stream;
            });
  }

  /** Returns whether a peer has a direct connection. */
  boolean isConnected(PeerId peer) {
    List<Connection> connections = context.swarm().connections(peer);
    return !connections.isEmpty() && !connections.getFirst().relayed();
  }
}
