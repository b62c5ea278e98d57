package io.kaiku.streams.internal.peer;

import static io.kaiku.streams.internal.peer.AnnouncedKeepers.MEMORY_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import org.junit.jupiter.api.Test;

class AnnouncedKeepersTest {
  @Test
  void aKeeperIsForgottenAWeekIntoItsLatestAbsence() throws MalformedException {
    PeerId keeper = PeerId.parse("QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N");
    var keepers = new AnnouncedKeepers(1);
    keepers.onAnnounced("orders", keeper);
    assertThat(keepers.onMissing("orders", 0)).isEqualTo(keeper);

    keepers.onAnnounced("orders", keeper);

    assertThat(keepers.onMissing("orders", 5 * MEMORY_MS)).isEqualTo(keeper);
    assertThat(keepers.onMissing("orders", 6 * MEMORY_MS - 1)).isEqualTo(keeper);
    assertThat(keepers.onMissing("orders", 6 * MEMORY_MS)).isNull();
  }
}
