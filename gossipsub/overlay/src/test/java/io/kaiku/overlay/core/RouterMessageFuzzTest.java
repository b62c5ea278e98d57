package io.kaiku.overlay.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.overlay.core.RouterMessage.RoutedReport;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class RouterMessageFuzzTest {
  private static final Identity MEMBER = Identity.ed25519(Sha256.of(Bytes.utf8("member")));
  private static final SignedStatus STATUS = SignedStatus.sign(MEMBER, Bytes.utf8("status"));

  @Test
  void aMutatedMessageIsRejectedOrKeepsItsStatusAndItsBounds() throws MalformedException {
    var message =
        new RouterMessage(
            Map.of(MEMBER.peerId(), 2), List.of(new RoutedReport(MEMBER.peerId(), 1, STATUS)));
    assertThat(RouterMessage.decode(message.encode())).isEqualTo(message);

    var random = new SplittableRandom(1);
    int verified = 0;
    for (int round = 0; round < 600; round++) {
      byte[] mutated = message.encode().toArray();
      mutated[random.nextInt(mutated.length)] ^= (byte) random.nextInt(1, 256);
      try {
        RouterMessage decoded = RouterMessage.decode(Bytes.wrap(mutated));
        assertThat(decoded.distances().values())
            .allMatch(distance -> distance >= 0 && distance <= RouterMessage.MAX_DISTANCE);
        for (RoutedReport report : decoded.reports()) {
          assertThat(report.status().verify()).isEqualTo(MEMBER.peerId());
          assertThat(report.status().status()).isEqualTo(STATUS.status());
          verified++;
        }
      } catch (MalformedException expected) {
        // Most mutations break the encoding or the signature.
      }
    }
    assertThat(verified).isBetween(1, 300);
  }

  @Test
  void theFullestMessageIsWithinTheLimits() throws MalformedException {
    int room = RouterMessage.MAX_REPORT_BYTES / RouterMessage.MAX_REPORTS - STATUS.size();
    var status =
        new SignedStatus(STATUS.signature(), STATUS.status().concat(Bytes.wrap(new byte[room])));
    var report = new RoutedReport(MEMBER.peerId(), RouterMessage.MAX_DISTANCE, status);
    var message =
        new RouterMessage(
            Map.of(MEMBER.peerId(), 1), Collections.nCopies(RouterMessage.MAX_REPORTS, report));

    assertThat(RouterMessage.decode(message.encode())).isEqualTo(message);
  }
}
