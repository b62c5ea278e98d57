package io.kaiku.records;

import io.kaiku.records.core.RecordEvent;
import java.util.Optional;

/** The result of a write that a majority of the record's servers has acknowledged. Immutable. */
public final class WriteResult {
  private final RecordEvent.WriteDone write;

  WriteResult(RecordEvent.WriteDone write) {
    this.write = write;
  }

  /** Returns the entry that was stored. Its value is empty after a deletion. */
  public RecordEntry entry() {
    return new RecordEntry(write.entry());
  }

  /** Returns the number of servers that have stored the entry. */
  public int copies() {
    return write.copies();
  }

  /** Returns the number of closest DHT servers, without those that do not store records. */
  public int servers() {
    return write.servers();
  }

  /**
   * Returns the grant of another writer whose entry was overwritten, if the owner has granted the
   * slot to both writers for the same time.
   */
  public Optional<RecordGrant> overlap() {
    return Optional.ofNullable(write.overlap()).map(RecordGrant::new);
  }

  @Override
  public String toString() {
    return entry() + ", on " + copies() + " of " + servers() + " servers";
  }
}
