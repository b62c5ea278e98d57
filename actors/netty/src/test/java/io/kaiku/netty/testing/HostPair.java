package io.kaiku.netty.testing;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import java.util.List;
import java.util.function.Function;

/** Two connected hosts. */
public record HostPair(TransportHost dialer, TransportHost listener, Connection connection)
    implements AutoCloseable {

  /** Creates two hosts and connects them. */
  public static HostPair of(Function<Identity, Transport> transports, Multiaddr anyAddress) {
    TransportHost listener = new TransportHost(1, transports);
    TransportHost dialer = new TransportHost(2, transports);
    Listener at = listener.listen(anyAddress);
    return new HostPair(dialer, listener, dialer.dial(at, listener.peerId()));
  }

  /** Opens a substream from the dialer. */
  public Substream open(String protocol) {
    return Wait.value(connection.open(List.of(protocol)));
  }

  @Override
  public void close() {
    dialer.close();
    listener.close();
  }
}
