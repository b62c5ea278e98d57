package io.kaiku.durable.actor;

import io.kaiku.durable.core.group.KeeperPeer;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Registration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a keeper connected to the other keepers of its topics, its group and its other sites, and
 * warns of peers that keep one of its topics independently.
 */
final class KeeperConnections {
  private final KeeperFinder finder;
  private final List<String> configured;
  private final List<PeerId> listed;
  private final Map<PeerId, Registration> protections = new HashMap<>();

  /**
   * Creates an instance for the topics in the settings.
   *
   * @param listed the keepers that may add this one to a group
   */
  KeeperConnections(KeeperFinder finder, List<String> configured, List<PeerId> listed) {
    this.finder = finder;
    this.configured = configured;
    this.listed = listed;
  }

  void maintain(KeeperPeer keeper, @Nullable Roster roster, ProtocolContext context) {
    Set<PeerId> members = new HashSet<>(roster == null ? listed : roster.members().keySet());
    if (roster != null) {
      members.addAll(roster.plan().keepers().keySet());
    }
    members.addAll(keeper.suppliers());
    members.remove(context.localPeer());
    releaseExcept(members);
    for (PeerId member : members) {
      protections.computeIfAbsent(member, context.swarm()::protect);
      finder.reconnect(member, context);
    }
    for (String topic : configured) {
      for (PeerId other : finder.locateByName(topic, context)) {
        if (keeper.keeps(topic)
            && isRival(other, keeper.manifest(topic))
            && context.swarm().peer(other).isPresent()) {
          context
              .tools()
              .log()
              .warn(
                  "keeper.rival",
                  other,
                  () ->
                      "this peer and "
                          + other
                          + " both keep the topic "
                          + topic
                          + ", so nothing can be published to it; stop one of them, or list both in"
                          + " kaiku.durable.topic.keepers");
        }
      }
    }
  }

  private boolean isRival(PeerId other, Manifest manifest) {
    return !manifest.isKeeper(other)
        && !manifest.site().isReplicated()
        && !(manifest.isOrdered() && (listed.contains(other) || protections.containsKey(other)));
  }

  /** Stops protecting connections from pruning, except those to {@code members}. */
  void releaseExcept(Set<PeerId> members) {
    protections.forEach(
        (peer, protection) -> {
          if (!members.contains(peer)) {
            protection.close();
          }
        });
    protections.keySet().retainAll(members);
  }
}
