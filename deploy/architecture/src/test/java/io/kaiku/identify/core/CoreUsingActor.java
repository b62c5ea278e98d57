package io.kaiku.identify.core;

import io.kaiku.identify.actor.IdentifyActor;

/** Violates a rule on purpose: a core that uses its actor. */
class CoreUsingActor {
  IdentifyActor actor(IdentifyActor actor) {
    return actor;
  }
}
