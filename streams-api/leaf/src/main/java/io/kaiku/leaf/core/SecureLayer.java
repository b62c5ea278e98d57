package io.kaiku.leaf.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecureChannel;
import io.kaiku.wire.WireException;
import io.kaiku.wire.noise.NoiseProtocol;
import io.kaiku.wire.pnet.NetworkKey;
import io.kaiku.wire.pnet.PskCipher;
import io.kaiku.wire.upgrade.ConnectionUpgrade;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The layers between a socket and the multiplexer, on the dialing side: the cipher of a private
 * network, multistream-select and Noise. Not thread-safe.
 */
public final class SecureLayer {
  private static final String MUXER = "/yamux/1.0.0";

  private final String network;
  private final @Nullable PskCipher psk;
  private final ConnectionUpgrade upgrade;

  /** The messages of the upgrade that have not been transmitted. */
  private final List<Bytes> unsent = new ArrayList<>();

  private Bytes unsentNonce;
  private ByteBuf received = Unpooled.EMPTY_BUFFER;
  private @Nullable SecureChannel channel;

  /**
   * What a leaf proves to its uplink servers.
   *
   * @param network the name that {@code noise} declares, or empty
   * @param keys the keys of a private network, or none
   */
  public record Credentials(
      NoiseProtocol noise, String network, List<NetworkKey> keys, RandomGenerator random) {}

  /** Starts a handshake that only one peer can complete. */
  public SecureLayer(Credentials credentials, PeerId server) {
    network = credentials.network;
    psk =
        credentials.keys.isEmpty()
            ? null
            : new PskCipher(Role.INITIATOR, credentials.keys, credentials.random);
    unsentNonce = psk == null ? Bytes.EMPTY : psk.nonce();
    upgrade =
        new ConnectionUpgrade(
            new ConnectionUpgrade.Offer(List.of(credentials.noise), List.of(MUXER)),
            Role.INITIATOR,
            Optional.of(server));
    upgrade.start(unsent);
  }

  boolean isEstablished() {
    return channel != null;
  }

  /** Takes bytes from the socket, after {@link #poll} has returned null. */
  void receive(Bytes chunk) throws IOException {
    received = Unpooled.wrappedBuffer(chunk.toArray());
    try {
      if (psk != null) {
        var unused = psk.decrypt(received); // returns bytes only to a responder
      }
    } catch (WireException e) {
      throw failure(e);
    }
  }

  /** Returns the next plaintext, or null if more bytes are needed. */
  @Nullable Bytes poll() throws IOException {
    try {
      if (channel != null) {
        return channel.open(received, unsent);
      }
      ConnectionUpgrade.Upgraded upgraded =
          received.isReadable() ? upgrade.receive(received, unsent) : null;
      if (upgraded == null) {
        return null;
      }
      String remote = upgraded.secured().network();
      if (!network.isEmpty() && !remote.isEmpty() && !remote.equals(network)) {
        throw new IOException("it belongs to another network than " + network);
      }
      channel = upgraded.secured().channel();
      return upgraded.received();
    } catch (WireException e) {
      throw failure(e);
    }
  }

  /**
   * Returns the bytes for the socket.
   *
   * @param plaintext must be empty until the handshake has ended
   */
  Bytes transmit(List<Bytes> plaintext) throws IOException {
    if (unsent.isEmpty() && plaintext.isEmpty()) {
      return Bytes.EMPTY;
    }
    ByteBuf sealed = Unpooled.buffer();
    unsent.forEach(message -> sealed.writeBytes(message.asByteBuffer()));
    unsent.clear();
    try {
      if (channel != null) {
        channel.seal(plaintext, sealed);
      }
    } catch (WireException e) {
      throw failure(e);
    }
    if (psk != null) {
      psk.encrypt(sealed);
    }
    Bytes all = unsentNonce.concat(Bytes.wrap(ByteBufUtil.getBytes(sealed)));
    unsentNonce = Bytes.EMPTY;
    return all;
  }

  private static IOException failure(WireException cause) {
    return new IOException(
        cause.fault() == WireException.Fault.MALFORMED_NEGOTIATION
            ? "it is not a libp2p peer, or its network key differs"
            : cause.getMessage(),
        cause);
  }
}
