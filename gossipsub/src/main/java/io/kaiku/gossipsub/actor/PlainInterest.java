package io.kaiku.gossipsub.actor;

import java.util.function.BiConsumer;

/** What the local subscribers of a topic do with messages that belong to no event stream. */
public enum PlainInterest {
  /** The topic has no local subscriber. */
  NONE,
  /** All subscribers discard them, as queue groups and subject filters do. */
  IGNORED,
  /** Some subscribers discard them, and some handle them. */
  MIXED,
  /** All subscribers handle them. */
  WANTED;

  /** Returns the current interest of a peer. */
  public static PlainInterest of(PubSub pubSub, String topic) {
    return pubSub.topics.plainInterest(topic);
  }

  /**
   * Sets the observer that is called whenever a subscriber is added or removed. It runs under a
   * lock, and must not block.
   */
  public static void observe(PubSub pubSub, BiConsumer<String, PlainInterest> observer) {
    pubSub.topics.observe(observer);
  }
}
