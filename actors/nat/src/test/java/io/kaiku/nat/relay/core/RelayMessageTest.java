package io.kaiku.nat.relay.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.relay.core.RelayMessage.Connected;
import io.kaiku.nat.relay.core.RelayMessage.HopConnect;
import io.kaiku.nat.relay.core.RelayMessage.Refused;
import io.kaiku.nat.relay.core.RelayMessage.Reserve;
import io.kaiku.nat.relay.core.RelayMessage.Reserved;
import io.kaiku.nat.relay.core.RelayMessage.Status;
import io.kaiku.nat.relay.core.RelayMessage.StopConnect;
import java.security.SecureRandom;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RelayMessageTest {
  private static final Identity RELAY = Identity.generate(KeyType.ED25519, new SecureRandom());
  private static final PeerId PEER =
      Identity.generate(KeyType.ED25519, new SecureRandom()).peerId();
  private static final CircuitLimit LIMIT = new CircuitLimit(120, 131_072);
  private static final long NOW = 1_800_000_000;

  @Test
  void messagesSurviveARoundTrip() throws MalformedException {
    List<Multiaddr> addresses = List.of(Multiaddr.of("/ip4/192.0.2.1/tcp/4001"));
    Bytes voucher = Voucher.sign(RELAY, PEER, NOW + 60);
    for (RelayMessage message :
        List.of(
            new Reserve(),
            new HopConnect(PEER),
            new Reserved(3_600, addresses, voucher, LIMIT),
            new Reserved(3_600, List.of(), Bytes.EMPTY, CircuitLimit.NONE),
            new Connected(LIMIT, 0),
            new Refused(Status.NO_RESERVATION))) {
      assertThat(RelayMessage.decodeHop(message.encodeHop(NOW), NOW)).isEqualTo(message);
    }
    for (RelayMessage message :
        List.of(
            new StopConnect(PEER, LIMIT),
            new StopConnect(PEER, CircuitLimit.NONE),
            new Connected(CircuitLimit.NONE, 0),
            new Refused(Status.PERMISSION_DENIED))) {
      assertThat(RelayMessage.decodeStop(message.encodeStop())).isEqualTo(message);
    }
  }

  /** go-libp2p sends the type even if it is 0, and requires it. */
  @Test
  void theTypeIsAlwaysEncoded() {
    assertThat(new Reserve().encodeHop(NOW)).isEqualTo(Bytes.fromHex("0800"));
  }

  @Test
  void randomBytesAreRejected() {
    assertThatThrownBy(() -> RelayMessage.decodeHop(Bytes.EMPTY, NOW))
        .isInstanceOf(MalformedException.class);
    assertThatThrownBy(() -> RelayMessage.decodeHop(Bytes.fromHex("0801"), NOW))
        .as("a connect without a peer")
        .isInstanceOf(MalformedException.class);
    Random random = new Random(1);
    for (int i = 0; i < 100_000; i++) {
      byte[] noise = new byte[random.nextInt(64)];
      random.nextBytes(noise);
      try {
        RelayMessage.decodeHop(Bytes.wrap(noise), NOW);
        RelayMessage.decodeStop(Bytes.wrap(noise));
      } catch (MalformedException expected) {
        assertThat(expected).hasMessageMatching("(?s).+");
      }
    }
  }

  @Test
  void aVoucherIsBoundToItsRelayPeerAndExpiry() throws MalformedException {
    Bytes voucher = Voucher.sign(RELAY, PEER, NOW + 60);

    Voucher.verify(voucher, RELAY.peerId(), PEER, NOW);

    assertThatThrownBy(() -> Voucher.verify(voucher, PEER, PEER, NOW))
        .hasMessageContaining("not from this relay");
    assertThatThrownBy(() -> Voucher.verify(voucher, RELAY.peerId(), RELAY.peerId(), NOW))
        .hasMessageContaining("not for this peer");
    assertThatThrownBy(() -> Voucher.verify(voucher, RELAY.peerId(), PEER, NOW + 61))
        .hasMessageContaining("has expired");
  }
}
