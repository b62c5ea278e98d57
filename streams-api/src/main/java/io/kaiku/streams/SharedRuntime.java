package io.kaiku.streams;

import com.typesafe.config.Config;
import io.kaiku.kernel.crypto.NativeCrypto;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.config.PekkoSettings;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * What peers stand on: an ActorSystem and event loops. Peers that are given the same ActorSystem
 * share both; a peer that is given none has its own.
 */
final class SharedRuntime {

  /** Keyed by the classic system, because two typed systems with the same name are equal. */
  private static final Map<org.apache.pekko.actor.ActorSystem, SharedRuntime> SHARED =
      new HashMap<>();

  private final ActorSystem<?> system;
  private final NodeTransports transports;
  private final boolean own;
  private int users = 1;

  private SharedRuntime(ActorSystem<?> system, NodeTransports transports, boolean own) {
    this.system = system;
    this.transports = transports;
    this.own = own;
  }

  /** The ground of a system, or one of its own; to be released once. */
  static SharedRuntime acquire(Optional<ActorSystem<?>> given, Config config) {
    if (!config.getBoolean("kaiku.node.native-crypto")) {
      NativeCrypto.disable();
    }
    JdkTimer.start();
    if (given.isEmpty()) {
      NodeTransports transports = NodeTransports.start(config);
      try {
        return new SharedRuntime(
            ActorSystem.create(Behaviors.empty(), "kaiku", PekkoSettings.config()),
            transports,
            true);
      } catch (Exception | LinkageError e) { // Pekko throws checked exceptions undeclared
        var unused = transports.close();
        throw e;
      }
    }
    synchronized (SHARED) {
      SharedRuntime known = SHARED.get(given.get().classicSystem());
      if (known != null) {
        known.users++;
        return known;
      }
      SharedRuntime made = new SharedRuntime(given.get(), NodeTransports.start(config), false);
      SHARED.put(given.get().classicSystem(), made);
      return made;
    }
  }

  ActorSystem<?> system() {
    return system;
  }

  /** Returns whether the ActorSystem was created for the peer and terminates with it. */
  boolean ownsSystem() {
    return own;
  }

  NodeTransports transports() {
    return transports;
  }

  /** Ends the event loops after their last user, and the system if it is our own. */
  CompletionStage<Done> release() {
    synchronized (SHARED) {
      users--;
      if (users > 0) {
        return CompletableFuture.completedFuture(Done.getInstance());
      }
      if (!own) {
        SHARED.remove(system.classicSystem());
      }
    }
    CompletionStage<Done> closed =
        transports.close().handle((nothing, failure) -> Done.getInstance());
    if (!own) {
      return closed;
    }
    return closed.thenCompose(
        done -> {
          system.terminate();
          return system.getWhenTerminated();
        });
  }
}
