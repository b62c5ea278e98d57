package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StunServiceSettingsTest {
  @ParameterizedTest
  @CsvSource({
    "enabled = on, stun-service.enabled needs a QUIC port",
    "responses-per-second = 0, stun-service.responses-per-second must be positive",
    "responses-per-second-per-network = -1, per-network must be positive"
  })
  void aServiceThatCannotWorkFailsTheStart(String setting, String message) {
    PeerBuilder builder =
        Peer.builder().listen("127.0.0.1:0").config("reach.stun-service." + setting);

    assertThatThrownBy(builder::startBlocking)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(message);
  }
}
