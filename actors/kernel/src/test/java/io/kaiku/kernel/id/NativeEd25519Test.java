package io.kaiku.kernel.id;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Mutator;
import io.kaiku.kernel.crypto.NativeCrypto;
import java.security.Provider;
import java.security.Security;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.bouncycastle.math.ec.rfc8032.Ed25519;
import org.junit.jupiter.api.Test;

/** JCA providers must sign and verify exactly as BouncyCastle does. */
class NativeEd25519Test {
  private static final Bytes SEED = Bytes.fromHex("09".repeat(32));
  private static final Bytes MESSAGE = Bytes.utf8("a message");

  private final Identity identity = Identity.ed25519(SEED);
  private final Bytes signature = identity.sign(MESSAGE);

  @Test
  void jdkProviderMatchesBouncyCastle() {
    check(Security.getProvider("SunEC"));
  }

  /** The test class path contains the provider only for Linux on x86-64. */
  @Test
  void correttoProviderMatchesBouncyCastle() throws ReflectiveOperationException {
    assumeTrue(
        System.getProperty("os.name").equals("Linux")
            && System.getProperty("os.arch").equals("amd64"));
    String name = "com.amazon.corretto.crypto.provider.AmazonCorrettoCryptoProvider";
    check(Class.forName(name).asSubclass(Provider.class).getDeclaredConstructor().newInstance());
  }

  @Test
  void conscryptMatchesBouncyCastle() {
    NativeCrypto.load();
    check(Objects.requireNonNull(NativeCrypto.ciphers()));
  }

  @Test
  void aMessageOfAnyLengthIsSignedAndVerified() {
    NativeCrypto.load();
    for (int size : new int[] {1 << 20, (1 << 20) + 1, 3 << 20}) {
      Bytes message = Bytes.wrap(new byte[size]);
      assertThat(identity.publicKey().verify(message, identity.sign(message)))
          .as("%d bytes", size)
          .isTrue();
    }
  }

  private static Bytes signWithBouncyCastle(Bytes message) {
    byte[] signed = new byte[Ed25519.SIGNATURE_SIZE];
    Ed25519.sign(SEED.toArray(), 0, message.toArray(), 0, message.size(), signed, 0);
    return Bytes.wrap(signed);
  }

  private void check(Provider provider) {
    UnaryOperator<Bytes> signer = NativeEd25519.signer(provider, SEED);
    assertThat(signer.apply(MESSAGE)).isEqualTo(signature);
    List<Bytes> messages =
        IntStream.range(0, 100).mapToObj(i -> Bytes.utf8("m".repeat(i))).toList();
    assertThat(messages.parallelStream().map(signer))
        .containsExactlyElementsOf(
            messages.stream().map(NativeEd25519Test::signWithBouncyCastle).toList());
    SignatureAlgorithm.Verifier verifier =
        NativeEd25519.verifier(provider, identity.publicKey().data());
    assertThat(verifier.verify(MESSAGE, signature)).isTrue();
    assertThat(verifier.verify(Bytes.EMPTY, signature)).isFalse();
    assertThat(messages)
        .allMatch(message -> verifier.verify(message, signWithBouncyCastle(message)));
    Mutator mutator = new Mutator(7);
    for (int i = 0; i < 300; i++) {
      Bytes mutated = mutator.mutate(signature);
      assertThat(verifier.verify(MESSAGE, mutated)).isEqualTo(mutated.equals(signature));
    }
  }
}
