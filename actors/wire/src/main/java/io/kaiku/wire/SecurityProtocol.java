package io.kaiku.wire;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.net.Role;
import io.netty.buffer.ByteBuf;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A protocol that authenticates and encrypts a connection, such as Noise or TLS (libp2p specs:
 * connections, "Upgrading").
 */
public interface SecurityProtocol {
  /** Returns the protocol ID that is used in multistream-select. */
  String id();

  /** Returns whether the protocol is supported on this platform. The check may be slow. */
  default boolean isAvailable() {
    return true;
  }

  /**
   * Creates a handshake.
   *
   * @param expected the required remote peer, or empty to accept any
   * @param muxers the muxer IDs to offer for early muxer negotiation, in order of preference
   */
  Handshake newHandshake(Role role, Optional<PeerId> expected, List<String> muxers);

  /** The state machine of one security handshake. It performs no I/O and is not thread-safe. */
  interface Handshake {
    /**
     * Appends this side's initial bytes, if any, to {@code out}. Must be called once, before {@link
     * #receive}.
     */
    void start(List<Bytes> out);

    /**
     * Consumes received bytes, which may be split at any point, and appends the reply to {@code
     * out}.
     *
     * <p>All of {@code in} is consumed until the handshake completes. Bytes that follow its last
     * message remain in {@code in}, and are ciphertext for {@link HandshakeResult#channel}.
     *
     * @return the result, or null if the handshake is not complete yet
     * @throws WireException if the handshake has failed; only the bytes already in {@code out} may
     *     still be sent
     */
    @Nullable HandshakeResult receive(ByteBuf in, List<Bytes> out) throws WireException;

    /**
     * Releases the off-heap resources of an incomplete handshake. No other method may be called
     * afterwards.
     */
    default void abort() {}
  }

  /**
   * The result of a successful handshake.
   *
   * @param remotePeer the verified ID of the remote peer
   * @param remoteKey the public key from which that ID is derived
   * @param muxer the muxer selected by early muxer negotiation, if any
   * @param network the network name that the remote peer declared, or empty if it declared none
   */
  record HandshakeResult(
      PeerId remotePeer,
      PublicKey remoteKey,
      SecureChannel channel,
      Optional<String> muxer,
      String network) {}
}
