package io.kaiku.durable.actor;

import io.kaiku.durable.core.publish.OpenStream;
import io.kaiku.durable.core.rpc.DurableMessage;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * The streams of the publishers that have ended because they were idle. A later publisher continues
 * such a stream, because a new one would count against the keepers' limit. Thread-safe.
 */
final class SuspendedStreams {
  private final SequencedMap<ClientRegistry.Destination, OpenStream> streams =
      new LinkedHashMap<>();

  /** Adds a stream, and drops the oldest one if there are too many. */
  synchronized void put(ClientRegistry.Destination destination, OpenStream stream) {
    streams.putLast(destination, stream);
    if (streams.size() > DurableMessage.MAX_STREAMS) {
      streams.pollFirstEntry();
    }
  }

  /** Removes and returns the stream of a destination, or returns null. */
  synchronized @Nullable OpenStream take(ClientRegistry.Destination destination) {
    return streams.remove(destination);
  }
}
