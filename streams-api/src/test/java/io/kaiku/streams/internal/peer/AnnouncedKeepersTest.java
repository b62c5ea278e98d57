package io.kaiku.streams.internal.peer;

import static io.kaiku.streams.internal.peer.AnnouncedKeepers.MEMORY_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.storage.DataDirectory;
import io.kaiku.simkit.SimPeer;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AnnouncedKeepersTest {
  @Test
  void aRestartKeepsTheLastKeeperAndDoesNotExtendTheWeek(@TempDir Path data) {
    PeerId last = SimPeer.numbered(2);
    try (var directory = DataDirectory.open(data)) {
      var before = new AnnouncedKeepers(1);
      before.storeIn(directory.of("keepers"));
      before.onAnnounced("orders", SimPeer.numbered(1));
      before.onAnnounced("orders", last);
      assertThat(before.onMissing("orders", 0)).isEqualTo(last);
    }

    try (var directory = DataDirectory.open(data)) {
      var after = new AnnouncedKeepers(1);
      after.storeIn(directory.of("keepers"));

      assertThat(after.onMissing("orders", MEMORY_MS - 1)).isEqualTo(last);
      assertThat(after.onMissing("orders", MEMORY_MS)).isNull();
    }
  }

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
