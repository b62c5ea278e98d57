package io.kaiku.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PeerFixture;
import org.junit.jupiter.api.Test;

class CertificateModuleTest {
  @Test
  void aPeerWithCertificatesDoesNotStartWithoutAModuleThatChecksThem() {
    try (var peers = new PeerFixture("kaiku.trust.directory = pki")) {
      assertThat(Wait.failure(peers.starting(Keys.of(1), "/memory/0")))
          .hasMessageContaining("no module that checks certificates");
    }
  }
}
