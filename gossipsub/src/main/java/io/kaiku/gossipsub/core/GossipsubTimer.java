package io.kaiku.gossipsub.core;

/** The timers of the router. */
public enum GossipsubTimer {
  /** Maintains meshes, emits gossip and shifts the caches (gossipsub v1.0, "Heartbeat"). */
  HEARTBEAT,
  /** Sends IHAVE for messages that were not pushed, and IWANT for those that are overdue. */
  REPAIR,
  /** Sends the local subscriptions to new peers that have not sent theirs. */
  SEND_SUBSCRIPTIONS,
  /** Continues to publish after the inputs that are already waiting. Its delay is zero. */
  FLUSH,
  /** Checks whether full send queues have room again. */
  FLUSH_RETRY,
  /** Repairs the gaps of event streams. */
  ORDERING,
  /** Checks whether the send queues have room for waiting repairs. */
  SEND_REPAIRS,
  /** Completes the publishes whose acknowledgements are overdue. */
  ACK_TIMEOUT
}
