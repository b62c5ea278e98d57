package io.kaiku.kernel.crypto;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Uses the test vector A.2.1 of RFC 9180. */
class HpkeKeyPairTest {
  private static final HpkeKeyPair RECIPIENT =
      new HpkeKeyPair(hex("1ac01f181fdf9f352797655161c58b75c656a6cc2716dcb66372da835542e1df"));
  private static final Bytes EPHEMERAL =
      hex("909a9b35d3dc4713a5e72a4da274b55d3d3821a37e5d099e74a647db583a904b");
  private static final Bytes INFO = Bytes.utf8("Ode on a Grecian Urn");
  private static final Bytes ASSOCIATED = Bytes.utf8("Count-0");
  private static final Bytes MESSAGE = Bytes.utf8("Beauty is truth, truth beauty");
  private static final Bytes SEALED =
      hex(
          "1afa08d3dec047a643885163f1180476fa7ddb54c6a8029ea33f95796bf2ac4a"
              + "1c5250d8034ec2b784ba2cfd69dbdb8af406cfe3ff938e131f0def8c8b60b4db"
              + "21993c62ce81883d2dd1b51a28");

  private static Bytes hex(String digits) {
    return Bytes.wrap(HexFormat.of().parseHex(digits));
  }

  @Test
  void sealsAndOpensTheVector() throws MalformedException {
    ByteBuffer ephemeral = ByteBuffer.wrap(EPHEMERAL.toArray()).order(ByteOrder.LITTLE_ENDIAN);

    assertThat(
            HpkeKeyPair.seal(RECIPIENT.publicKey(), INFO, ASSOCIATED, MESSAGE, ephemeral::getLong))
        .isEqualTo(SEALED);
    assertThat(RECIPIENT.open(INFO, ASSOCIATED, SEALED)).isEqualTo(MESSAGE);
  }

  @Test
  void everyAlteredOrTruncatedMessageIsRejected() {
    for (int at = 0; at < SEALED.size(); at++) {
      byte[] altered = SEALED.toArray();
      altered[at] ^= 1;
      for (Bytes sealed : List.of(Bytes.wrap(altered), SEALED.slice(0, at))) {
        assertThatThrownBy(() -> RECIPIENT.open(INFO, ASSOCIATED, sealed))
            .isInstanceOf(MalformedException.class);
      }
    }
    assertThatThrownBy(() -> RECIPIENT.open(INFO, INFO, SEALED))
        .isInstanceOf(MalformedException.class);
  }

  @Test
  void keysOfLowOrderOrOfAnotherSizeAreRejected() {
    Bytes zero = Bytes.wrap(new byte[HpkeKeyPair.KEY_BYTES]);

    for (Bytes key : List.of(zero, zero.slice(1), Bytes.EMPTY, SEALED)) {
      assertThatThrownBy(
              () -> HpkeKeyPair.seal(key, INFO, ASSOCIATED, MESSAGE, new SplittableRandom(1)))
          .isInstanceOf(MalformedException.class);
    }
    assertThatThrownBy(() -> RECIPIENT.open(INFO, ASSOCIATED, zero.concat(SEALED)))
        .isInstanceOf(MalformedException.class);
  }
}
