package io.kaiku.wire.noise;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecurityProtocol;
import io.kaiku.wire.SecurityProtocol.Handshake;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.kaiku.wire.WireException.UnexpectedPeer;
import io.netty.buffer.ByteBuf;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The libp2p Noise security protocol, {@code Noise_XX_25519_ChaChaPoly_SHA256}, in which each peer
 * signs its static key with its identity key (libp2p specs: noise).
 *
 * <p>An instance generates one static key, which it uses for all handshakes and never stores. The
 * instance, its handshakes and its channels are confined to one thread, so each event loop has its
 * own.
 */
public final class NoiseProtocol implements SecurityProtocol {
  /** The protocol ID in multistream-select. */
  public static final String ID = "/noise";

  private final RandomGenerator random;
  private final ChaChaPoly cipher;
  private final X25519 curve = new X25519();
  private final DhKeyPair staticKeys;
  private final NoisePayload payload;

  /**
   * Creates the protocol for a local identity.
   *
   * @param network the local network name, or empty for none
   * @param random a cryptographically strong generator, such as {@link java.security.SecureRandom};
   *     use a seeded one only in tests
   */
  public NoiseProtocol(
      Identity identity, String network, ChaChaPoly cipher, RandomGenerator random) {
    this.random = random;
    this.cipher = cipher;
    this.staticKeys = DhKeyPair.generate(curve, random);
    this.payload = NoisePayload.create(identity, network, staticKeys.publicKey());
  }

  @Override
  public String id() {
    return ID;
  }

  @Override
  public Handshake newHandshake(Role role, Optional<PeerId> expected, List<String> muxers) {
    return new NoiseHandshake(role, expected, Bytes.EMPTY, payload.withMuxers(muxers));
  }

  /**
   * Creates a handshake that only authenticates the peers of a connection that is already encrypted
   * and multiplexed. Either parameter binds the handshake to the certificates of that connection.
   *
   * @param expected the required remote peer, or empty to accept any
   * @param prologue the fingerprints of a WebRTC connection, which both sides must agree on
   * @param certificateHashes the multihashes of a WebTransport server's certificates, which the
   *     client checks
   */
  public Handshake newAuthentication(
      Role role, Optional<PeerId> expected, Bytes prologue, List<Bytes> certificateHashes) {
    return new NoiseHandshake(
        role, expected, prologue, payload.withCertificateHashes(certificateHashes));
  }

  /**
   * The three-message handshake. The second and third messages carry a {@link NoisePayload} (libp2p
   * specs: noise, "Noise Handshake Pattern").
   */
  private final class NoiseHandshake implements Handshake {
    /** The size of the first message, which has no payload. */
    private static final int FIRST_MESSAGE = DhKeyPair.SIZE;

    /** The size of the shortest encrypted message: a third message with an empty payload. */
    private static final int MIN_ENCRYPTED = DhKeyPair.SIZE + 2 * ChaChaPoly.TAG_SIZE;

    private final Role role;
    private final NoiseXX noise;
    private final NoisePayload localPayload;
    private final Optional<PeerId> expected;
    private final NoiseFrameDecoder frames = new NoiseFrameDecoder(Fault.MALFORMED_HANDSHAKE);

    NoiseHandshake(
        Role role, Optional<PeerId> expected, Bytes prologue, NoisePayload localPayload) {
      this.role = role;
      this.noise =
          new NoiseXX(role, prologue, staticKeys, DhKeyPair.generate(curve, random), cipher);
      this.localPayload = localPayload;
      this.expected = expected;
    }

    @Override
    public void start(List<Bytes> out) {
      if (role == Role.INITIATOR) {
        try {
          out.add(framed(noise.write(Bytes.EMPTY)));
        } catch (WireException e) {
          throw new IllegalStateException("writing the first handshake message cannot fail", e);
        }
      }
    }

    @Override
    public @Nullable HandshakeResult receive(ByteBuf in, List<Bytes> out) throws WireException {
      return switch (role) {
        case INITIATOR -> {
          Bytes second = nextMessage(in, MIN_ENCRYPTED, NoisePayload.MAX_MESSAGE);
          yield second == null ? null : finish(second, out);
        }
        case RESPONDER -> respond(in, out);
      };
    }

    private @Nullable HandshakeResult respond(ByteBuf in, List<Bytes> out) throws WireException {
      if (noise.isAtStart()) {
        Bytes first = nextMessage(in, FIRST_MESSAGE, FIRST_MESSAGE);
        if (first == null) {
          return null;
        }
        noise.read(first);
        out.add(framed(noise.write(localPayload.encode())));
      }
      Bytes third = nextMessage(in, MIN_ENCRYPTED, NoisePayload.MAX_MESSAGE);
      return third == null ? null : finish(third, out);
    }

    /**
     * Handles the message that carries the remote identity. Verifies it first, so that an initiator
     * reveals its own identity only to the expected peer.
     */
    private HandshakeResult finish(Bytes message, List<Bytes> out) throws WireException {
      NoisePayload payload = NoisePayload.decode(noise.read(message));
      PublicKey key = payload.verify(noise.remoteStatic());
      PeerId peer = PeerId.of(key);
      if (expected.isPresent() && !expected.get().equals(peer)) {
        throw new UnexpectedPeer(expected.get(), peer);
      }
      if (!noise.isComplete()) {
        out.add(framed(noise.write(localPayload.encode())));
      }
      return new HandshakeResult(
          peer, key, channel(), agreedMuxer(payload.muxers()), payload.network());
    }

    private NoiseChannel channel() {
      CipherState[] keys = noise.split();
      return role == Role.INITIATOR
          ? new NoiseChannel(keys[0], keys[1])
          : new NoiseChannel(keys[1], keys[0]);
    }

    /**
     * Returns the initiator's most preferred muxer that the responder also offers.
     *
     * <p>Deviation from the specification: if there is none, the handshake does not fail. As in
     * go-libp2p, the muxer is then negotiated with multistream-select, which may still succeed.
     */
    private Optional<String> agreedMuxer(List<String> remoteMuxers) {
      List<String> localMuxers = localPayload.muxers();
      List<String> preferred = role == Role.INITIATOR ? localMuxers : remoteMuxers;
      List<String> other = role == Role.INITIATOR ? remoteMuxers : localMuxers;
      return preferred.stream().filter(other::contains).findFirst();
    }

    private @Nullable Bytes nextMessage(ByteBuf in, int min, int max) throws WireException {
      byte[] message = frames.next(in, min, max);
      return message == null ? null : Bytes.wrap(message);
    }

    private static Bytes framed(Bytes message) {
      byte[] frame = new byte[NoiseFrameDecoder.LENGTH_SIZE + message.size()];
      frame[0] = (byte) (message.size() >>> Byte.SIZE);
      frame[1] = (byte) message.size();
      message.copyTo(frame, NoiseFrameDecoder.LENGTH_SIZE);
      return Bytes.wrap(frame);
    }
  }
}
