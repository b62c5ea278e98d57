package io.kaiku.gossipsub.core;

/** The timers of the router. */
public enum GossipsubTimer {
  /** Meshes are mended, gossip is sent, caches move on (gossipsub v1.0, "Heartbeat"). */
  HEARTBEAT,
  /** Messages that were not pushed are announced, and those that have not come are asked for. */
  REPAIR,

  /** New peers that have said nothing of their topics are told of ours. */
  SEND_SUBSCRIPTIONS
}
