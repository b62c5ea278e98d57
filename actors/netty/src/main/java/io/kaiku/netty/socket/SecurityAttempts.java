package io.kaiku.netty.socket;

import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.SharedConnectionState;
import io.kaiku.netty.tls.TlsProtocol;
import io.kaiku.wire.SecurityProtocol;
import io.kaiku.wire.upgrade.ConnectionUpgrade;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The security protocols that one dial tries, each on a connection of its own. The handshake is
 * sent together with the proposal, which saves a round trip, but leaves no way to propose another
 * protocol on the same connection.
 */
final class SecurityAttempts {
  private final ConnectionUpgrade.Offer all;
  private final List<SecurityProtocol> remaining;
  private boolean optional;
  private @Nullable TransportException failedHandshake;

  /**
   * Orders the protocols of a peer.
   *
   * @param mayPreferTls whether the dial is of a kind for which TLS may go first
   */
  SecurityAttempts(SharedConnectionState context, boolean mayPreferTls) {
    all = context.offer();
    remaining = new ArrayList<>(all.securities());
    SecurityProtocol last = remaining.getLast();
    optional =
        mayPreferTls
            && context.config().preferTls()
            && remaining.size() > 1
            && last.id().equals(TlsProtocol.ID)
            && last.isAvailable();
    if (optional) {
      remaining.addFirst(remaining.removeLast());
    }
  }

  /**
   * Returns whether the current attempt is TLS only because it is faster, ahead of the configured
   * order.
   */
  boolean isOptional() {
    return optional;
  }

  /** Returns an offer of all protocols in this order, which takes a round trip to negotiate. */
  ConnectionUpgrade.Offer offerOfAll() {
    return new ConnectionUpgrade.Offer(
        remaining.stream().filter(SecurityProtocol::isAvailable).toList(), all.muxers());
  }

  /** Returns the offer of the current attempt. */
  ConnectionUpgrade.Offer offer() {
    return all.only(remaining.getFirst());
  }

  /**
   * Moves on to the next protocol, and returns whether it is worth another connection. A peer
   * without TLS may close the connection before its rejection is read, because it cannot parse the
   * ClientHello. One with TLS may have a certificate that our clock rejects.
   *
   * @param responded whether the remote peer sent anything in the failed attempt
   */
  boolean advance(TransportException failure, boolean responded) {
    boolean rejected =
        failure instanceof TransportException.NoCommonSecurity
            || (optional && responded && failure instanceof TransportException.HandshakeFailed);
    if (!rejected || remaining.size() == 1) {
      return false;
    }
    if (failure instanceof TransportException.HandshakeFailed) {
      failedHandshake = failure;
    }
    optional = false;
    remaining.removeFirst();
    return remaining.getFirst().isAvailable();
  }

  /**
   * Returns why the dial failed. A peer that has only TLS rejects Noise, which is not the cause.
   */
  TransportException cause(TransportException last) {
    return failedHandshake != null && last instanceof TransportException.NoCommonSecurity
        ? failedHandshake
        : last;
  }
}
