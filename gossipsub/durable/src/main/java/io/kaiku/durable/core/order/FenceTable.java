package io.kaiku.durable.core.order;

import io.kaiku.durable.core.rpc.Fence;
import io.kaiku.durable.proto.LogWire;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.Collections;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/** The highest token that a table has seen for each {@link Fence}. */
final class FenceTable {
  /** Beyond this, the lowest token is forgotten, which is that of the oldest term. */
  static final int MAX_FENCES = 16_384;

  private final NavigableMap<Long, Long> tokens = new TreeMap<>();

  /** Records the fence of a write, and returns whether the write may take effect. */
  boolean pass(EventAttributes write) {
    String header = write.headers().get(Fence.HEADER);
    if (header == null) {
      return true;
    }
    Fence fence = Fence.parse(header);
    if (fence == null || tokens.merge(fence.id(), fence.token(), Math::max) > fence.token()) {
      return false;
    }
    if (tokens.size() > MAX_FENCES) {
      tokens.remove(Collections.min(tokens.entrySet(), Map.Entry.comparingByValue()).getKey());
    }
    return true;
  }

  void addTo(LogWire.TopicTables.Builder wire) {
    tokens.forEach((id, token) -> wire.addFences(id).addFences(token));
  }

  void restore(LogWire.TopicTables wire) throws MalformedException {
    if (wire.getFencesCount() % 2 != 0) {
      throw new MalformedException("a fence of a table has no token");
    }
    for (int at = 0; at < wire.getFencesCount(); at += 2) {
      tokens.put(wire.getFences(at), wire.getFences(at + 1));
    }
  }
}
