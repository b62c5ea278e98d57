package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.StubConnection;
import org.junit.jupiter.api.Test;

class DuplicatePeerIdDetectorTest {
  private final DuplicatePeerIdDetector detector = new DuplicatePeerIdDetector();
  private final StubConnection older = StubConnection.from(Keys.of(1));
  private final StubConnection newer = StubConnection.from(Keys.of(1));

  @Test
  void reportsSubstreamsThatAlternateBetweenOpenConnections() {
    assertThat(detector.substreamOpened(newer, 0)).isEmpty();
    assertThat(detector.substreamOpened(older, 100)).isEmpty();
    assertThat(detector.substreamOpened(newer, 200)).isEmpty();
    assertThat(detector.substreamOpened(older, 300)).contains(newer);
  }

  @Test
  void ignoresRepeatedFailoversFromClosedConnections() {
    for (int i = 0; i < 3; i++) {
      StubConnection direct = StubConnection.from(Keys.of(1));
      assertThat(detector.substreamOpened(direct, i)).isEmpty();
      direct.close(ErrorCode.NO_ERROR, "lost");
      assertThat(detector.substreamOpened(older, i)).isEmpty();
    }
  }

  @Test
  void reportsOnlyASubstreamThatIsSupplantedTwiceInAShortTime() {
    End supplanted = new End(End.By.PEER, ErrorCode.SUPPLANTED, "");
    assertThat(detector.substreamEnded(supplanted, 0)).isFalse();
    assertThat(detector.substreamEnded(new End(End.By.PEER, ErrorCode.NO_ERROR, ""), 1)).isFalse();
    assertThat(detector.substreamEnded(supplanted, 60_000)).isFalse();
    assertThat(detector.substreamEnded(supplanted, 61_000)).isTrue();
  }
}
