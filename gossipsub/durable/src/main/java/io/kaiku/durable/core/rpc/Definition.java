package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.List;
import java.util.Map;

/**
 * One generation of a named subscription.
 *
 * @param subjects the subject patterns by which all members filter, in their natural order
 * @param start the number after which each stream starts; other streams start at 1
 */
public record Definition(
    String name,
    Generation generation,
    boolean deleted,
    List<String> subjects,
    Map<StreamId, Long> start) {

  public static final int MAX_SUBJECTS = 64;
}
