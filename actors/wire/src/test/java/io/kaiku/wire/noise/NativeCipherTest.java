package io.kaiku.wire.noise;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.NativeCrypto;
import io.kaiku.wire.WireException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.security.Provider;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import javax.crypto.SecretKey;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The native and Java implementations must interoperate and reject the same input. */
class NativeCipherTest {
  private static final byte[] ASSOCIATED = {1, 2, 3};
  private static final byte[] NO_DATA = {};

  private static Provider provider;

  private final SplittableRandom random = new SplittableRandom(5);
  private final SecretKey key = new SecretKeySpec(random(ChaChaPoly.KEY_SIZE), "ChaCha20");
  private final ChaChaPoly javaCipher = new ChaChaPoly(() -> null);
  private final ChaChaPoly nativeCipher = new ChaChaPoly(() -> provider);

  @BeforeAll
  static void load() {
    NativeCrypto.load();
    provider = Objects.requireNonNull(NativeCrypto.ciphers(), "Conscrypt is on this class path");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 15, 64, 1_000, 65_519})
  void eachDecryptsTheOthersCiphertext(int size) {
    byte[] plain = random(size + ChaChaPoly.TAG_SIZE);
    for (int nonce = 1; nonce < 4; nonce++) {
      byte[] one = plain.clone();
      byte[] other = plain.clone();
      javaCipher.seal(key, nonce, ASSOCIATED, one, 0, size);
      nativeCipher.seal(key, nonce, ASSOCIATED, other, 0, size);
      assertThat(one).isEqualTo(other);
      assertThat(nativeCipher.open(key, nonce, ASSOCIATED, one)).isTrue();
      assertThat(javaCipher.open(key, nonce, ASSOCIATED, other)).isTrue();
      assertThat(Bytes.wrap(one, 0, size)).isEqualTo(Bytes.wrap(plain, 0, size));
      assertThat(Bytes.wrap(other, 0, size)).isEqualTo(Bytes.wrap(plain, 0, size));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 1_000, 65_519})
  void buffersOfEachKindAreSealedInPlace(int size) {
    long nonce = 0;
    for (ByteBuf buffer : List.of(Unpooled.buffer(), Unpooled.directBuffer())) {
      nonce++;
      byte[] plain = random(size);
      for (ChaChaPoly cipher : List.of(javaCipher, nativeCipher)) {
        buffer.clear().writeShort(0).writeBytes(plain).writeZero(ChaChaPoly.TAG_SIZE);
        cipher.seal(key, nonce, buffer, 2, size);
        byte[] sealed = new byte[size + ChaChaPoly.TAG_SIZE];
        buffer.getBytes(2, sealed);
        assertThat(javaCipher.open(key, nonce, NO_DATA, sealed)).isTrue();
        assertThat(Bytes.wrap(sealed, 0, size)).isEqualTo(Bytes.wrap(plain));
      }
      buffer.release();
    }
  }

  @Test
  void rejectsTamperedCiphertext() {
    for (int i = 0; i < 100; i++) {
      byte[] text = random(50 + ChaChaPoly.TAG_SIZE);
      nativeCipher.seal(key, i, NO_DATA, text, 0, 50);
      text[random.nextInt(text.length)] ^= (byte) (1 << random.nextInt(Byte.SIZE));
      assertThat(nativeCipher.open(key, i, NO_DATA, text)).isFalse();
    }
  }

  @Test
  void theSharedSecretIsTheSame() throws WireException {
    byte[] scalar = random(X25519.SIZE);
    DhKeyPair nativeKeys = new DhKeyPair(new X25519(() -> provider), scalar);
    DhKeyPair javaKeys = new DhKeyPair(new X25519(() -> null), scalar);
    assertThat(nativeKeys.publicKey()).isEqualTo(javaKeys.publicKey());
    for (int i = 0; i < 100; i++) {
      Bytes other = Bytes.wrap(random(X25519.SIZE));
      assertThat(nativeKeys.agree(other)).isEqualTo(javaKeys.agree(other));
    }
  }

  @Test
  void rejectsALowOrderPoint() {
    DhKeyPair nativeKeys = DhKeyPair.generate(new X25519(() -> provider), random);
    Bytes zero = Bytes.wrap(new byte[DhKeyPair.SIZE]);
    assertThatExceptionOfType(WireException.class)
        .isThrownBy(() -> nativeKeys.agree(zero))
        .withMessageContaining("low order");
  }

  private byte[] random(int size) {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    return bytes;
  }
}
