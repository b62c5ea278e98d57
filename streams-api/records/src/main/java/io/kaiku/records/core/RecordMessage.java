package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import java.util.List;

/** The messages of {@code /kaiku/records/1.0.0}. Their entries are encoded and unverified. */
public sealed interface RecordMessage {
  /**
   * Requests the versions of a record, and a {@linkplain Pages page} of the entries that the client
   * lacks.
   *
   * @param offset where the page starts, in 256ths of those entries
   */
  record Get(Bytes key, List<SlotVersion> have, int offset) implements RecordMessage {}

  /** Stores a writer's entry. */
  record Put(Bytes entry) implements RecordMessage {}

  /** Stores a page of entries that the server lacks. */
  record Repair(List<Bytes> entries) implements RecordMessage {}

  /**
   * The response to any request.
   *
   * @param versions for a {@link Get}, the version of every occupied slot
   * @param entries for a {@link Get}, a page. For a {@link Put}, the slot's previous entry if that
   *     is newer or its grant overlaps
   */
  record Response(
      ServerOutcome outcome, long clockMs, List<SlotVersion> versions, List<Bytes> entries)
      implements RecordMessage {}
}
