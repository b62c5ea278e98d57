package io.kaiku.webtransport;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.webtransport.CertificateSchedule.Certificates;
import java.security.GeneralSecurityException;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.HashSet;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class CertificateScheduleTest {
  private static final Instant START = Instant.parse("2027-01-01T00:00:00Z");
  private static final Identity PEER = Identity.ed25519(Bytes.wrap(new byte[32]));

  private static Certificates at(Identity identity, Instant time) {
    return new CertificateSchedule(identity, CertificateSchedule.PERIOD, () -> time).now();
  }

  /** Another value means that an upgrade invalidates the addresses that pages have stored. */
  @Test
  void theAddressDependsOnlyOnTheKeyAndTheTime() {
    assertThat(at(PEER, START).advertised())
        .hasToString(
            "/certhash/uEiCLkCiFr3z0xmOtBEMbpsCxEVde7ZHmlkCo44DPfhmIgQ"
                + "/certhash/uEiB1jMpcCss9fwA_6ySBgd1OyqcwjXX7Y-I2jTuW2limQw");
  }

  @ParameterizedTest
  @EnumSource(names = {"ED25519", "SECP256K1", "ECDSA"})
  void aBrowserAcceptsTheCertificate(KeyType type) throws GeneralSecurityException {
    var current = at(Identity.generate(type, new SplittableRandom(1)), START).current();
    X509Certificate certificate = current.certificate();

    certificate.verify(certificate.getPublicKey());
    assertThat(
            Duration.between(
                certificate.getNotBefore().toInstant(), certificate.getNotAfter().toInstant()))
        .isEqualTo(Duration.ofDays(14));
    assertThat(current.hash().value().slice(2))
        .isEqualTo(Sha256.of(Bytes.wrap(certificate.getEncoded())));
    Signature signature = Signature.getInstance("SHA256withECDSA");
    signature.initSign(current.key());
    byte[] signed = signature.sign();
    signature.initVerify(certificate);
    assertThat(signature.verify(signed)).isTrue();
  }

  @Test
  void anAddressLastsForAtLeastOnePeriodDespiteClockSkew() throws GeneralSecurityException {
    SplittableRandom random = new SplittableRandom(7);
    for (int i = 0; i < 20; i++) {
      Instant published = START.plusSeconds(random.nextLong(Duration.ofDays(3_650).toSeconds()));
      Instant dialed =
          published.plusSeconds(
              i % 2 == 0
                  ? CertificateSchedule.PERIOD.toSeconds()
                  : random.nextLong(CertificateSchedule.PERIOD.toSeconds()));
      var hashes = at(PEER, published).advertised().components();
      Certificates served = at(PEER, dialed);

      assertThat(hashes).contains(served.current().hash());
      assertThat(served.confirmed()).containsAll(hashes.stream().map(Component::value).toList());
      served
          .current()
          .certificate()
          .checkValidity(Date.from(dialed.minus(CertificateSchedule.MARGIN)));
      served
          .current()
          .certificate()
          .checkValidity(Date.from(dialed.plus(CertificateSchedule.MARGIN)));
    }
  }

  @Test
  void peersHaveTheirOwnKeysAndRotateAtDifferentTimes() {
    Set<Object> keys = new HashSet<>();
    Set<Instant> starts = new HashSet<>();
    for (int seed = 0; seed < 5; seed++) {
      Certificates certificates =
          at(Identity.generate(KeyType.ED25519, new SplittableRandom(seed)), START);
      keys.add(certificates.current().certificate().getPublicKey());
      keys.add(certificates.next().certificate().getPublicKey());
      starts.add(certificates.current().certificate().getNotBefore().toInstant());
    }

    assertThat(keys).hasSize(10);
    assertThat(starts).hasSize(5);
  }

  @Test
  void theScheduleFollowsAClockThatStepsBack() {
    Instant[] now = {START.plus(Duration.ofDays(100))};
    CertificateSchedule schedule =
        new CertificateSchedule(PEER, CertificateSchedule.PERIOD, () -> now[0]);
    assertThat(schedule.now()).isSameAs(schedule.now());

    now[0] = START;

    assertThat(schedule.now().advertised()).isEqualTo(at(PEER, START).advertised());
  }
}
