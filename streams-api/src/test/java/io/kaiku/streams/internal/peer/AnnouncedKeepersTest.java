package io.kaiku.streams.internal.peer;

import static io.kaiku.streams.internal.peer.AnnouncedKeepers.MEMORY_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Notes;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;

class AnnouncedKeepersTest {
  @Test
  void aRestartDoesNotExtendTheWeek() throws MalformedException {
    PeerId keeper = PeerId.parse("QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N");
    var notes = new MemoryNotes();
    var before = new AnnouncedKeepers(1);
    before.storeIn(notes);
    before.onAnnounced("orders", keeper);
    assertThat(before.onMissing("orders", 0)).isEqualTo(keeper);

    var after = new AnnouncedKeepers(1);
    after.storeIn(notes);

    assertThat(after.onMissing("orders", MEMORY_MS - 1)).isEqualTo(keeper);
    assertThat(after.onMissing("orders", MEMORY_MS)).isNull();
  }

  private static final class MemoryNotes implements Notes {
    private final Map<Bytes, Bytes> values = new ConcurrentHashMap<>();

    @Override
    public void put(Bytes key, Bytes value) {
      values.put(key, value);
    }

    @Override
    public void remove(Bytes key) {
      values.remove(key);
    }

    @Override
    public void forEach(BiConsumer<Bytes, Bytes> action) {
      values.forEach(action);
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
