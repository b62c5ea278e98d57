package io.kaiku.durable.core.publish;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.gossipsub.core.ordering.StreamWriter;

/**
 * The stream to which a publisher adds its next batch.
 *
 * @param sealedMs the timestamp of the last batch
 * @param version the version of the manifest at that time
 * @param maxAgeMs the retention in that version
 */
public record OpenStream(StreamWriter writer, long sealedMs, long version, long maxAgeMs) {

  /**
   * Returns whether the keepers may have forgotten the stream, and so could not continue it. That
   * depends on the shortest retention since the last batch, which is unknown if there has been a
   * manifest version under which no batch was published.
   */
  boolean mayBeForgotten(Manifest current, long clockMs) {
    return current.version() > version + 1
        || clockMs - sealedMs > Math.min(maxAgeMs, current.retention().maxAgeMs()) / 2;
  }
}
