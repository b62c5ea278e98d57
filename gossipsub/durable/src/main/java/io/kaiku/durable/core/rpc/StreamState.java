package io.kaiku.durable.core.rpc;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;

/**
 * What a keeper announces about a stream.
 *
 * @param held the events that it has synced; for a reader, only the stable ones
 * @param gone the events that have expired, or that the operator has given up
 * @param stable the number up to which all events have met the acknowledgement rule
 * @param lastMs the timestamp of the newest batch
 * @param duplicates for a reader, those among the events that are gone; another keeper gets none
 */
public record StreamState(
    StreamId stream,
    Ranges held,
    Ranges gone,
    long stable,
    long lastMs,
    DuplicateIndex duplicates) {

  /** The most intervals in {@code held} and in {@code gone}. A keeper announces the lowest ones. */
  public static final int MAX_INTERVALS = 64;

  /** Creates the state of a stream without known duplicates. */
  public StreamState(StreamId stream, Ranges held, Ranges gone, long stable, long lastMs) {
    this(stream, held, gone, stable, lastMs, DuplicateIndex.EMPTY);
  }

  /** Returns an upper bound for the size in a message. */
  public int maxEncodedSize() {
    return 128 + 14 * (held.size() + gone.size()) + 24 * duplicates.all().runs().size();
  }
}
