package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Collections;
import java.util.List;
import java.util.Map;

/**
 * One generation of a named subscription.
 *
 * @param subjects the subject patterns by which all members filter, in their natural order
 * @param start the number after which each stream starts; other streams start at 1
 * @param key in a postbox, the signed key to which senders encrypt; otherwise empty
 */
public record Definition(
    String name,
    Generation generation,
    boolean deleted,
    List<String> subjects,
    Map<StreamId, Long> start,
    Bytes key) {

  public static final int MAX_SUBJECTS = 64;
  public static final int MAX_KEY_BYTES = 4 << 10;

  /** Returns what a sender may learn of a recipient's subscription. */
  public Definition withoutStart() {
    return new Definition(name, generation, deleted, subjects, Collections.emptyMap(), key);
  }
}
