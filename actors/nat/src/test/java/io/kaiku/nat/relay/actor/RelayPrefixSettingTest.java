package io.kaiku.nat.relay.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.typesafe.config.ConfigFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The setting {@code kaiku.relay.serve.ipv6-prefix-length}. */
class RelayPrefixSettingTest {
  @Test
  void addressesAreGroupedOnlyOnRequest() {
    assertThat(parse("").resources().ipv6PrefixLength()).isEqualTo(128);
    assertThat(parse("serve.ipv6-prefix-length = 48").resources().ipv6PrefixLength()).isEqualTo(48);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 129})
  void aLengthOutOfRangeIsRejected(int length) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> parse("serve.ipv6-prefix-length = " + length))
        .withMessage("kaiku.relay.serve.ipv6-prefix-length must be 1 to 128, not " + length);
  }

  private static RelaySettings parse(String overrides) {
    var defaults = ConfigFactory.defaultReference().getConfig("kaiku.relay");
    return RelaySettings.parse(ConfigFactory.parseString(overrides).withFallback(defaults));
  }
}
