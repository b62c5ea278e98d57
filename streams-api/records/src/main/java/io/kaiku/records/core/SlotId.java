package io.kaiku.records.core;

/** One slot of one record. */
public record SlotId(RecordKey key, int slot) {
  @Override
  public String toString() {
    return "slot " + slot + " of " + key;
  }
}
