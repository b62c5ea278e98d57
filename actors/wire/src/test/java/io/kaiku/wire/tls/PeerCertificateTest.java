package io.kaiku.wire.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.crypto.NativeCrypto;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.wire.WireException;
import java.io.ByteArrayInputStream;
import java.security.SecureRandom;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class PeerCertificateTest {
  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");
  private static final Identity IDENTITY =
      Identity.generate(KeyType.ED25519, new SplittableRandom(1));

  private static X509Certificate certificate(Identity identity) {
    return PeerCertificate.of(identity, "staging", new SecureRandom()).certificate();
  }

  private static X509Certificate[] chain(X509Certificate... chain) {
    return chain;
  }

  @ParameterizedTest
  @EnumSource(KeyType.class)
  void verifiesIdentityAndNetworkName(KeyType type) throws WireException {
    var identity = Identity.generate(type, new SecureRandom());

    var verified = PeerCertificate.verify(chain(certificate(identity)), NOW);

    assertThat(verified.key()).isEqualTo(identity.publicKey());
    assertThat(verified.network()).isEqualTo("staging");
  }

  @Test
  void rejectsChainsAndCertificatesOutsideTheirValidity() {
    var own = certificate(IDENTITY);
    assertThatThrownBy(() -> PeerCertificate.verify(chain(own, own), NOW))
        .hasMessageContaining("not 2");
    assertThatThrownBy(() -> PeerCertificate.verify(chain(), NOW)).hasMessageContaining("not 0");
    for (var time : new String[] {"1969-12-31T23:59:59Z", "4096-01-01T00:00:01Z"}) {
      assertThatThrownBy(() -> PeerCertificate.verify(chain(own), Instant.parse(time)))
          .hasMessageContaining("do the clocks of both sides agree?");
    }
  }

  @Test
  void aPeerWhoseClockWasNeverSetAcceptsTheCertificate() throws WireException {
    var verified = PeerCertificate.verify(chain(certificate(IDENTITY)), Instant.EPOCH);

    assertThat(verified.key()).isEqualTo(IDENTITY.publicKey());
  }

  /** A certificate with any flipped bit must be rejected with a {@link WireException}. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void rejectsTamperedCertificates(boolean useNativeCrypto) throws CertificateException {
    if (useNativeCrypto) {
      NativeCrypto.load(); // stays loaded for later tests in this JVM
    }
    byte[] valid = certificate(IDENTITY).getEncoded();
    var factory = CertificateFactory.getInstance("X.509");
    var random = new SplittableRandom(2);
    int read = 0;
    for (int i = 0; i < 3_000; i++) {
      byte[] changed = valid.clone();
      changed[random.nextInt(changed.length)] ^= (byte) (1 << random.nextInt(8));
      X509Certificate tampered;
      try {
        tampered = (X509Certificate) factory.generateCertificate(new ByteArrayInputStream(changed));
      } catch (CertificateException unreadable) {
        continue;
      }
      read++;
      assertThatThrownBy(() -> PeerCertificate.verify(chain(tampered), NOW))
          .isInstanceOf(WireException.class);
    }
    assertThat(read).isGreaterThan(1_000);
  }
}
