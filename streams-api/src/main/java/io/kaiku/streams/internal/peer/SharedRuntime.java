package io.kaiku.streams.internal.peer;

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
 * The reference-counted ActorSystem and Netty event loops on which peers run. Peers that are given
 * the same ActorSystem share one instance; any other peer has its own.
 */
final class SharedRuntime {

  /**
   * The shared runtimes. They are keyed by the classic ActorSystem, because two typed systems with
   * the same name are equal.
   */
  private static final Map<org.apache.pekko.actor.ActorSystem, SharedRuntime> SHARED =
      new HashMap<>();

  private final ActorSystem<?> system;
  private final NodeTransports transports;
  private final boolean ownsSystem;
  private int references = 1;

  private SharedRuntime(ActorSystem<?> system, NodeTransports transports, boolean ownsSystem) {
    this.system = system;
    this.transports = transports;
    this.ownsSystem = ownsSystem;
  }

  /**
   * Returns the runtime of the caller's system, or a new runtime if there is none. The caller must
   * {@link #release} it once.
   */
  static SharedRuntime acquire(Optional<ActorSystem<?>> callerSystem, Config config) {
    if (!config.getBoolean("kaiku.node.native-crypto")) {
      NativeCrypto.disable();
      NodeTransports.allowUnloading();
    }
    JdkTimer.start();
    if (callerSystem.isEmpty()) {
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
      SharedRuntime existing = SHARED.get(callerSystem.get().classicSystem());
      if (existing != null) {
        existing.references++;
        return existing;
      }
      SharedRuntime created =
          new SharedRuntime(callerSystem.get(), NodeTransports.start(config), false);
      SHARED.put(callerSystem.get().classicSystem(), created);
      return created;
    }
  }

  ActorSystem<?> system() {
    return system;
  }

  /** Returns whether the ActorSystem was created for the peer and terminates with it. */
  boolean ownsSystem() {
    return ownsSystem;
  }

  NodeTransports transports() {
    return transports;
  }

  /**
   * Releases one reference. The last one stops the event loops, and the ActorSystem if this class
   * created it.
   */
  CompletionStage<Done> release() {
    synchronized (SHARED) {
      references--;
      if (references > 0) {
        return CompletableFuture.completedFuture(Done.getInstance());
      }
      if (!ownsSystem) {
        SHARED.remove(system.classicSystem());
      }
    }
    CompletionStage<Done> closed =
        transports.close().handle((unusedResult, failure) -> Done.getInstance());
    if (!ownsSystem) {
      return closed;
    }
    return closed.thenCompose(
        done -> {
          system.terminate();
          return system.getWhenTerminated();
        });
  }
}
