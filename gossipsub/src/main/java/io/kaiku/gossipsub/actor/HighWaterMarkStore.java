package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.SeenMessages;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.protocol.Notes;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Set;

/** The marks of {@link SeenMessages} in the data folder: a note for each, whose key says all. */
final class HighWaterMarkStore {
  private HighWaterMarkStore() {}

  static void read(Notes notes, SeenMessages into) {
    notes.forEach(
        (key, nothing) -> {
          int topicAt = Long.BYTES + 1 + key.unsignedAt(Long.BYTES);
          into.restore(
              new SeenMessages.Mark(
                  key.slice(topicAt).utf8(), key.slice(Long.BYTES + 1, topicAt), key.beLong(0)));
        });
  }

  /** Writes what has changed. */
  static void write(Notes notes, SeenMessages from) {
    if (notes.equals(Notes.NONE)) {
      return;
    }
    Set<Bytes> keys = new HashSet<>();
    for (SeenMessages.Mark mark : from.marks()) {
      var head =
          ByteBuffer.allocate(Long.BYTES + 1)
              .putLong(mark.seqno())
              .put((byte) mark.author().size());
      keys.add(Bytes.join(Bytes.wrap(head.array()), mark.author(), Bytes.utf8(mark.topic())));
    }
    notes.forEach(
        (key, nothing) -> {
          if (!keys.remove(key)) {
            notes.remove(key);
          }
        });
    keys.forEach(key -> notes.put(key, Bytes.EMPTY));
  }
}
