package io.kaiku.wire.noise;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecurityProtocol.Handshake;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * The endpoints for Noise handshake tests: the real implementation, and a peer with arbitrary
 * payloads.
 */
final class NoiseFixture {
  static final String NETWORK = "acme";
  static final List<String> MUXERS = List.of("/yamux/1.0.0");

  private NoiseFixture() {}

  static Identity identity(long seed) {
    return Identity.generate(KeyType.ED25519, new SplittableRandom(seed));
  }

  /** A started handshake of the implementation under test. */
  static final class Endpoint {
    final Handshake handshake;
    final List<Bytes> unsent = new ArrayList<>();
    ByteBuf unconsumed = Unpooled.EMPTY_BUFFER;
    @Nullable HandshakeResult secured;

    Endpoint(Identity identity, Role role, Optional<PeerId> expected, List<String> muxers) {
      SplittableRandom random = new SplittableRandom(identity.peerId().hashCode());
      NoiseProtocol noise = new NoiseProtocol(identity, NETWORK, new ChaChaPoly(), random);
      handshake = noise.newHandshake(role, expected, muxers);
      handshake.start(unsent);
    }

    Endpoint(Role role) {
      this(identity(role == Role.INITIATOR ? 0 : 1), role, Optional.empty(), MUXERS);
    }

    Bytes takeUnsent() {
      Bytes all = Bytes.join(unsent.toArray(Bytes[]::new));
      unsent.clear();
      return all;
    }

    void receive(Bytes bytes) throws WireException {
      unconsumed = Unpooled.wrappedBuffer(unconsumed, Unpooled.wrappedBuffer(bytes.toArray()));
      if (secured == null) {
        secured = handshake.receive(unconsumed, unsent);
      }
    }
  }

  /** A remote peer that follows the XX pattern but sends whatever payload the test supplies. */
  static final class ScriptedPeer {
    final DhKeyPair staticKeys = DhKeyPair.generate(new X25519(), new SplittableRandom(77));
    final NoiseXX noise;

    ScriptedPeer(Role role) {
      DhKeyPair ephemeral = DhKeyPair.generate(new X25519(), new SplittableRandom(78));
      noise = new NoiseXX(role, Bytes.EMPTY, staticKeys, ephemeral, new ChaChaPoly());
    }

    Bytes write(Bytes payload) throws WireException {
      return framed(noise.write(payload));
    }

    Bytes read(Bytes framed) throws WireException {
      return noise.read(framed.slice(NoiseFrameDecoder.LENGTH_SIZE));
    }

    NoisePayload signedPayload(Identity by) {
      return NoisePayload.create(by, "", staticKeys.publicKey());
    }
  }

  static Bytes flipped(Bytes bytes, int bit) {
    byte[] copy = bytes.toArray();
    copy[bit / 8] ^= (byte) (1 << (bit % 8));
    return Bytes.wrap(copy);
  }

  static Bytes framed(Bytes message) {
    byte[] length = {(byte) (message.size() >>> 8), (byte) message.size()};
    return Bytes.wrap(length).concat(message);
  }

  /**
   * Runs a handshake in which the remote peer sends the given payload, and returns the local
   * result.
   */
  static HandshakeResult handshakeWithPayload(
      Role localRole, Optional<PeerId> expected, PayloadFactory payload) throws WireException {
    Endpoint local = new Endpoint(identity(1), localRole, expected, MUXERS);
    ScriptedPeer peer =
        new ScriptedPeer(localRole == Role.INITIATOR ? Role.RESPONDER : Role.INITIATOR);
    if (localRole == Role.INITIATOR) {
      peer.read(local.takeUnsent());
      local.receive(peer.write(payload.from(peer)));
    } else {
      local.receive(peer.write(Bytes.EMPTY));
      peer.read(local.takeUnsent());
      local.receive(peer.write(payload.from(peer)));
    }
    return local.secured;
  }

  /** Creates a payload for a peer's static key. */
  @FunctionalInterface
  interface PayloadFactory {
    Bytes from(ScriptedPeer peer);
  }
}
