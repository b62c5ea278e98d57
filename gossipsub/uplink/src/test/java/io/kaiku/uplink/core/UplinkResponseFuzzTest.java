package io.kaiku.uplink.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.uplink.core.UplinkResponse.Accept;
import io.kaiku.uplink.core.UplinkResponse.Close;
import io.kaiku.uplink.core.UplinkResponse.Result;
import io.kaiku.uplink.core.UplinkResponse.Status;
import java.util.Map;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class UplinkResponseFuzzTest {
  @Test
  void encodesTheDocumentedBytes() throws MalformedException {
    Map<String, UplinkResponse> vectors =
        Map.of(
            "0180800401",
            new Accept(65_536),
            "020100",
            new Result(1, Status.CONFIRMED, ""),
            "02ac02016e6f",
            new Result(300, Status.REJECTED, "no"),
            "020202",
            new Result(2, Status.NO_SUBSCRIBERS, ""),
            "020203",
            new Result(2, Status.UNCONFIRMED, ""),
            "03016e6f",
            new Close(true, "no"));
    for (var vector : vectors.entrySet()) {
      assertThat(vector.getValue().encode().hex()).isEqualTo(vector.getKey());
      assertThat(UplinkResponse.decode(Bytes.fromHex(vector.getKey())))
          .isEqualTo(vector.getValue());
    }
  }

  @Test
  void toleratesLaterExtensions() throws MalformedException {
    assertThat(UplinkResponse.decode(Bytes.fromHex("09"))).isNull();
    assertThat(UplinkResponse.decode(Bytes.fromHex("0105ffff"))).isEqualTo(new Accept(5));
    assertThat(UplinkResponse.decode(Bytes.fromHex("020109")))
        .isEqualTo(new Result(1, Status.UNCONFIRMED, ""));
  }

  @Test
  void reasonsFitAndArePrintable() throws MalformedException {
    assertThat(new Result(Long.MAX_VALUE, Status.REJECTED, "€".repeat(5_000)).encode().size())
        .isLessThanOrEqualTo(UplinkResponse.MAX_BYTES);
    assertThat(UplinkResponse.decode(Bytes.fromHex("0300611b0a62")))
        .isEqualTo(new Close(false, "a??b"));
  }

  @Test
  void randomFramesAreMalformedOrSurviveARoundTrip() {
    SeedRunner.each(
        20,
        seed -> {
          var random = new SplittableRandom(seed);
          int decoded = 0;
          for (int i = 0; i < 500; i++) {
            byte[] frame = new byte[random.nextInt(12)];
            random.nextBytes(frame);
            if (frame.length > 0) {
              frame[0] = (byte) random.nextInt(5);
            }
            UplinkResponse response = decodeOrNull(Bytes.wrap(frame));
            if (response != null) {
              decoded++;
              assertThat(UplinkResponse.decode(response.encode())).isEqualTo(response);
            }
          }
          assertThat(decoded).isPositive();
        });
  }

  private static @Nullable UplinkResponse decodeOrNull(Bytes frame) {
    try {
      return UplinkResponse.decode(frame);
    } catch (MalformedException e) {
      return null;
    }
  }

  @Test
  void aFrameOfADeviceIsDecodedOrRejectedAsMalformed() throws MalformedException {
    var frame = new UplinkFrame(Bytes.fromHex("0a00"), true, Bytes.fromHex("abcd"), 128);
    assertThat(frame.encode().hex()).isEqualTo("00018002abcd0a00");
    assertThat(UplinkFrame.decode(frame.encode())).isEqualTo(frame);

    var random = new SplittableRandom(1);
    int rejected = 0;
    for (int round = 0; round < 5_000; round++) {
      byte[] bytes = new byte[random.nextInt(30)];
      for (int at = 1; at < bytes.length; at++) {
        bytes[at] = (byte) random.nextInt(-4, 24);
      }
      try {
        UplinkFrame decoded = UplinkFrame.decode(Bytes.wrap(bytes));
        assertThat(decoded.outbox()).isBetween(0, UplinkFrame.MAX_OUTBOX);
        assertThat(decoded.id().size()).isLessThanOrEqualTo(UplinkFrame.MAX_ID_BYTES);
      } catch (MalformedException e) {
        rejected++;
      }
    }
    assertThat(rejected).isBetween(1_000, 4_000);
  }
}
