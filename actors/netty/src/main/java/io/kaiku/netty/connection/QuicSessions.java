package io.kaiku.netty.connection;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.wire.tls.PeerCertificate.VerifiedIdentity;
import java.net.InetAddress;
import java.security.SecureRandom;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * What one peer remembers of its QUIC sessions, beside the tickets that BoringSSL keeps.
 *
 * <p>BoringSSL reveals the certificate in a ticket only when the handshake has completed. The
 * listener therefore also gives the dialer a secret token, which names the dialer in its early
 * data. A token is valid once, so recorded packets that have been served are not served again.
 * Thread-safe.
 */
final class QuicSessions {

  /** The most sessions that are kept in each role. The oldest is dropped first. */
  static final int MAX_SESSIONS = 4_096;

  static final int TOKEN_BYTES = 16;

  private final SecureRandom random = new SecureRandom();
  private final SequencedMap<Bytes, Issued> issued = new LinkedHashMap<>();
  private final SequencedMap<PeerId, Kept> kept = new LinkedHashMap<>();

  private record Issued(VerifiedIdentity dialer, Optional<InetAddress> ip) {}

  /**
   * A session that a dialer can resume.
   *
   * @param name the key of its ticket in the TLS context
   */
  record Kept(String name, VerifiedIdentity listener, Optional<InetAddress> ip, Bytes token) {}

  /** Returns a name under which the TLS context has no ticket. */
  String newName() {
    return newToken().hex();
  }

  synchronized Bytes issue(VerifiedIdentity dialer, Multiaddr from) {
    Bytes token = newToken();
    put(issued, token, new Issued(dialer, from.ip()));
    return token;
  }

  /**
   * Uses a token up, and returns its dialer, or null. The source address of early data is not
   * validated, so it must be the one that the access rules have seen before.
   */
  synchronized @Nullable VerifiedIdentity redeem(Bytes token, Multiaddr from) {
    Issued entry = issued.remove(token);
    return entry != null && entry.ip.equals(from.ip()) ? entry.dialer : null;
  }

  synchronized void keep(Kept session) {
    put(kept, PeerId.of(session.listener.key()), session);
  }

  /**
   * Removes and returns the session with a listener, or null. An attempt at one of its other IP
   * addresses is less likely to succeed, and gets none.
   */
  synchronized @Nullable Kept take(PeerId listener, Multiaddr at) {
    Kept session = kept.get(listener);
    return session != null && session.ip.equals(at.ip()) ? kept.remove(listener) : null;
  }

  private Bytes newToken() {
    byte[] token = new byte[TOKEN_BYTES];
    random.nextBytes(token);
    return Bytes.wrap(token);
  }

  private static <K, V> void put(SequencedMap<K, V> sessions, K key, V session) {
    sessions.putLast(key, session);
    if (sessions.size() > MAX_SESSIONS) {
      sessions.pollFirstEntry();
    }
  }
}
