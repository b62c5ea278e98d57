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

class HighWaterMarkStoreTest implements Notes {
  private final Map<Bytes, Bytes> notes = new ConcurrentHashMap<>();

  private static SeenMessages none() {
    return new Gossipsub(SimPeer.numbered(0), SpecDefaults.CONFIG, null, new SplittableRandom(1))
        .retained()
        .seen();
  }

  @Test
  void theNextLifeFindsTheHighestMarks() {
    SeenMessages before = none();
    SeenMessages after = none();
    for (long seqno : new long[] {-7, -5}) {
      before.restore(new SeenMessages.Mark("größe", SimPeer.numbered(1).bytes(), seqno));
      HighWaterMarkStore.write(this, before);
    }
    HighWaterMarkStore.read(this, after);

    assertThat(notes).hasSize(1);
    assertThat(after.marks())
        .containsExactly(new SeenMessages.Mark("größe", SimPeer.numbered(1).bytes(), -5));
  }

  @Override
  public void put(Bytes key, Bytes note) {
    notes.put(key, note);
  }

  @Override
  public void remove(Bytes key) {
    notes.remove(key);
  }

  @Override
  public void forEach(BiConsumer<Bytes, Bytes> each) {
    notes.forEach(each);
  }
}
