package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.SeenMessages;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.protocol.Notes;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Set;

/**
 * Persists the highest accepted sequence numbers of each author and topic (the high-water marks of
 * {@link SeenMessages}), so that replays are rejected after a restart. Each high-water mark is
 * stored as a datastore key without a value. The key consists of the sequence number, the author's
 * length, the author and the topic.
 */
final class SequenceNumberStore {
  private SequenceNumberStore() {}

  static void read(Notes datastore, SeenMessages seen) {
    datastore.forEach(
        (key, value) -> {
          int topicAt = Long.BYTES + 1 + key.unsignedAt(Long.BYTES);
          seen.restore(
              new SeenMessages.Mark(
                  key.slice(topicAt).utf8(), key.slice(Long.BYTES + 1, topicAt), key.beLong(0)));
        });
  }

  /** Writes the high-water marks that have changed, and removes the obsolete ones. */
  static void write(Notes datastore, SeenMessages seen) {
    if (datastore.equals(Notes.NONE)) {
      return;
    }
    Set<Bytes> keys = new HashSet<>();
    for (SeenMessages.Mark mark : seen.marks()) {
      var head =
          ByteBuffer.allocate(Long.BYTES + 1)
              .putLong(mark.seqno())
              .put((byte) mark.author().size());
      keys.add(Bytes.join(Bytes.wrap(head.array()), mark.author(), Bytes.utf8(mark.topic())));
    }
    datastore.forEach(
        (key, value) -> {
          if (!keys.remove(key)) {
            datastore.remove(key);
          }
        });
    keys.forEach(key -> datastore.put(key, Bytes.EMPTY));
  }
}
