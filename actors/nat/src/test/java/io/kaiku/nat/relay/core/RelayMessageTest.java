package io.kaiku.nat.relay.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.relay.core.RelayMessage.Call;
import io.kaiku.nat.relay.core.RelayMessage.Connect;
import io.kaiku.nat.relay.core.RelayMessage.Joined;
import io.kaiku.nat.relay.core.RelayMessage.Refused;
import io.kaiku.nat.relay.core.RelayMessage.Reserve;
import io.kaiku.nat.relay.core.RelayMessage.Reserved;
import io.kaiku.nat.relay.core.RelayMessage.Status;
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
  void messagesComeBackAsTheyWere() throws MalformedException {
    List<Multiaddr> addresses = List.of(Multiaddr.of("/ip4/192.0.2.1/tcp/4001"));
    Bytes voucher = Voucher.sign(RELAY, PEER, NOW + 60);
    for (RelayMessage message :
        List.of(
            new Reserve(),
            new Connect(PEER),
            new Reserved(3_600, addresses, voucher, LIMIT),
            new Reserved(3_600, List.of(), Bytes.EMPTY, CircuitLimit.NONE),
            new Joined(LIMIT, 0),
            new Refused(Status.NO_RESERVATION))) {
      assertThat(RelayMessage.ofHop(message.hop(NOW), NOW)).isEqualTo(message);
    }
    for (RelayMessage message :
        List.of(
            new Call(PEER, LIMIT),
            new Call(PEER, CircuitLimit.NONE),
            new Joined(CircuitLimit.NONE, 0),
            new Refused(Status.PERMISSION_DENIED))) {
      assertThat(RelayMessage.ofStop(message.stop())).isEqualTo(message);
    }
  }

  /** Proto2 has the type required, and go sends and wants it even if it is 0. */
  @Test
  void theTypeIsAlwaysThere() {
    assertThat(new Reserve().hop(NOW)).isEqualTo(Bytes.fromHex("0800"));
  }

  @Test
  void garbageIsRefused() {
    assertThatThrownBy(() -> RelayMessage.ofHop(Bytes.EMPTY, NOW))
        .isInstanceOf(MalformedException.class);
    assertThatThrownBy(() -> RelayMessage.ofHop(Bytes.fromHex("0801"), NOW))
        .as("a connect without a peer")
        .isInstanceOf(MalformedException.class);
    Random random = new Random(1);
    for (int i = 0; i < 100_000; i++) {
      byte[] noise = new byte[random.nextInt(64)];
      random.nextBytes(noise);
      try {
        RelayMessage.ofHop(Bytes.wrap(noise), NOW);
        RelayMessage.ofStop(Bytes.wrap(noise));
      } catch (MalformedException expected) {
        assertThat(expected).hasMessageMatching("(?s).+");
      }
    }
  }

  @Test
  void aVoucherIsOfOneRelayForOnePeerAndForSomeTime() throws MalformedException {
    Bytes voucher = Voucher.sign(RELAY, PEER, NOW + 60);

    Voucher.check(voucher, RELAY.peerId(), PEER, NOW);

    assertThatThrownBy(() -> Voucher.check(voucher, PEER, PEER, NOW))
        .hasMessageContaining("not from this relay");
    assertThatThrownBy(() -> Voucher.check(voucher, RELAY.peerId(), RELAY.peerId(), NOW))
        .hasMessageContaining("not for this peer");
    assertThatThrownBy(() -> Voucher.check(voucher, RELAY.peerId(), PEER, NOW + 61))
        .hasMessageContaining("has ended");
  }
}
