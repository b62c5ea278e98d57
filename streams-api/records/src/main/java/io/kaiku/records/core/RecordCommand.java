package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/** A command to the {@link RecordMachine}. A {@code requestId} is repeated in the result. */
public sealed interface RecordCommand {
  /** Starts the timers for the entries of an earlier run, which any other input does too. */
  record Start() implements RecordCommand {}

  /** Reads a record, and repairs the servers that are behind. */
  record Read(long requestId, RecordKey key) implements RecordCommand {}

  /**
   * Writes a value, and renews it from then on.
   *
   * @param grant names the local peer as its writer
   * @param value at most {@link SignedEntry#MAX_VALUE_BYTES}; empty to delete
   */
  record Write(long requestId, SignedGrant grant, Bytes value) implements RecordCommand {}

  /** Stops renewing the entry of a slot. */
  record Release(SlotId slot) implements RecordCommand {}

  /** Completes {@link RecordEvent.FindServers} with the remote servers, closest first. */
  record ServersFound(long number, List<PeerId> servers) implements RecordCommand {}

  /** Completes {@link RecordEvent.FindServers} with the cause of its failure. */
  record LookupFailed(long number, String cause) implements RecordCommand {}
}
