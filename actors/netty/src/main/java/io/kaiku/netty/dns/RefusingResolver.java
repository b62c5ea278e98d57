package io.kaiku.netty.dns;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.TransportException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The resolver of a peer with a proxy. It fails every lookup, so that no DNS query is sent. */
public enum RefusingResolver implements NameResolver {
  INSTANCE;

  @Override
  public CompletionStage<List<Multiaddr>> resolve(Multiaddr name, int maxAddresses) {
    return CompletableFuture.failedFuture(
        new TransportException.ResolutionFailed(name, "a peer with a proxy sends no DNS queries"));
  }

  @Override
  public void close() {}
}
