package io.kaiku.wire;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.net.Role;
import io.netty.buffer.ByteBuf;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** A way to secure a connection, such as Noise or TLS (libp2p specs: connections, "Upgrading"). */
public interface SecurityProtocol {
  /** The protocol id that is negotiated. */
  String id();

  /** Whether it works on this machine, which may take a while to find out. */
  default boolean isAvailable() {
    return true;
  }

  /**
   * Begins a handshake.
   *
   * @param expected the only peer that will do; empty if any will
   * @param muxers ids of the muxers that we offer inside the handshake, in order of preference
   */
  Handshake newHandshake(Role role, Optional<PeerId> expected, List<String> muxers);

  /** One security handshake as a byte machine; it belongs to one thread. */
  interface Handshake {
    /** Appends what this side says before it has heard anything; called once, first. */
    void start(List<Bytes> out);

    /**
     * Takes received bytes, cut anywhere, and appends the answer.
     *
     * <p>When the handshake ends, bytes after its last message are left in {@code in}: they are
     * ciphertext for {@link HandshakeResult#channel}. Before that all of {@code in} is taken.
     *
     * @return null until the handshake has succeeded
     * @throws WireException when it has failed; what was appended may still be sent, nothing more
     */
    @Nullable HandshakeResult receive(ByteBuf in, List<Bytes> out) throws WireException;

    /** Gives back what it holds outside of the heap; the last call, if it has not succeeded. */
    default void abort() {}
  }

  /**
   * What a security handshake ended with.
   *
   * @param remotePeer the proven identity of the other side
   * @param remoteKey the key it was proven with
   * @param muxer the muxer that was agreed on inside the handshake, if one was
   * @param network the network that the other side says it belongs to; empty if it names none
   */
  record HandshakeResult(
      PeerId remotePeer,
      PublicKey remoteKey,
      SecureChannel channel,
      Optional<String> muxer,
      String network) {}
}
