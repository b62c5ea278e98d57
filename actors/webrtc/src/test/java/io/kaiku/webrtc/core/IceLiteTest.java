package io.kaiku.webrtc.core;

import static io.kaiku.webrtc.core.IceChecks.V1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class IceLiteTest {
  /** Captured from go-libp2p 0.51. */
  private static final Bytes GO =
      Bytes.fromHex(
          "0001009c2112a442cfc840ac152c1ad7aa5b3065000600636c69627032702b7765627274632b7631"
              + "2f78415950307732343947434376515a7946466f4e49554b4144414a67317546313a6c6962703270"
              + "2b7765627274632b76312f78415950307732343947434376515a7946466f4e49554b4144414a6731"
              + "75463100802a0008fb7975fff4456ac1002400047effffff00080014f3a2bcea6b65c07ed265b9af"
              + "fe84c9ba33ddbcc980280004f53ec683");

  /** Captured from Chromium 156. */
  private static final Bytes CHROMIUM =
      Bytes.fromHex(
          "000100a42112a44267723933446b5a4c4f346d50000600636c69627032702b7765627274632b7631"
              + "2f4a535437725a4a33484c4b6c326770453432627452593866305a784a783756383a6c6962703270"
              + "2b7765627274632b76312f4a535437725a4a33484c4b6c326770453432627452593866305a784a78"
              + "37563800c0570004000003e7802a0008a6f3ec0a2a5317d8002400046e001eff000800146f29ef06"
              + "8b06840ac06540d69effab8ca76f25c2802800044ede2eb9");

  private static final String V2 = "libp2p+webrtc+v2/";
  private static final InetSocketAddress SENDER = address("c0000201", 32_853);

  private final IceLite ice = new IceLite();

  @Test
  void respondsToCapturedChecks() throws MalformedException {
    for (Bytes request : List.of(GO, CHROMIUM)) {
      Bytes response = ice.respond(request, SENDER);

      String ufrag = request.slice(24, 73).utf8();
      Bytes mapped = Bytes.fromHex("002000080001a147e112a643");
      Bytes unsigned = Bytes.fromHex("01010000").concat(request.slice(4, 20), mapped);
      assertThat(response).isEqualTo(IceChecks.sign(unsigned, ufrag));
      assertThat(ice.ufragOf(SENDER)).isEqualTo(Bytes.utf8(ufrag));
    }
  }

  @Test
  void acceptsVersion2() throws MalformedException {
    String ufrag = V2 + "p".repeat(22);

    Bytes response = ice.respond(IceChecks.request(ufrag + ":abcd", ufrag), SENDER);

    assertThat(response).isEqualTo(IceChecks.sign(response.slice(0, 32), ufrag));
  }

  @Test
  void theLargestResponseIsSmallerThanTheSmallestRequest() throws MalformedException {
    Bytes request = IceChecks.request(V1 + ":abcd", V1);

    Bytes response = ice.respond(request, address("20010db8" + "00".repeat(11) + "01", 1));

    assertThat(response.slice(20, 44).hex())
        .isEqualTo("00200014000221130113a9fa000000010000000000000003");
    assertThat(response.size()).isLessThan(request.size());
  }

  @Test
  void rejectsOtherCredentials() {
    for (String ufrag :
        List.of(
            "libp2p+webrtc+v3/" + "p".repeat(22),
            V2 + "p".repeat(21),
            V1 + "p".repeat(240),
            V1 + "a\nb",
            V1 + "é")) {
      assertRejected(IceChecks.request(ufrag + ":abcd", ufrag), "username");
    }
    assertRejected(IceChecks.request(V1 + "abcd", V1), "username");
    assertRejected(IceChecks.request(V1 + ":abc", V1), "username");
    assertRejected(IceChecks.request(V1 + ":abcd", "other"), "wrong MESSAGE-INTEGRITY");
    assertRejected(IceChecks.withFingerprint(GO.slice(0, 20)), "lacks");
    assertThat(ice.ufragOf(SENDER)).isNull();
  }

  @Test
  void remembersOnlyTheMostRecentSenders() throws MalformedException {
    for (int port = 1; port <= IceLite.MAX_SENDERS + 1; port++) {
      ice.respond(GO, address("c0000201", port));
      ice.respond(GO, SENDER);
    }

    assertThat(ice.ufragOf(address("c0000201", 2))).isNull();
    assertThat(ice.ufragOf(address("c0000201", 3))).isNotNull();
    assertThat(ice.ufragOf(SENDER)).isNotNull();
  }

  /** The fingerprint is repaired, so that the damage reaches the attributes. */
  @Test
  void damagedChecksAreRejectedWithoutAnotherException() {
    SplittableRandom random = new SplittableRandom(1);
    Bytes signed = CHROMIUM.slice(0, CHROMIUM.size() - 8);
    for (int i = 0; i < 20_000; i++) {
      Bytes damaged = Mutations.of(signed, random);
      Bytes request = damaged.size() < 4 ? damaged : IceChecks.withFingerprint(damaged);
      try {
        ice.respond(request, SENDER);
        assertThat(request.slice(4).startsWith(signed.slice(4))).as("case %d", i).isTrue();
      } catch (MalformedException expected) {
        assertThat(request).isNotEqualTo(CHROMIUM);
      }
    }
  }

  private void assertRejected(Bytes request, String detail) {
    assertThatThrownBy(() -> ice.respond(request, SENDER))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining(detail);
  }

  static InetSocketAddress address(String hex, int port) {
    try {
      return new InetSocketAddress(InetAddress.getByAddress(Bytes.fromHex(hex).toArray()), port);
    } catch (UnknownHostException e) {
      throw new AssertionError(e);
    }
  }
}
