package io.kaiku.kernel.id;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Mutator;
import io.kaiku.kernel.text.Pem;
import java.io.IOException;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Private keys that OpenSSL and OpenSSH wrote, compared with the public keys that they export. */
class KeyImportTest {
  private static final Bytes MESSAGE = Bytes.utf8("message");

  @ParameterizedTest
  @CsvSource({
    "ed25519.pem,            ed25519.pub,     ED25519",
    "ed25519.der,            ed25519.pub,     ED25519",
    "ed25519-encrypted.pem,  ed25519.pub,     ED25519",
    "rsa.pem,                rsa.pub,         RSA",
    "rsa-pkcs1.pem,          rsa.pub,         RSA",
    "p256.pem,               p256.pub,        ECDSA",
    "p256.der,               p256.pub,        ECDSA",
    "p256-sec1.pem,          p256.pub,        ECDSA",
    "secp256k1.pem,          secp256k1.pub,   SECP256K1",
    "secp256k1-explicit.pem, secp256k1.pub,   SECP256K1",
    "ssh-ed25519,            ssh-ed25519.pub, ED25519",
    "ssh-ed25519-encrypted,  ssh-ed25519.pub, ED25519",
    "ssh-ecdsa,              ssh-ecdsa.pub,   ECDSA",
    "ssh-rsa,                ssh-rsa.pub,     RSA"
  })
  void anImportedKeySignsForItsPublicKey(String name, String publicName, KeyType type)
      throws Exception {
    char[] password = name.contains("encrypted") ? "horse".toCharArray() : null;
    PublicKey expected = publicKey(publicName, type);

    Identity identity = KeyFiles.decode(resource(name), password);

    assertThat(identity.publicKey()).isEqualTo(expected);
    assertThat(expected.verify(MESSAGE, identity.sign(MESSAGE))).isTrue();
    assertThat(Identity.decode(identity.encoded()).peerId()).isEqualTo(identity.peerId());
  }

  @Test
  void pemSurvivesEditorsAndVariables() throws Exception {
    String pem = resource("p256.pem").utf8();
    var variants =
        List.of(
            Bytes.utf8("\uFEFF" + pem.replace("\n", "\r\n")),
            Bytes.wrap(("\uFEFF" + pem).getBytes(UTF_16LE)),
            Bytes.fromHex("23fc0a").concat(Bytes.utf8(pem)),
            Bytes.utf8(pem.indent(4)),
            Bytes.utf8(pem.replace('\n', ' ')),
            Bytes.utf8(resource("p256.pub").utf8().strip() + pem));

    for (Bytes variant : variants) {
      assertThat(KeyFiles.decode(variant, null).publicKey())
          .isEqualTo(publicKey("p256.pub", KeyType.ECDSA));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "ed25519-encrypted.pem,     ,      give its password",
    "ssh-ed25519-encrypted,     ,      give its password",
    "ed25519-encrypted.pem,     wrong, the password is wrong",
    "ssh-ed25519-encrypted,     wrong, the password is wrong",
    "p256-legacy-encrypted.pem, horse, openssl pkcs8 -topk8",
    "p384.pem,                  ,      curve is unsupported",
    "x25519.pem,                ,      curve is unsupported",
    "rsa-1024.pem,              ,      has 1024 bits",
    "ed25519.pub,               ,      a PUBLIC KEY but no private key",
    "ssh-ed25519.pub,           ,      a public SSH key",
    "README.md,                 ,      'not a libp2p, OpenSSL or OpenSSH private key'"
  })
  void anUnusableKeyIsRejectedWithItsCause(String name, String password, String cause) {
    assertThatThrownBy(
            () -> KeyFiles.decode(resource(name), password == null ? null : password.toCharArray()))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining(cause);
  }

  @Test
  void twoKeysAreAmbiguous() throws IOException {
    Bytes both = resource("p256.pem").concat(resource("ed25519.pem"));

    assertThatThrownBy(() -> KeyFiles.decode(both, null)).hasMessageContaining("2 private keys");
  }

  @ParameterizedTest
  @ValueSource(strings = {"ed25519.pem", "p256-sec1.pem", "ssh-ed25519", "ssh-ecdsa"})
  void aMutatedKeyIsRejectedOrConsistent(String name) throws Exception {
    Bytes file = resource(name);
    Pem block = Pem.parse(file).getLast();
    var mutator = new Mutator(1);
    for (int i = 0; i < 200; i++) {
      String body = Base64.getEncoder().encodeToString(mutator.mutate(block.content()).toArray());
      String pem =
          "-----BEGIN "
              + block.label()
              + "-----\n"
              + body
              + "\n-----END "
              + block.label()
              + "-----";
      try {
        Identity identity =
            KeyFiles.decode(i % 2 == 0 ? Bytes.utf8(pem) : mutator.mutate(file), null);
        assertThat(identity.publicKey().verify(MESSAGE, identity.sign(MESSAGE))).isTrue();
      } catch (MalformedException e) {
        assertThat(e.getMessage()).as("mutation %d", i).isNotBlank().doesNotContain("null");
      }
    }
  }

  private static PublicKey publicKey(String name, KeyType type)
      throws IOException, MalformedException {
    Bytes file = resource(name);
    Bytes encoded =
        file.startsWith(Bytes.utf8("ssh-"))
            ? Bytes.wrap(Base64.getDecoder().decode(file.utf8().split(" ")[1]))
            : Pem.parse(file).getFirst().content();
    int end = encoded.size();
    return PublicKey.of(
        type,
        switch (type) {
          case RSA, ECDSA -> encoded;
          case ED25519 -> encoded.slice(end - 32);
          case SECP256K1 -> // the compressed point: the parity of y, then x
              Bytes.wrap(new byte[] {(byte) (2 + (encoded.at(end - 1) & 1))})
                  .concat(encoded.slice(end - 64, end - 32));
        });
  }

  private static Bytes resource(String name) throws IOException {
    try (var in = KeyImportTest.class.getResourceAsStream("imported/" + name)) {
      return Bytes.wrap(in.readAllBytes());
    }
  }
}
