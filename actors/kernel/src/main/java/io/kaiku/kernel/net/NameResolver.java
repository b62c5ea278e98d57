package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Multiaddr;
import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * Resolves the {@code /dns}, {@code /dns4}, {@code /dns6} and {@code /dnsaddr} components of
 * addresses. An address that consists only of a {@code /dns} name starting with an underscore is
 * resolved as an SRV record, which supplies hosts and ports (RFC 2782).
 */
public interface NameResolver {

  /**
   * Performs one resolution step: replaces the name with its addresses and keeps the rest of the
   * multiaddr. The lookup is limited in time and in response size.
   *
   * <p>A {@code /dnsaddr} may resolve to further names. If it ends in {@code /p2p}, only results
   * with the same peer ID are returned (libp2p specs: addressing, "dnsaddr").
   *
   * @param maxAddresses the maximum number of addresses to return
   * @return a stage that completes with at least one address, or fails with {@link
   *     TransportException.ResolutionFailed}
   */
  CompletionStage<List<Multiaddr>> resolve(Multiaddr name, int maxAddresses);

  /** Closes the resolver and fails all pending lookups. Idempotent. */
  void close();
}
