package io.kaiku.records.core;

import io.kaiku.kernel.bytes.MalformedException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A replica of one record: a map of last-writer-wins registers, which is a state-based CRDT.
 * Merging keeps the highest {@link SlotVersion} of each slot, so it is commutative, associative and
 * idempotent. It also commutes with expiry, because an entry never outlives one that supersedes it.
 */
public final class SlotMap {
  /** The number of slots in a record. */
  public static final int SLOTS = 256;

  private final Map<Integer, SignedEntry> entries = new TreeMap<>();

  static void checkSlot(int slot) throws MalformedException {
    if (slot < 0 || slot >= SLOTS) {
      throw new MalformedException("a record has the slots 0 to " + (SLOTS - 1) + ", not " + slot);
    }
  }

  @Nullable SignedEntry get(int slot) {
    return entries.get(slot);
  }

  /** Returns whether an entry of this version would change the replica. */
  boolean lacks(SlotVersion version) {
    SignedEntry current = entries.get(version.slot());
    return current == null || version.supersedes(current.version());
  }

  void merge(SignedEntry entry) {
    if (lacks(entry.version())) {
      entries.put(entry.version().slot(), entry);
    }
  }

  void remove(int slot) {
    entries.remove(slot);
  }

  void expire(long nowMs) {
    entries.values().removeIf(entry -> entry.version().isExpired(nowMs));
  }

  boolean isEmpty() {
    return entries.isEmpty();
  }

  /** Returns the entries in the order of their slots. */
  List<SignedEntry> entries() {
    return List.copyOf(entries.values());
  }

  List<SlotVersion> versions() {
    return entries.values().stream().map(SignedEntry::version).toList();
  }

  /** Returns the entries that a replica with these versions lacks. */
  List<SignedEntry> newerThan(List<SlotVersion> versions) {
    var bySlot = new SlotVersion[SLOTS];
    versions.forEach(version -> bySlot[version.slot()] = version);
    return entries.values().stream()
        .filter(entry -> entry.version().supersedes(bySlot[entry.version().slot()]))
        .toList();
  }
}
