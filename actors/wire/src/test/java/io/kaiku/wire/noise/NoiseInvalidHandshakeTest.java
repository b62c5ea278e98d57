package io.kaiku.wire.noise;

import static io.kaiku.wire.noise.NoiseFixture.MUXERS;
import static io.kaiku.wire.noise.NoiseFixture.flipped;
import static io.kaiku.wire.noise.NoiseFixture.framed;
import static io.kaiku.wire.noise.NoiseFixture.handshakeWithPayload;
import static io.kaiku.wire.noise.NoiseFixture.identity;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.kaiku.wire.WireException.UnexpectedPeer;
import io.kaiku.wire.noise.NoiseFixture.Endpoint;
import io.kaiku.wire.noise.NoiseFixture.ScriptedPeer;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Handshakes with a remote peer that has the wrong identity or sends forged or malformed messages.
 */
class NoiseInvalidHandshakeTest {
  private static final Identity PEER = identity(42);

  @ParameterizedTest
  @EnumSource(Role.class)
  void rejectsAnUnexpectedPeer(Role localRole) {
    PeerId expected = identity(43).peerId();
    UnexpectedPeer mismatch =
        catchThrowableOfType(
            UnexpectedPeer.class,
            () ->
                handshakeWithPayload(
                    localRole, Optional.of(expected), p -> p.signedPayload(PEER).encode()));
    assertThat(mismatch.expected()).isEqualTo(expected);
    assertThat(mismatch.actual()).isEqualTo(PEER.peerId());
    assertThat(mismatch)
        .hasMessageContaining(expected.toString())
        .hasMessageContaining(PEER.peerId().toString());
  }

  @Test
  void initiatorDoesNotRevealItsIdentityToAnUnexpectedPeer() throws WireException {
    Endpoint local =
        new Endpoint(identity(1), Role.INITIATOR, Optional.of(identity(43).peerId()), MUXERS);
    ScriptedPeer peer = new ScriptedPeer(Role.RESPONDER);
    peer.read(local.takeUnsent());
    Bytes second = peer.write(peer.signedPayload(PEER).encode());
    assertThat(catchThrowableOfType(WireException.class, () -> local.receive(second))).isNotNull();
    assertThat(local.takeUnsent()).isEqualTo(Bytes.EMPTY);
  }

  /** Returns payloads that do not authenticate their sender. */
  static Stream<Arguments> badPayloads() {
    return Stream.of(
        bad("nothing at all", Fault.BAD_IDENTITY, p -> Bytes.EMPTY),
        bad("no protobuf", Fault.MALFORMED_HANDSHAKE, p -> Bytes.fromHex("ffffff")),
        bad(
            "a signature by another key",
            Fault.BAD_IDENTITY,
            p ->
                new NoisePayload(
                        PEER.publicKey().encoded(),
                        p.signedPayload(identity(43)).signature(),
                        List.of(),
                        "",
                        List.of())
                    .encode()),
        bad(
            "a signature without the prefix",
            Fault.BAD_IDENTITY,
            p -> payload(PEER.sign(p.staticKeys.publicKey()))),
        bad(
            "a signature over another static key",
            Fault.BAD_IDENTITY,
            p -> NoisePayload.create(PEER, "", Bytes.wrap(new byte[32])).encode()),
        bad("an empty signature", Fault.BAD_IDENTITY, p -> payload(Bytes.EMPTY)),
        bad(
            "a flipped bit in the signature",
            Fault.BAD_IDENTITY,
            p -> payload(flipped(p.signedPayload(PEER).signature(), 7))),
        bad(
            "an unknown key type",
            Fault.BAD_IDENTITY,
            p -> payloadWithKey(Bytes.fromHex("08041202aabb"))),
        bad(
            "a truncated key",
            Fault.BAD_IDENTITY,
            p -> payloadWithKey(PEER.publicKey().encoded().slice(0, 30))),
        bad(
            "RSA of 1,024 bits",
            Fault.BAD_IDENTITY,
            p -> payloadWithKey(InvalidRsaKeys.encoded(1024))),
        bad(
            "RSA of 16,384 bits",
            Fault.MALFORMED_HANDSHAKE,
            p -> payloadWithKey(InvalidRsaKeys.encoded(16_384))),
        bad(
            "a key of 64 KiB",
            Fault.MALFORMED_HANDSHAKE,
            p -> payloadWithKey(Bytes.wrap(new byte[8 * 1024]))),
        bad(
            "the key twice",
            Fault.MALFORMED_HANDSHAKE,
            p -> p.signedPayload(PEER).encode().concat(p.signedPayload(PEER).encode())),
        bad(
            "a thousand muxers",
            Fault.MALFORMED_HANDSHAKE,
            p ->
                p.signedPayload(PEER)
                    .withMuxers(Stream.generate(() -> "/m").limit(1_000).toList())
                    .encode()));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("badPayloads")
  void aBadPayloadFails(String name, Fault fault, NoiseFixture.PayloadFactory payload) {
    for (Role localRole : Role.values()) {
      WireException failure =
          catchThrowableOfType(
              WireException.class,
              () -> handshakeWithPayload(localRole, Optional.empty(), payload));
      assertThat(failure).as(name).isNotNull();
      assertThat(failure.fault()).as(name).isEqualTo(fault);
      assertThat(failure.getStackTrace()).isEmpty();
    }
  }

  /** The first message must contain an ephemeral key and no payload. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "0000", // an empty message
        "001f", // one byte less than a key
        "0021", // a key and a payload
        "ffff"
      })
  void aFirstMessageOfAnotherSizeThanAKeyFails(String length) {
    Endpoint responder = new Endpoint(Role.RESPONDER);
    WireException failure =
        catchThrowableOfType(WireException.class, () -> responder.receive(Bytes.fromHex(length)));
    assertThat(failure.fault()).isEqualTo(Fault.MALFORMED_HANDSHAKE);
  }

  @ParameterizedTest
  @ValueSource(strings = {"0000", "0020", "003f", "3fff", "ffff"})
  void aSecondMessageOfAnImpossibleSizeFails(String length) {
    Endpoint initiator = new Endpoint(Role.INITIATOR);
    WireException failure =
        catchThrowableOfType(WireException.class, () -> initiator.receive(Bytes.fromHex(length)));
    assertThat(failure.fault()).isEqualTo(Fault.MALFORMED_HANDSHAKE);
  }

  /** Flips a bit in each byte of each message. */
  @Test
  void everyTamperedMessageFails() throws WireException {
    Transcript good = Transcript.recorded();
    for (int bit = 0; bit < good.second.size() * 8; bit += 7) {
      Endpoint initiator = good.initiator();
      Bytes second = flipped(good.second, bit);
      assertFails(initiator, second, "second message, bit " + bit);
      assertThat(initiator.takeUnsent()).isEqualTo(Bytes.EMPTY);
    }
    for (int bit = 0; bit < good.third.size() * 8; bit += 7) {
      Endpoint responder = good.responder();
      responder.receive(good.first);
      assertFails(responder, flipped(good.third, bit), "third message, bit " + bit);
    }
    for (int bit = 16; bit < good.first.size() * 8; bit += 7) {
      Endpoint responder = good.responder();
      try {
        responder.receive(flipped(good.first, bit));
      } catch (WireException lowOrder) {
        continue;
      }
      // X25519 ignores the highest bit of a point, but the transcript hash includes it.
      Endpoint initiator = good.initiator();
      assertFails(initiator, responder.takeUnsent(), "first message, bit " + bit);
    }
  }

  /** Uses the low-order points and their non-canonical encodings (RFC 7748, section 7). */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "0000000000000000000000000000000000000000000000000000000000000000",
        "0100000000000000000000000000000000000000000000000000000000000000",
        "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
        "5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f1157",
        "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
        "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
        "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
        "0000000000000000000000000000000000000000000000000000000000000080",
        "0100000000000000000000000000000000000000000000000000000000000080",
        "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b880",
        "5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f11d7",
        "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff"
      })
  void pointsOfLowOrderFail(String point) {
    Endpoint responder = new Endpoint(Role.RESPONDER);
    WireException failure =
        catchThrowableOfType(
            WireException.class, () -> responder.receive(framed(Bytes.fromHex(point))));
    assertThat(failure.fault()).isEqualTo(Fault.LOW_ORDER_POINT);
    assertThat(responder.takeUnsent()).isEqualTo(Bytes.EMPTY);

    Endpoint initiator = new Endpoint(Role.INITIATOR);
    Bytes second = framed(Bytes.fromHex(point).concat(Bytes.wrap(new byte[200])));
    WireException other =
        catchThrowableOfType(WireException.class, () -> initiator.receive(second));
    assertThat(other.fault()).isEqualTo(Fault.LOW_ORDER_POINT);
  }

  /**
   * The messages of a valid handshake, with factories for new endpoints that have the same keys.
   */
  private record Transcript(Bytes first, Bytes second, Bytes third) {
    static Transcript recorded() throws WireException {
      Endpoint initiator = new Endpoint(Role.INITIATOR);
      Endpoint responder = new Endpoint(Role.RESPONDER);
      Bytes first = initiator.takeUnsent();
      responder.receive(first);
      Bytes second = responder.takeUnsent();
      initiator.receive(second);
      return new Transcript(first, second, initiator.takeUnsent());
    }

    Endpoint initiator() {
      Endpoint initiator = new Endpoint(Role.INITIATOR);
      assertThat(initiator.takeUnsent()).isEqualTo(first);
      return initiator;
    }

    Endpoint responder() {
      return new Endpoint(Role.RESPONDER);
    }
  }

  /**
   * Asserts that the side fails, or that it keeps waiting because the length prefix was increased.
   */
  private static void assertFails(Endpoint side, Bytes bytes, String as) {
    try {
      side.receive(bytes);
      assertThat(side.secured).as(as).isNull();
      assertThat(bytes.beU16(0)).as(as).isGreaterThan(bytes.size() - 2);
    } catch (WireException e) {
      assertThat(e.fault())
          .as(as)
          .isIn(Fault.FORGED_RECORD, Fault.MALFORMED_HANDSHAKE, Fault.LOW_ORDER_POINT);
    }
  }

  private static Arguments bad(String name, Fault fault, NoiseFixture.PayloadFactory payload) {
    return Arguments.of(name, fault, payload);
  }

  private static Bytes payload(Bytes signature) {
    return new NoisePayload(PEER.publicKey().encoded(), signature, List.of(), "", List.of())
        .encode();
  }

  private static Bytes payloadWithKey(Bytes key) {
    return new NoisePayload(key, Bytes.wrap(new byte[64]), List.of(), "", List.of()).encode();
  }
}
