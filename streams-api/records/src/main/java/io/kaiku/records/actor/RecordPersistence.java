package io.kaiku.records.actor;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.node.protocol.Notes;
import io.kaiku.records.core.Origin;
import io.kaiku.records.core.RecordEvent;
import io.kaiku.records.core.RecordMachine;
import io.kaiku.records.core.SignedEntry;
import io.kaiku.records.core.SlotId;

/**
 * Keeps a server's entries in the peer's datastore. A key is the record's hash and the slot. A
 * value is a byte that is 1 if the writer has sent the entry, the sender's network after its length
 * in one byte, and the entry.
 */
final class RecordPersistence {
  private RecordPersistence() {}

  static void put(Notes datastore, SignedEntry entry, Origin origin) {
    Bytes network = Bytes.utf8(origin.network());
    datastore.put(
        keyOf(entry.slotId()),
        Bytes.join(
            oneByte(origin.isWriter() ? 1 : 0), oneByte(network.size()), network, entry.encoded()));
  }

  static void remove(Notes datastore, SlotId slot) {
    datastore.remove(keyOf(slot));
  }

  /** Passes the stored entries to a new state machine, and deletes those that it does not keep. */
  static void restore(Notes datastore, RecordMachine machine, long nowMs) {
    datastore.forEach(
        (key, value) -> {
          if (!restore(datastore, value, machine, nowMs)) {
            datastore.remove(key);
          }
        });
  }

  private static boolean restore(Notes datastore, Bytes value, RecordMachine machine, long nowMs) {
    if (value.size() < 2 || 2 + value.unsignedAt(1) > value.size()) {
      return false;
    }
    int start = 2 + value.unsignedAt(1);
    try {
      return machine.restore(
          SignedEntry.decode(value.slice(start)),
          new Origin(value.slice(2, start).utf8(), value.at(0) == 1),
          nowMs,
          event -> {
            if (event instanceof RecordEvent.Removed(SlotId evicted)) {
              remove(datastore, evicted); // max-entries has been lowered
            }
          });
    } catch (MalformedException corrupt) {
      return false;
    }
  }

  private static Bytes keyOf(SlotId slot) {
    return slot.key().hash().concat(oneByte(slot.slot()));
  }

  private static Bytes oneByte(int value) {
    return Bytes.wrap(new byte[] {(byte) value});
  }
}
