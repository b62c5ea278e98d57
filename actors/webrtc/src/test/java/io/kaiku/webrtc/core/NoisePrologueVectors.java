package io.kaiku.webrtc.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import org.junit.jupiter.api.Test;

/** The test vector of the libp2p specifications (webrtc-direct, "Test vectors"). */
class NoisePrologueVectors {
  @Test
  void bothSidesUseSha256() {
    var client = Bytes.fromHex("3e79af40d6059617a0d83b83a52ce73b0c1f37a72c6043ad2969e2351bdca870");
    var server = Bytes.fromHex("30fc9f469c207419dfdd0aab5f27a86c973c94e40548db9375cca2e915973b99");

    assertThat(NoisePrologue.of(client, server).hex())
        .isEqualTo(
            "6c69627032702d7765627274632d6e6f6973653a12203e79af40d6059617a0d83b83a52ce73b0c1f37a7"
                + "2c6043ad2969e2351bdca870122030fc9f469c207419dfdd0aab5f27a86c973c94e40548db9375cc"
                + "a2e915973b99");
  }
}
