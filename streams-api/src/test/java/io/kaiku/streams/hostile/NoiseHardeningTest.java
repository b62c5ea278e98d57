package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.hostile.harness.HardeningFixture;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.hostile.harness.MemoryUsage;
import io.kaiku.streams.hostile.harness.RawNoiseHandshake;
import io.kaiku.streams.hostile.harness.RawProtobuf;
import io.kaiku.streams.hostile.harness.RawSocket;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.security.KeyFactory;
import java.security.SecureRandom;
import java.security.spec.RSAPublicKeySpec;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The Noise handshake in both roles, and the transport messages after it, against a hostile peer.
 */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class NoiseHardeningTest {
  @AutoClose private static HardeningFixture fixture;

  @BeforeAll
  static void start() {
    fixture = HardeningFixture.start(HardeningFixture.NO_TIMEOUTS + "kaiku.netty.prefer-tls = off");
  }

  /** Creates the hostile peer's next handshake message. */
  @FunctionalInterface
  private interface MessageFactory {
    byte[] of(RawNoiseHandshake noise);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 31, 33, 96, 65_535})
  void firstMessageOfTheWrongSizeClosesTheConnection(int size) throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (RawSocket wire = RawSocket.dial(fixture.address()).negotiateNoise()) {
      wire.writeMessage(new byte[size]);
      wire.readToEnd();
    }
    // Zeros are a low-order point if they are long enough to be a key.
    counters.awaitIncrement(
        size < 32 ? "upgrade.malformed_handshake" : anyHandshakeFault(counters));
    fixture.assertAcceptsNewPeer();
  }

  private static String anyHandshakeFault(KamonCounters counters) {
    Wait.until(
        "a fault is counted",
        () ->
            counters.since("upgrade.malformed_handshake")
                    + counters.since("upgrade.low_order_point")
                > 0);
    return counters.since("upgrade.low_order_point") > 0
        ? "upgrade.low_order_point"
        : "upgrade.malformed_handshake";
  }

  /** A message that is announced and never sent costs only the bytes that have arrived. */
  @Test
  void incompleteMessagesHoldLittleMemory() throws IOException {
    long before = MemoryUsage.used();
    RawSocket[] wires = sendIncompleteMessages(fixture);
    try {
      MemoryUsage.awaitWithin(before, wires.length * 48_000L);
    } finally {
      Arrays.stream(wires).forEach(RawSocket::close);
    }
  }

  @Test
  void incompleteMessagesTimeOut() throws IOException {
    try (HardeningFixture shortTimeout =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS + "kaiku.netty.timeouts.upgrade = 3s")) {
      KamonCounters counters = shortTimeout.newCounters();
      RawSocket[] wires = sendIncompleteMessages(shortTimeout);
      shortTimeout.during(
          () -> {
            for (RawSocket wire : wires) {
              wire.readToEnd();
              wire.close();
            }
          });
      counters.awaitIncrements("upgrade.timeout", wires.length);
      shortTimeout.assertAcceptsNewPeer();
    }
  }

  private static RawSocket[] sendIncompleteMessages(HardeningFixture fixture) throws IOException {
    RawSocket[] wires = new RawSocket[100];
    for (int i = 0; i < wires.length; i++) {
      wires[i] = RawSocket.dial(fixture.address()).negotiateNoise();
      wires[i].writeMessage(new RawNoiseHandshake().first()).readMessage();
      wires[i].write(RawSocket.u16(4_096), new byte[1]);
    }
    return wires;
  }

  /** Flips a bit in each part of the message. */
  @Test
  void corruptedThirdMessageIsRejected() throws IOException {
    for (int at : new int[] {0, 31, 47, 48, 100, -1}) {
      assertThirdRejected(
          "upgrade.forged_record",
          noise -> flipped(noise.third(noise.payload(HostilePeer.identity())), at));
    }
    assertThirdRejected("upgrade.malformed_handshake", noise -> new byte[0]);
    assertThirdRejected("upgrade.malformed_handshake", noise -> new byte[20]);
    fixture.assertAcceptsNewPeer();
  }

  /** The victim is the initiator. */
  @Test
  void corruptedSecondMessageIsRejected() throws Exception {
    for (int at : new int[] {0, 31, 32, 79, 80, -1}) {
      KamonCounters counters = fixture.newCounters();
      assertSecondRejected(
          noise -> flipped(noise.second(noise.payload(HostilePeer.identity())), at));
      Wait.until(
          "the failure is counted",
          () ->
              counters.since("upgrade.forged_record") + counters.since("upgrade.low_order_point")
                  > 0);
    }
  }

  @Test
  void corruptedTransportMessageClosesTheConnection() throws IOException {
    for (int at : new int[] {0, 5, -1}) {
      KamonCounters counters = fixture.newCounters();
      try (HostilePeer attacker = fixture.connectAttacker()) {
        HardeningFixture.assertPingWorks(attacker);
        byte[] garbage = new byte[40];
        garbage[Math.floorMod(at, garbage.length)] = 1;
        attacker.wire.writeMessage(garbage);
        attacker.awaitEnd();
      }
      counters.awaitIncrement("connection.forged_record");
      counters.awaitIncrement("connection.closed.PROTOCOL_VIOLATION");
    }
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      attacker.wire.writeMessage(new byte[15]);
      attacker.awaitEnd();
    }
    counters.awaitIncrement("connection.malformed_record");
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  /**
   * Uses each point as an ephemeral and as a static key. The points are from RFC 7748 and
   * Wycheproof.
   */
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
      })
  void lowOrderPointsAreRejected(String hex) throws Exception {
    byte[] point = HexFormat.of().parseHex(hex);
    KamonCounters counters = fixture.newCounters();
    try (RawSocket wire = RawSocket.dial(fixture.address()).negotiateNoise()) {
      wire.writeMessage(point);
      assertThat(wire.readToEnd()).isEmpty();
    }
    counters.awaitIncrement("upgrade.low_order_point");
    assertThirdRejected(
        "upgrade.low_order_point",
        noise -> noise.thirdOfLowOrder(point, noise.payload(HostilePeer.identity())));
    assertSecondRejected(noise -> RawNoiseHandshake.join(point, new byte[200]));
    counters.awaitIncrements("upgrade.low_order_point", 3);
  }

  /** The static key is signed by another identity, with the wrong prefix, or not at all. */
  @Test
  void invalidStaticKeySignaturesAreRejected() throws IOException {
    Identity one = HostilePeer.identity();
    Identity other = HostilePeer.identity();
    byte[] key = one.publicKey().encoded().toArray();
    assertThirdRejected(
        "upgrade.bad_identity",
        noise ->
            noise.third(
                RawNoiseHandshake.payload(
                    key, noise.signature(other, "noise-libp2p-static-key:"))));
    assertThirdRejected(
        "upgrade.bad_identity",
        noise -> noise.third(RawNoiseHandshake.payload(key, noise.signature(one, ""))));
    assertThirdRejected(
        "upgrade.bad_identity",
        noise ->
            noise.third(
                RawNoiseHandshake.payload(key, noise.signature(one, "libp2p-tls-handshake:"))));
    assertThirdRejected(
        "upgrade.bad_identity", noise -> noise.third(RawNoiseHandshake.payload(key, new byte[64])));
    assertThirdRejected(
        "upgrade.bad_identity",
        noise ->
            noise.third(
                RawNoiseHandshake.payload(
                    key, new RawNoiseHandshake().signature(one, "noise-libp2p-static-key:"))));
    fixture.assertAcceptsNewPeer();
  }

  /** The failure does not prevent a dial to the peer that really is at the address. */
  @Test
  void peerIdMismatchFailsTheDial() throws Exception {
    Identity actual = HostilePeer.identity();
    PeerId expected = HostilePeer.identity().peerId();
    KamonCounters counters = fixture.newCounters();
    try (ServerSocket listening = new ServerSocket(0, 8, InetAddress.getLoopbackAddress())) {
      String address = "/ip4/127.0.0.1/tcp/" + listening.getLocalPort();
      var wrong = fixture.victim.connect(address + "/p2p/" + expected);
      try (RawSocket wire = new RawSocket(listening.accept())) {
        handshake(wire, noise -> noise.second(noise.payload(actual)));
        wire.readToEnd();
      }
      assertThatThrownBy(() -> Wait.value(wrong))
          .cause()
          .isInstanceOf(KaikuException.class)
          .hasMessageContaining(actual.peerId().toString());

      var right = fixture.victim.connect(address + "/p2p/" + actual.peerId());
      try (HostilePeer peer = HostilePeer.accept(new RawSocket(listening.accept()), actual)) {
        assertThat(Wait.value(right)).isEqualTo(actual.peerId());
        HardeningFixture.assertPingWorks(peer);
      }
    }
    counters.awaitIncrement("upgrade.peer_id_mismatch");
    counters.awaitIncrement("dial.wrong_peer");
  }

  /** Rejects weak, expensive and malformed keys, but accepts a valid key with a leading zero. */
  @Test
  void keysOfUnsupportedSizeOrTypeAreRejected() throws Exception {
    SplittableRandom random = new SplittableRandom(6);
    for (int bits : new int[] {1_024, 16_384}) {
      byte[] spki = rsa(bits, random);
      assertThirdRejected(
          bits < 2_048 ? "upgrade.bad_identity" : "upgrade.malformed_handshake",
          noise -> noise.third(RawNoiseHandshake.payload(key(0, spki), new byte[bits / 8])));
    }
    assertThirdRejected(
        "upgrade.bad_identity",
        noise -> noise.third(RawNoiseHandshake.payload(key(4, new byte[32]), new byte[64])));
    assertThirdRejected(
        "upgrade.bad_identity",
        noise -> noise.third(RawNoiseHandshake.payload(key(1, new byte[31]), new byte[64])));
    assertThirdRejected(
        "upgrade.bad_identity",
        noise -> noise.third(RawNoiseHandshake.payload(key(1, new byte[32]), new byte[64])));
    assertThirdRejected(
        "upgrade.bad_identity",
        noise -> noise.third(RawNoiseHandshake.payload(key(2, new byte[33]), new byte[70])));
    assertThirdRejected(
        "upgrade.bad_identity",
        noise -> noise.third(RawNoiseHandshake.payload(key(3, new byte[91]), new byte[70])));
    assertThirdRejected(
        "upgrade.bad_identity",
        noise -> noise.third(RawNoiseHandshake.payload(new byte[0], new byte[0])));
    try (HostilePeer peer =
        HostilePeer.dial(RawSocket.dial(fixture.address()), leadingZero(random))) {
      HardeningFixture.assertPingWorks(peer);
    }
  }

  /** The payloads have nested groups, unknown fields, or one field thousands of times. */
  @Test
  void payloadsAreScannedBeforeDecoding() throws IOException {
    RawProtobuf groups = RawProtobuf.message();
    RawProtobuf unknown = RawProtobuf.message();
    RawProtobuf repeated = RawProtobuf.message();
    for (int i = 0; i < 20_000; i++) {
      groups.tag(9, 3);
      unknown.number(15, 1);
    }
    for (int i = 0; i < 10_000; i++) {
      repeated.bytes(4, new byte[2]);
    }
    for (RawProtobuf payload : new RawProtobuf[] {groups, unknown, repeated}) {
      KamonCounters counters = fixture.newCounters();
      try (RawSocket wire = RawSocket.dial(fixture.address()).negotiateNoise()) {
        third(wire, noise -> noise.third(payload.toArray()));
        wire.readToEnd();
      }
      Wait.until(
          "the failure is counted",
          () ->
              counters.since("upgrade.bad_identity") + counters.since("upgrade.malformed_handshake")
                  > 0);
    }
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  /** This also applies to another process with the same key. */
  @Test
  void connectionToTheOwnPeerIdIsRejected() {
    for (Multiaddr own : List.of(fixture.address(), fixture.address().withoutPeerId())) {
      assertThatThrownBy(() -> Wait.value(fixture.victim.connect(own)))
          .cause()
          .isInstanceOf(KaikuException.class)
          .hasMessageContaining("this peer itself");
    }
    assertThat(Wait.value(fixture.victim.peers()))
        .extracting(RemotePeer::id)
        .doesNotContain(fixture.victim.id());

    Identity key = Identity.generate(KeyType.ED25519, new SecureRandom());
    try (Peer owner = Peer.builder().open().identity(key).listen("127.0.0.1:0").startBlocking();
        Peer thief = Peer.builder().open().identity(key).startBlocking()) {
      Multiaddr address = owner.addresses().getFirst().withoutPeerId();
      assertThatThrownBy(() -> Wait.value(thief.connect(address)))
          .hasMessageContaining("another process with the same key");
      assertThat(Wait.value(owner.peers())).isEmpty();
    }
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  private static void assertThirdRejected(String counter, MessageFactory third) throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (RawSocket wire = RawSocket.dial(fixture.address()).negotiateNoise()) {
      third(wire, third);
      wire.readToEnd();
    }
    counters.awaitIncrement(counter);
  }

  private static void third(RawSocket wire, MessageFactory third) throws IOException {
    RawNoiseHandshake noise = new RawNoiseHandshake();
    wire.writeMessage(noise.first());
    noise.readSecond(wire.readMessage());
    wire.writeMessage(third.of(noise));
  }

  /**
   * Makes the victim dial a responder that sends this second message, and checks that the dial
   * fails.
   */
  private static void assertSecondRejected(MessageFactory second) throws Exception {
    try (ServerSocket listening = new ServerSocket(0, 8, InetAddress.getLoopbackAddress())) {
      var dial = fixture.victim.connect("/ip4/127.0.0.1/tcp/" + listening.getLocalPort());
      try (RawSocket wire = new RawSocket(listening.accept())) {
        handshake(wire, second);
        wire.readToEnd();
      }
      assertThatThrownBy(() -> Wait.value(dial))
          .cause()
          .isInstanceOf(KaikuException.Unreachable.class);
    }
  }

  private static void handshake(RawSocket wire, MessageFactory second) throws IOException {
    wire.expect(RawSocket.MULTISTREAM);
    wire.expect(RawSocket.NOISE);
    wire.write(RawSocket.line(RawSocket.MULTISTREAM), RawSocket.line(RawSocket.NOISE));
    RawNoiseHandshake noise = new RawNoiseHandshake();
    noise.readFirst(wire.readMessage());
    wire.writeMessage(second.of(noise));
  }

  private static byte[] flipped(byte[] message, int at) {
    byte[] corrupted = message.clone();
    corrupted[Math.floorMod(at, corrupted.length)] ^= 4;
    return corrupted;
  }

  private static byte[] key(int type, byte[] data) {
    return RawProtobuf.message().number(1, type).bytes(2, data).toArray();
  }

  private static byte[] rsa(int bits, SplittableRandom random) throws Exception {
    byte[] number = new byte[bits / 8];
    random.nextBytes(number);
    number[0] |= (byte) 0x80;
    number[number.length - 1] |= 1;
    var spec = new RSAPublicKeySpec(new BigInteger(1, number), BigInteger.valueOf(65_537));
    return KeyFactory.getInstance("RSA").generatePublic(spec).getEncoded();
  }

  /** Returns an identity whose public key starts with a zero byte. */
  private static Identity leadingZero(SplittableRandom random) {
    byte[] seed = new byte[32];
    while (true) {
      random.nextBytes(seed);
      Identity identity = Identity.ed25519(Bytes.copyOf(Arrays.copyOf(seed, 32)));
      if (identity.publicKey().data().at(0) == 0) {
        return identity;
      }
    }
  }
}
