package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.id.PeerId;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The access lists that the application in a keeper's process sets in code. They are not part of
 * the manifest, because the application opens its topic after the keeper has started.
 */
public interface DeclaredAccess {
  /** The declaration of a process that never opens the topic. */
  DeclaredAccess NONE = () -> null;

  /** Returns the lists, or null until the application has given the topic its rules. */
  Manifest.@Nullable Access lists();

  /**
   * Returns the lists of a manifest, with the restrictions that the keeper's settings add to them.
   */
  default Manifest.Access restrict(Manifest.Access manifest) {
    return manifest;
  }

  /** Returns the current policy and service names of the keeper's peer. */
  default Authorizer authorizer() {
    return Authorizer.LISTS_ONLY;
  }

  /** Returns whether a peer may destroy data of a topic that has neither managers nor a policy. */
  default boolean isAdministrator(PeerId peer, Set<PeerId> keepers) {
    return true;
  }

  /** Receives the lists of an earlier run, which the keeper enforces until there are new ones. */
  default void onRestored(Manifest.Access earlier) {}
}
