package io.kaiku.gossipsub.actor;

import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.ObjIntConsumer;

/**
 * Tags the connection to each peer with the number of meshes that the peer is in, so that the
 * connection manager closes connections to mesh peers last.
 */
final class MeshTagger {
  private final ObjIntConsumer<PeerId> setValue;
  private final Map<String, Set<PeerId>> meshes = new HashMap<>();
  private final Map<PeerId, Integer> meshCounts = new HashMap<>();

  /**
   * Creates a tagger without meshes.
   *
   * @param setValue receives a peer and its new value, which is 0 when it has left its last mesh
   */
  MeshTagger(ObjIntConsumer<PeerId> setValue) {
    this.setValue = setValue;
  }

  /** Sets the current mesh peers of a topic. */
  void update(String topic, Collection<PeerId> members) {
    Set<PeerId> after = new HashSet<>(members);
    Set<PeerId> before = after.isEmpty() ? meshes.remove(topic) : meshes.put(topic, after);
    if (before != null) {
      before.stream().filter(peer -> !after.contains(peer)).forEach(peer -> change(peer, -1));
    }
    after.stream()
        .filter(peer -> before == null || !before.contains(peer))
        .forEach(peer -> change(peer, 1));
  }

  /** Resets all reported values to zero. */
  void close() {
    meshes.clear();
    meshCounts.keySet().forEach(peer -> setValue.accept(peer, 0));
    meshCounts.clear();
  }

  private void change(PeerId peer, int delta) {
    Integer count =
        meshCounts.merge(
            peer, delta, (old, added) -> old + added == 0 ? null : Integer.valueOf(old + added));
    setValue.accept(peer, count == null ? 0 : count);
  }
}
