package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.SeenMessages;
import io.kaiku.gossipsub.core.SpecDefaults;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.protocol.Notes;
import io.kaiku.simkit.SimPeer;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;

class SequenceNumberStoreTest implements Notes {
  private final Map<Bytes, Bytes> stored = new ConcurrentHashMap<>();

  private static SeenMessages emptyState() {
    return new Gossipsub(SimPeer.numbered(0), SpecDefaults.CONFIG, null, new SplittableRandom(1))
        .retained()
        .seen();
  }

  @Test
  void restoresOnlyTheLatestMark() {
    SeenMessages before = emptyState();
    SeenMessages after = emptyState();
    for (long seqno : new long[] {-7, -5}) {
      before.restore(new SeenMessages.Mark("größe", SimPeer.numbered(1).bytes(), seqno));
      SequenceNumberStore.write(this, before);
    }
    SequenceNumberStore.read(this, after);

    assertThat(stored).hasSize(1);
    assertThat(after.marks())
        .containsExactly(new SeenMessages.Mark("größe", SimPeer.numbered(1).bytes(), -5));
  }

  @Override
  public void put(Bytes key, Bytes value) {
    stored.put(key, value);
  }

  @Override
  public void remove(Bytes key) {
    stored.remove(key);
  }

  @Override
  public void forEach(BiConsumer<Bytes, Bytes> each) {
    stored.forEach(each);
  }
}
