package io.kaiku.telemetry.core.prio3;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import java.util.SplittableRandom;
import org.bouncycastle.crypto.digests.Kangaroo;
import org.junit.jupiter.api.Test;

class TurboShake128Test {
  /** For a short message, KangarooTwelve is TurboSHAKE128 of it and a zero, in the domain 7. */
  @Test
  void agreesWithKangarooTwelveForEveryPaddingAndSplitOfTheOutput() {
    var random = new SplittableRandom(1);
    for (int length = 0; length <= 340; length++) {
      byte[] message = new byte[length];
      random.nextBytes(message);
      var reference = new Kangaroo.KangarooTwelve();
      reference.update(message, 0, length);
      byte[] expected = new byte[400];
      reference.doFinal(expected, 0, expected.length);

      var stream = new TurboShake128(Bytes.wrap(message).concat(Bytes.wrap(new byte[1])), 7);

      assertThat(stream.next(length).concat(stream.next(expected.length - length)))
          .isEqualTo(Bytes.wrap(expected));
    }
  }
}
