package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests which addresses the client accepts. It sends no request. */
class AdminClientTest {
  @ParameterizedTest
  @CsvSource({
    "9100, true",
    "0.0.0.0:9100, true",
    "[::]:9100, true",
    "https://localhost/kaiku, true",
    "node.example:9100, false",
    "https://onion.example/a.onion, false"
  })
  void accepted(String address, boolean proxied) {
    assertThat(AdminClient.at(address, proxied, new AdminCaOptions()).url("/readyz"))
        .endsWith("/readyz");
  }

  @ParameterizedTest
  @CsvSource({
    "node.example:9100, true",
    "http://127.0.0.1.example, true",
    "hidden.onion:9100, false",
    "http://hidden.b32.I2P., false"
  })
  void refused(String address, boolean proxied) {
    assertThatThrownBy(() -> AdminClient.at(address, proxied, new AdminCaOptions()).url("/readyz"))
        .hasMessageContaining("would be contacted directly");
  }
}
