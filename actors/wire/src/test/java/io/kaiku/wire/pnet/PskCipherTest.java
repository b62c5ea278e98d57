package io.kaiku.wire.pnet;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.security.SecureRandom;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PskCipherTest {
  private static final SecureRandom RANDOM = new SecureRandom();
  private static final NetworkKey OLD = NetworkKey.generate(new SplittableRandom(1));
  private static final NetworkKey NEW = NetworkKey.generate(new SplittableRandom(2));
  private static final NetworkKey FOREIGN = NetworkKey.generate(new SplittableRandom(3));
  private static final Bytes HELLO = Bytes.utf8("\u0013/multistream/1.0.0\n\u0007/noise\n");

  /** Uses output of go-libp2p (p2p/net/pnet) for the key 00 01 … 1f and the nonce 64 65 … 7b. */
  @ParameterizedTest
  @ValueSource(ints = {1, 7, 23, 24, 43, 44, 45, 1_000})
  void decryptsOutputOfGoLibp2p(int chunkSize) throws Exception {
    Bytes written =
        Bytes.fromHex(
            "6465666768696a6b6c6d6e6f707172737475767778797a7b"
                + "7b529294468e369c0a7d8e783043e8bcc4bb42dc1e6def8ca10cde442106932c"
                + "02b999c93ab6cee9b0fd23943784a3183eaa38a7e4a64b1ba60c42940a8bc988"
                + "a86ff4184f379be4f51617620013dd65c190ae181286395f03e15304dbb29e64"
                + "438b4c6dc83c488ab98f1ff240c3ed9354978d07a7ff7b02929b892778e6e5c6");
    String digits = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
    List<NetworkKey> keys = NetworkKey.parse("/key/swarm/psk/1.0.0/\n/base16/\n" + digits);
    PskCipher cipher = new PskCipher(Role.RESPONDER, keys, RANDOM);

    assertThat(read(cipher, written, chunkSize)).isEqualTo(HELLO.concat(Bytes.wrap(new byte[100])));
  }

  @Test
  void responderIdentifiesTheKeyAndRespondsWithIt() throws WireException {
    PskCipher dialer = new PskCipher(Role.INITIATOR, List.of(OLD, NEW), RANDOM);
    PskCipher listener = new PskCipher(Role.RESPONDER, List.of(NEW, OLD), RANDOM);
    assertThat(listener.key()).isNull();

    Bytes sent = dialer.nonce().concat(encrypt(dialer, HELLO), encrypt(dialer, HELLO));
    assertThat(read(listener, sent, 50)).isEqualTo(HELLO.concat(HELLO));
    assertThat(listener.key()).isEqualTo(OLD);
    Bytes response = listener.nonce().concat(encrypt(listener, HELLO));
    assertThat(read(dialer, response, 5)).isEqualTo(HELLO);
  }

  @Test
  void eachConnectionHasItsOwnNonceAndCiphertext() {
    PskCipher first = new PskCipher(Role.INITIATOR, List.of(OLD), RANDOM);
    PskCipher second = new PskCipher(Role.INITIATOR, List.of(OLD), RANDOM);

    assertThat(first.nonce()).isNotEqualTo(second.nonce());
    assertThat(encrypt(first, HELLO)).isNotEqualTo(HELLO).isNotEqualTo(encrypt(second, HELLO));
  }

  @Test
  void rejectsAnUnknownKey() {
    PskCipher outsider = new PskCipher(Role.INITIATOR, List.of(FOREIGN, OLD), RANDOM);
    assertRejected(outsider.nonce().concat(encrypt(outsider, HELLO)));
  }

  @Test
  void rejectsAnUnencryptedConnection() {
    assertRejected(HELLO.concat(HELLO));
  }

  @Test
  void aFileMayContainSeveralKeys() throws MalformedException {
    assertThat(NetworkKey.parse(NEW.encoded() + OLD.encoded())).containsExactly(NEW, OLD);
    assertThat(NetworkKey.parse(NEW.encoded().replace("\n", "\r\n"))).containsExactly(NEW);
    assertThat(NEW.toString()).doesNotContain(NEW.encoded().lines().toList().getLast());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "/key/swarm/psk/1.0.0/\n/base16/\n",
        "/key/swarm/psk/1.0.0/\n/base16/\n0102\n",
        "/key/swarm/psk/1.0.0/\n/base64/\nAAAA\n",
        "0000000000000000000000000000000000000000000000000000000000000000"
      })
  void rejectsInvalidKeyFiles(String text) {
    assertThatThrownBy(() -> NetworkKey.parse(text)).isInstanceOf(MalformedException.class);
    assertThatThrownBy(() -> NetworkKey.parse(OLD.encoded() + text + "x"))
        .isInstanceOf(MalformedException.class);
    assertThatThrownBy(() -> NetworkKey.parse(OLD.encoded().repeat(NetworkKey.MAX_KEYS + 1)))
        .isInstanceOf(MalformedException.class);
  }

  private static void assertRejected(Bytes sent) {
    PskCipher listener = new PskCipher(Role.RESPONDER, List.of(NEW, OLD), RANDOM);
    assertThatThrownBy(() -> read(listener, sent, 1_000))
        .isInstanceOfSatisfying(
            WireException.class, e -> assertThat(e.fault()).isEqualTo(Fault.FOREIGN_NETWORK));
    assertThat(listener.key()).isNull();
  }

  private static Bytes encrypt(PskCipher cipher, Bytes plain) {
    ByteBuf buffer = Unpooled.directBuffer().writeBytes(plain.toArray());
    cipher.encrypt(buffer);
    return drain(buffer);
  }

  /** Decrypts the bytes in chunks of the given size. */
  private static Bytes read(PskCipher cipher, Bytes received, int chunkSize) throws WireException {
    Bytes all = Bytes.EMPTY;
    for (int at = 0; at < received.size(); at += chunkSize) {
      Bytes next = received.slice(at, Math.min(received.size(), at + chunkSize));
      ByteBuf buffer = Unpooled.directBuffer().writeBytes(next.toArray());
      all = all.concat(cipher.decrypt(buffer), drain(buffer));
    }
    return all;
  }

  private static Bytes drain(ByteBuf buffer) {
    byte[] bytes = new byte[buffer.readableBytes()];
    buffer.readBytes(bytes).release();
    return Bytes.wrap(bytes);
  }
}
