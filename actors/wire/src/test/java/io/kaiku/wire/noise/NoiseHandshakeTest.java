package io.kaiku.wire.noise;

import static io.kaiku.wire.noise.NoiseFixture.MUXERS;
import static io.kaiku.wire.noise.NoiseFixture.handshakeWithPayload;
import static io.kaiku.wire.noise.NoiseFixture.identity;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.kaiku.wire.noise.NoiseFixture.Endpoint;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class NoiseHandshakeTest {
  private static final Identity PEER = identity(42);

  @ParameterizedTest
  @EnumSource(KeyType.class)
  void authenticatesEveryKeyType(KeyType type) throws WireException {
    Identity other = Identity.generate(type, new SplittableRandom(5));
    Endpoint initiator = new Endpoint(other, Role.INITIATOR, Optional.empty(), MUXERS);
    Endpoint responder = new Endpoint(Role.RESPONDER);

    responder.receive(initiator.takeUnsent());
    initiator.receive(responder.takeUnsent());
    responder.receive(initiator.takeUnsent());

    assertThat(responder.secured.remotePeer()).isEqualTo(other.peerId());
    assertThat(responder.secured.remoteKey()).isEqualTo(other.publicKey());
    assertThat(initiator.secured.remotePeer()).isEqualTo(identity(1).peerId());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 7, 33, 64})
  void messagesMayBeSplitAnywhere(int chunkSize) throws WireException {
    Endpoint initiator = new Endpoint(Role.INITIATOR);
    Endpoint responder = new Endpoint(Role.RESPONDER);
    for (int message = 0; message < NoiseXX.MESSAGES; message++) {
      Endpoint from = message % 2 == 0 ? initiator : responder;
      Endpoint to = message % 2 == 0 ? responder : initiator;
      Bytes bytes = from.takeUnsent();
      for (int at = 0; at < bytes.size(); at += chunkSize) {
        assertThat(to.secured).isNull();
        to.receive(bytes.slice(at, Math.min(bytes.size(), at + chunkSize)));
      }
    }
    assertThat(initiator.secured).isNotNull();
    assertThat(responder.secured).isNotNull();
  }

  @ParameterizedTest
  @EnumSource(Role.class)
  void reportsTheRemoteNetworkName(Role localRole) throws WireException {
    HandshakeResult named =
        handshakeWithPayload(
            localRole,
            Optional.empty(),
            peer -> NoisePayload.create(PEER, "production", peer.staticKeys.publicKey()).encode());
    assertThat(named.network()).isEqualTo("production");
    assertThat(
            handshakeWithPayload(
                    localRole, Optional.empty(), peer -> peer.signedPayload(PEER).encode())
                .network())
        .isEmpty();
  }

  @Test
  void anAuthenticationCarriesTheCertificateHashes() throws WireException {
    SplittableRandom random = new SplittableRandom(1);
    List<Bytes> hashes = List.of(Bytes.fromHex("1201aa"), Bytes.fromHex("1201bb"));
    Bytes prologue = Bytes.utf8("fingerprints");
    var responder =
        new NoiseProtocol(Identity.ed25519(Bytes.wrap(new byte[32])), "", new ChaChaPoly(), random)
            .newAuthentication(Role.RESPONDER, Optional.empty(), prologue, hashes);
    X25519 curve = new X25519();
    var initiator =
        new NoiseXX(
            Role.INITIATOR,
            prologue,
            DhKeyPair.generate(curve, random),
            DhKeyPair.generate(curve, random),
            new ChaChaPoly());
    List<Bytes> response = new ArrayList<>();

    responder.receive(
        Unpooled.wrappedBuffer(
            Bytes.fromHex("0020").concat(initiator.write(Bytes.EMPTY)).toArray()),
        response);

    assertThat(
            NoisePayload.decode(initiator.read(response.getFirst().slice(2))).certificateHashes())
        .isEqualTo(hashes);
  }

  @Test
  void sendsTheLocalNetworkName() throws WireException {
    Endpoint responder = new Endpoint(Role.RESPONDER);
    NoiseFixture.ScriptedPeer peer = new NoiseFixture.ScriptedPeer(Role.INITIATOR);
    responder.receive(peer.write(Bytes.EMPTY));
    assertThat(NoisePayload.decode(peer.read(responder.takeUnsent())).network())
        .isEqualTo(NoiseFixture.NETWORK);
  }

  @Test
  void theFirstMessageIsAKeyAndNothingElse() {
    assertThat(new Endpoint(Role.INITIATOR).takeUnsent().size()).isEqualTo(2 + 32);
    assertThat(new Endpoint(Role.RESPONDER).takeUnsent()).isEqualTo(Bytes.EMPTY);
  }

  @Test
  void trailingBytesAreLeftForTheChannel() throws WireException {
    Endpoint initiator = new Endpoint(Role.INITIATOR);
    Endpoint responder = new Endpoint(Role.RESPONDER);
    responder.receive(initiator.takeUnsent());
    initiator.receive(responder.takeUnsent());
    Bytes third = initiator.takeUnsent();
    ByteBuf data = Unpooled.buffer();
    initiator.secured.channel().seal(List.of(Bytes.utf8("first data")), data);

    responder.receive(third.concat(Bytes.copyOf(data.nioBuffer())));

    assertThat(responder.secured.channel().open(responder.unconsumed, new ArrayList<>()))
        .isEqualTo(Bytes.utf8("first data"));
  }

  @ParameterizedTest
  @EnumSource(Role.class)
  void acceptsTheExpectedPeer(Role localRole) throws WireException {
    HandshakeResult secured =
        handshakeWithPayload(
            localRole, Optional.of(PEER.peerId()), p -> p.signedPayload(PEER).encode());
    assertThat(secured.remotePeer()).isEqualTo(PEER.peerId());
  }

  @Test
  void acceptsAKeyWithALeadingZeroByte() throws WireException {
    Identity zero =
        Stream.iterate(0L, seed -> seed + 1)
            .map(NoiseFixture::identity)
            .filter(i -> i.publicKey().data().at(0) == 0)
            .findFirst()
            .orElseThrow();
    for (Role localRole : Role.values()) {
      HandshakeResult secured =
          handshakeWithPayload(
              localRole, Optional.of(zero.peerId()), p -> p.signedPayload(zero).encode());
      assertThat(secured.remotePeer()).isEqualTo(zero.peerId());
    }
  }

  @Test
  void unknownAndRetiredFieldsAreIgnored() throws WireException {
    for (Role localRole : Role.values()) {
      Bytes retired = Bytes.fromHex("1a03010203"); // field 3, three bytes
      Bytes unknown = Bytes.fromHex("480f"); // field 9, a varint
      HandshakeResult secured =
          handshakeWithPayload(
              localRole,
              Optional.empty(),
              p -> Bytes.join(retired, p.signedPayload(PEER).encode(), unknown));
      assertThat(secured.remotePeer()).isEqualTo(PEER.peerId());
      assertThat(secured.muxer()).isEmpty();
    }
  }

  @Test
  void webTransportCertificateHashesAndUnknownExtensionsAreTolerated() throws WireException {
    Bytes hash = Bytes.fromHex("0a03121234");
    Bytes muxer = Bytes.fromHex("120c").concat(Bytes.utf8("/yamux/1.0.0"));
    Bytes experimental = Bytes.fromHex("8a4001ff"); // field 1025
    Bytes extensions = Bytes.join(hash, muxer, hash, experimental);
    Bytes field = Bytes.wrap(new byte[] {0x22, (byte) extensions.size()}).concat(extensions);
    for (Role localRole : Role.values()) {
      HandshakeResult secured =
          handshakeWithPayload(
              localRole, Optional.empty(), p -> p.signedPayload(PEER).encode().concat(field));
      assertThat(secured.muxer()).contains("/yamux/1.0.0");
    }
  }

  /** Returns the initiator's muxers, the responder's muxers and the expected selection. */
  static Stream<Arguments> muxers() {
    return Stream.of(
        Arguments.of(List.of("/y", "/m"), List.of("/m", "/y"), "/y"),
        Arguments.of(List.of("/m", "/y"), List.of("/y", "/m"), "/m"),
        Arguments.of(List.of("/y"), List.of("/m", "/y"), "/y"),
        Arguments.of(List.of("/q", "/m"), List.of("/m", "/y"), "/m"),
        Arguments.of(List.of("/y"), List.of("/m"), null),
        Arguments.of(List.of(), List.of("/m"), null),
        Arguments.of(List.of("/y"), List.of(), null));
  }

  @ParameterizedTest
  @MethodSource("muxers")
  void theInitiatorsPreferenceWins(List<String> initiators, List<String> responders, String agreed)
      throws WireException {
    Endpoint initiator = new Endpoint(identity(1), Role.INITIATOR, Optional.empty(), initiators);
    Endpoint responder = new Endpoint(identity(2), Role.RESPONDER, Optional.empty(), responders);
    responder.receive(initiator.takeUnsent());
    initiator.receive(responder.takeUnsent());
    responder.receive(initiator.takeUnsent());
    assertThat(initiator.secured.muxer()).isEqualTo(Optional.ofNullable(agreed));
    assertThat(responder.secured.muxer()).isEqualTo(Optional.ofNullable(agreed));
  }

  @Test
  void everyHandshakeHasItsOwnEphemeralKey() {
    NoiseProtocol noise =
        new NoiseProtocol(identity(1), "", new ChaChaPoly(), new SplittableRandom(3));
    List<Bytes> sent = new ArrayList<>();
    noise.newHandshake(Role.INITIATOR, Optional.empty(), MUXERS).start(sent);
    noise.newHandshake(Role.INITIATOR, Optional.empty(), MUXERS).start(sent);
    assertThat(sent).hasSize(2).doesNotHaveDuplicates();
  }
}
