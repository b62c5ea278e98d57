package io.kaiku.streams.internal.spi;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Map;

/**
 * A live handler that has no use for some events of its own peer. A batch of only such events does
 * not enter its buffer. It still receives those that share a batch with others.
 */
public interface OwnEventFilter {

  /** Decides on an event of the own peer. It runs on the router's thread, and must not block. */
  boolean ignoresOwn(Map<String, String> headers);

  /** Returns whether it ignores all events of a batch of the own peer. */
  default boolean ignoresAllOf(Batch batch) {
    Bytes ignored = null;
    for (int i = 0; i < batch.count(); i++) {
      Bytes attributes = batch.entry(i).attributes();
      if (!attributes.equals(ignored)
          && !ignoresOwn(EventAttributes.decode(attributes).headers())) {
        return false;
      }
      ignored = attributes;
    }
    return true;
  }
}
