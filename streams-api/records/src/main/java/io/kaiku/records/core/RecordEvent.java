package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** An output of the {@link RecordMachine}. */
public sealed interface RecordEvent {
  /** The actor must look up the DHT servers that are closest to a key. */
  record FindServers(long number, Bytes key) implements RecordEvent {}

  /** The one result of a read or write command. */
  sealed interface Result extends RecordEvent {
    long requestId();
  }

  /**
   * A record was read.
   *
   * @param entries in the order of their slots, including tombstones
   * @param responses the number of servers whose replicas were merged completely
   * @param servers the number of closest servers, without those that lack the protocol
   */
  record ReadDone(long requestId, List<SignedEntry> entries, int responses, int servers)
      implements Result {}

  /**
   * A majority of the servers has stored an entry.
   *
   * @param overlap another writer's grant for the same slot and time, if a server has reported one
   */
  record WriteDone(
      long requestId, SignedEntry entry, int copies, int servers, @Nullable SignedGrant overlap)
      implements Result {}

  /**
   * A read or write has failed.
   *
   * @param isPending whether the entry may be stored nevertheless, and is being republished
   */
  record Failed(long requestId, String problem, String remedy, boolean isPending)
      implements Result {}

  /** An entry of the local peer is at risk or lost, and no caller awaits a result. */
  record Warning(Metric kind, String text) implements RecordEvent {}

  /** The server has stored an entry, or has changed its origin. */
  record Stored(SignedEntry entry, Origin origin) implements RecordEvent {}

  /** An entry on the server has expired or was evicted. */
  record Removed(SlotId slot) implements RecordEvent {}

  /** Something has happened {@code times} times. */
  record Counted(Metric metric, int times) implements RecordEvent {}

  /** What is counted. The manual lists the meanings. */
  enum Metric {
    READ_OK,
    READ_FAILED,
    WRITE_OK,
    WRITE_FAILED,
    RENEWAL_OK,
    RENEWAL_FAILED,
    RENEWAL_SUPERSEDED,
    GRANT_EXPIRED,
    GRANT_OVERLAP,
    ENTRY_LAPSED,
    ENTRY_REPAIRED,
    RESPONSE_INVALID,
    STORE_ACCEPTED,
    STORE_EVICTED,
    STORE_EXPIRED,
    REJECTED_INVALID,
    REJECTED_CLOCK,
    REJECTED_FULL,
    REJECTED_RATE
  }
}
