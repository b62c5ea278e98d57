package io.kaiku.gossipsub.actor;

import io.kaiku.identify.core.IdentifyTypes;

/** Violates a rule on purpose: a protocol that uses another protocol. */
class GossipsubUsingIdentify {
  IdentifyTypes types(IdentifyTypes types) {
    return types;
  }
}
