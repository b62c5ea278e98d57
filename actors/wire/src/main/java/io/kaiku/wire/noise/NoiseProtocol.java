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
 * {@code Noise_XX_25519_ChaChaPoly_SHA256} with a payload in which each side's identity vouches for
 * its static key (libp2p specs: noise).
 *
 * <p>One static key, made here and never stored, serves all handshakes of an instance. An instance
 * and everything that it makes belong to one thread; every event loop has its own.
 */
public final class NoiseProtocol implements SecurityProtocol {
  /** The protocol id. */
  public static final String ID = "/noise";

  private final RandomGenerator random;
  private final ChaChaPoly cipher;
  private final X25519 curve = new X25519();
  private final DhKeyPair staticKeys;
  private final NoisePayload payload;

  /**
   * @param network the name of the network that we belong to; empty: none
   * @param random must be cryptographically strong, such as a {@link java.security.SecureRandom},
   *     except in tests
   */
  public NoiseProtocol(
      Identity identity, String network, ChaChaPoly cipher, RandomGenerator random) {
    this.random = random;
    this.cipher = cipher;
    this.staticKeys = DhKeyPair.generate(curve, random);
    this.payload = NoisePayload.vouching(identity, network, staticKeys.publicKey());
  }

  @Override
  public String id() {
    return ID;
  }

  @Override
  public Handshake newHandshake(Role role, Optional<PeerId> expected, List<String> muxers) {
    return new NoiseHandshake(role, expected, muxers);
  }

  /**
   * Three framed messages, of which the second and the third carry a {@link NoisePayload} (libp2p
   * specs: noise, "Noise Handshake Pattern").
   */
  private final class NoiseHandshake implements Handshake {
    /** Of the first message, which carries no payload. */
    private static final int FIRST_MESSAGE = DhKeyPair.SIZE;

    /** Of the third message with an empty payload, the shortest that is encrypted. */
    private static final int MIN_ENCRYPTED = DhKeyPair.SIZE + 2 * ChaChaPoly.TAG_SIZE;

    private final Role role;
    private final NoiseXX noise;
    private final NoisePayload ownPayload;
    private final Optional<PeerId> expected;
    private final NoiseFrameDecoder frames = new NoiseFrameDecoder(Fault.MALFORMED_HANDSHAKE);

    NoiseHandshake(Role role, Optional<PeerId> expected, List<String> muxers) {
      this.role = role;
      this.noise =
          new NoiseXX(role, Bytes.EMPTY, staticKeys, DhKeyPair.generate(curve, random), cipher);
      this.ownPayload = payload.offering(muxers);
      this.expected = expected;
    }

    @Override
    public void start(List<Bytes> out) {
      if (role == Role.INITIATOR) {
        try {
          out.add(framed(noise.write(Bytes.EMPTY)));
        } catch (WireException e) {
          throw new IllegalStateException("the first message depends on nobody", e);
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
        out.add(framed(noise.write(ownPayload.encode())));
      }
      Bytes third = nextMessage(in, MIN_ENCRYPTED, NoisePayload.MAX_MESSAGE);
      return third == null ? null : finish(third, out);
    }

    /**
     * Checks who it is before anything else, so that our own third message goes to that peer only.
     */
    private HandshakeResult finish(Bytes message, List<Bytes> out) throws WireException {
      NoisePayload payload = NoisePayload.decode(noise.read(message));
      PublicKey key = payload.verified(noise.remoteStatic());
      PeerId peer = PeerId.of(key);
      if (expected.isPresent() && !expected.get().equals(peer)) {
        throw new UnexpectedPeer(expected.get(), peer);
      }
      if (!noise.isComplete()) {
        out.add(framed(noise.write(ownPayload.encode())));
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
     * The first of the initiator's muxers that the responder has, too.
     *
     * <p>Departs from the spec: without any in common it does not fail, but leaves the muxer to
     * multistream-select, as go-libp2p does, for there is no loss in asking again.
     */
    private Optional<String> agreedMuxer(List<String> theirs) {
      List<String> ours = ownPayload.muxers();
      List<String> preferred = role == Role.INITIATOR ? ours : theirs;
      List<String> other = role == Role.INITIATOR ? theirs : ours;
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
