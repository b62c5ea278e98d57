package io.kaiku.node;

import io.kaiku.node.protocol.ProtocolModule;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.SupervisorStrategy;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * Supervises the long-lived children of the peer's root actor, or of one group of modules below it.
 *
 * <p>A child that throws is restarted with back-off and keeps its mailbox. A child that is stopped
 * from outside is replaced, and its {@link Slot} then refers to the replacement. Use an instance
 * only in the parent actor.
 *
 * @param <C> the message type of the parent actor
 */
final class Supervision<C> {

  private static final double JITTER = 0.2;

  /**
   * How many messages are kept for a child during its back-off. By default Pekko silently drops
   * those beyond 1,000, and their senders would wait forever. Messages from remote peers are
   * bounded by flow control.
   */
  private static final int STASH_CAPACITY = Integer.MAX_VALUE;

  private final ActorContext<C> parent;
  private final TimerScheduler<C> timers;
  private final Function<Runnable, C> toMessage;
  private final PeerHandle peer;
  private final BooleanSupplier isStopping;

  /**
   * Creates the supervision for a parent actor that has just started or restarted.
   *
   * @param toMessage wraps a task in a message that makes the parent run it
   * @param isStopping whether the peer is shutting down; must be thread-safe
   */
  Supervision(
      ActorContext<C> parent,
      TimerScheduler<C> timers,
      Function<Runnable, C> toMessage,
      PeerHandle peer,
      BooleanSupplier isStopping) {
    this.parent = parent;
    this.timers = timers;
    this.toMessage = toMessage;
    this.peer = peer;
    this.isStopping = isStopping;
  }

  /** Returns the strategy that restarts a failed actor with the configured back-off. */
  SupervisorStrategy restartStrategy() {
    PeerConfig.Restart restart = peer.settings.config().restart();
    return SupervisorStrategy.restartWithBackoff(restart.minBackoff(), restart.maxBackoff(), JITTER)
        .withResetBackoffAfter(restart.maxBackoff())
        .withStashCapacity(STASH_CAPACITY);
  }

  /**
   * Spawns the actor of each module at its {@link ProtocolModule#actorPath}.
   *
   * @return completes when the {@link Slot} of every module accepts messages
   */
  CompletionStage<Void> spawnModules(List<ProtocolModule<?>> modules) {
    Map<String, List<ProtocolModule<?>>> groups = new LinkedHashMap<>();
    for (ProtocolModule<?> module : modules) {
      int slash = module.actorPath().indexOf('/');
      if (slash < 0) {
        spawnModule(module);
      } else {
        String group = module.actorPath().substring(0, slash);
        groups.computeIfAbsent(group, name -> new ArrayList<>()).add(module);
      }
    }
    return CompletableFuture.allOf(
        groups.entrySet().stream()
            .map(group -> spawnGroup(group.getKey(), group.getValue()))
            .toArray(CompletableFuture[]::new));
  }

  private <X> void spawnModule(ProtocolModule<X> module) {
    String path = module.actorPath();
    // Behaviors.setup calls the module again at each restart, so that no state is inherited.
    spawn(
        path.substring(path.indexOf('/') + 1),
        Behaviors.<X>setup(actor -> module.behavior(peer.context(module))),
        peer.protocol(module)::replace);
  }

  private CompletableFuture<Void> spawnGroup(String name, List<ProtocolModule<?>> members) {
    CompletableFuture<Void> spawned = new CompletableFuture<>();
    Behavior<Runnable> group =
        Behaviors.setup(
            actor ->
                Behaviors.withTimers(
                    groupTimers -> {
                      var supervision =
                          new Supervision<>(actor, groupTimers, task -> task, peer, isStopping);
                      members.forEach(supervision::spawnModule);
                      spawned.complete(null);
                      return Behaviors.receiveMessage(
                          task -> {
                            task.run();
                            return Behaviors.same();
                          });
                    }));
    spawn(name, group, actor -> {});
    return spawned;
  }

  /**
   * Spawns a child.
   *
   * @param behavior must keep its state inside {@link Behaviors#setup}, because it is reused
   * @param onSpawned receives the child, and later each of its replacements
   */
  <X> void spawn(String name, Behavior<X> behavior, Consumer<ActorRef<X>> onSpawned) {
    ActorRef<X> child =
        parent.spawn(Behaviors.supervise(behavior).onFailure(restartStrategy()), name);
    parent.watchWith(
        child, toMessage.apply(() -> replace(name, () -> spawn(name, behavior, onSpawned))));
    onSpawned.accept(child);
  }

  /**
   * Respawns a terminated child. Children stop only with their parent, so a child that terminates
   * earlier was killed from outside.
   */
  private void replace(String name, Runnable respawn) {
    if (isStopping.getAsBoolean()) {
      return;
    }
    peer.tools().counters().count("child.replaced");
    parent.getLog().warn("actor {} of peer {} stopped unexpectedly; replacing it", name, peer.id());
    Runnable unlessStopping =
        () -> {
          if (!isStopping.getAsBoolean()) {
            respawn.run();
          }
        };
    Duration delay = peer.settings.config().restart().minBackoff();
    timers.startSingleTimer(new Object(), toMessage.apply(unlessStopping), delay);
  }
}
