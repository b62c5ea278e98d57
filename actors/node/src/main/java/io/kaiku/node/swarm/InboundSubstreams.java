package io.kaiku.node.swarm;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamHandler;
import io.kaiku.node.protocol.Tools;
import io.kaiku.swarm.limits.RefusedException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Passes the inbound substreams of admitted connections to their protocols. Thread-safe. */
final class InboundSubstreams {
  private final LocalPeer self;
  private final @Nullable Authenticator authenticator;
  private final ConnectionManager connections;
  private final Tools tools;

  /** See {@link Tolls#guard}. */
  final Set<String> guarded = ConcurrentHashMap.newKeySet();

  /** Counts a substream towards the limits, or resets it. */
  interface Charge {
    void apply(Substream substream) throws RefusedException;
  }

  InboundSubstreams(
      LocalPeer self,
      @Nullable Authenticator authenticator,
      ConnectionManager connections,
      Tools tools) {
    this.self = self;
    this.authenticator = authenticator;
    this.connections = connections;
    this.tools = tools;
  }

  boolean supports(String protocol) {
    boolean supported =
        self.inbound().supports(protocol)
            || (authenticator != null && authenticator.serves(protocol));
    if (!supported) {
      tools.counters().count("substream.unknown_protocol");
    }
    return supported;
  }

  /** Returns the handler of one connection, which holds its substreams until it is registered. */
  SubstreamHandler handler(
      Connection connection, Charge charge, CompletableFuture<Void> registered) {
    return new SubstreamHandler() {
      @Override
      public boolean supports(String protocol) {
        return InboundSubstreams.this.supports(protocol);
      }

      @Override
      public void opened(Substream substream) {
        try {
          charge.apply(substream);
        } catch (RefusedException alreadyReset) {
          return;
        }
        if (authenticator != null && authenticator.serves(substream.protocol())) {
          var unused = authenticator.respond(substream, () -> {});
        } else if (registered.isDone() || connection.isEarly()) {
          dispatch(substream);
        } else {
          var unused = registered.thenRun(() -> dispatch(substream));
        }
      }
    };
  }

  private void dispatch(Substream substream) {
    connections.addNegotiatedProtocol(substream.connection().remotePeer(), substream.protocol());
    if (guarded.contains(substream.protocol())) {
      tools.counters().count("substream.refused.unpaid");
      substream.reset(ErrorCode.GATED);
    } else {
      self.inbound().dispatch(substream);
    }
  }
}
