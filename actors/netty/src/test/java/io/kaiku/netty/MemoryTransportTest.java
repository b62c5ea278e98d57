package io.kaiku.netty;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.testing.TransportFixture;
import java.util.function.Function;

class MemoryTransportTest extends TransportFixture implements TransportContract, SubstreamContract {

  @Override
  public Function<Identity, Transport> transports() {
    return identity -> netty.memory(identity, "");
  }

  @Override
  public Transport transport(Identity identity, String network) {
    return netty.memory(identity, network);
  }

  @Override
  public Multiaddr anyAddress() {
    return Multiaddr.of("/memory/0");
  }
}
