package io.kaiku.node.swarm;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.node.protocol.Registration;

/** Gives Kaiku's modules the authorizer of a {@link Swarm}, whose own methods are API. */
public final class Authorizers {
  private Authorizers() {}

  /** Returns the current snapshot of a peer's policy and of the verified service names. */
  public static Authorizer of(Swarm swarm) {
    return swarm.admission().authorizer();
  }

  /** Runs a listener, which must not block, after each change of that snapshot. */
  public static Registration onChange(Swarm swarm, Runnable listener) {
    return swarm.admission().onAuthorizerChange(listener);
  }
}
