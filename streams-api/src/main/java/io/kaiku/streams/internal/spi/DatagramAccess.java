package io.kaiku.streams.internal.spi;

import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.streams.Peer;
import io.kaiku.streams.datagram.DatagramPaths;
import io.kaiku.streams.datagram.DatagramProtocols;
import io.kaiku.streams.datagram.PeerDatagrams;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Starts flows of datagrams on control substreams that the caller has opened or accepted. */
public final class DatagramAccess {
  /** The protocol of a control substream. */
  public static final String CONTROL = DatagramProtocols.CONTROL;

  private DatagramAccess() {}

  /** Calls {@link DatagramPaths#bestOf}. */
  public static Optional<Connection> bestOf(List<Connection> connections) {
    return DatagramPaths.bestOf(connections);
  }

  /** Calls {@link DatagramProtocols#open}. */
  public static PeerDatagrams open(Peer peer, Substream control, String protocol) {
    return peer.runtime().datagrams().open(control, protocol);
  }

  /** Calls {@link DatagramProtocols#accept}. */
  public static void accept(
      Peer peer, Substream control, Function<String, @Nullable Consumer<PeerDatagrams>> handlerOf) {
    peer.runtime().datagrams().accept(control, handlerOf);
  }
}
