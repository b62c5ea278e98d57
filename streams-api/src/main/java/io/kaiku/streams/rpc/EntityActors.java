package io.kaiku.streams.rpc;

import io.kaiku.streams.cluster.Term;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.apache.pekko.actor.PoisonPill;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.Props;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** Starts and stops the actors of entities, as the children of one parent. Thread-safe. */
final class EntityActors<M> {
  private static final AtomicLong PARENTS = new AtomicLong();

  private final BiFunction<String, Term, Behavior<M>> behavior;
  private final Function<ActorRef<M>, ?> facade;
  private final ActorRef<Task> parent;

  /** Whether the parent has stopped, as it does with its actor system. */
  private volatile boolean hasStopped;

  private final Set<CompletableFuture<?>> awaited = ConcurrentHashMap.newKeySet();

  /** A message to the parent, which it runs. */
  @FunctionalInterface
  private interface Task {
    void run(ActorContext<Task> context);
  }

  private record Child(
      Object service, ActorRef<Task> parent, ActorRef<?> actor, CompletableFuture<?> stopped)
      implements EntityHost.Instance {
    @Override
    public boolean isAlive() {
      return !stopped.isDone();
    }

    @Override
    public void close() throws ExecutionException {
      Adapter.toClassic(actor).tell(PoisonPill.getInstance(), null);
      try {
        var unused = stopped.get();
      } catch (InterruptedException overdue) {
        // It skips its mailbox, but must have stopped before its successor starts.
        parent.tell(context -> context.stop(actor));
        var unused = stopped.join();
      }
    }
  }

  EntityActors(
      ActorSystem<?> system,
      BiFunction<String, Term, Behavior<M>> behavior,
      Function<ActorRef<M>, ?> facade) {
    this.behavior = behavior;
    this.facade = facade;
    this.parent =
        system.systemActorOf(
            Behaviors.<Task>receive(
                (context, task) -> {
                  task.run(context);
                  return Behaviors.same();
                },
                (context, signal) -> {
                  if (signal instanceof PostStop) {
                    hasStopped = true;
                    awaited.forEach(future -> future.complete(null));
                  }
                  return Behaviors.same();
                }),
            "kaiku-entities-" + PARENTS.incrementAndGet(),
            Props.empty());
  }

  /** Starts the actor of a key. It blocks until the parent has done so. */
  EntityHost.Instance spawn(String key, Term term) {
    Behavior<M> initial = Behavior.validateAsInitial(behavior.apply(key, term));
    CompletableFuture<ActorRef<M>> spawned = untilStopped();
    CompletableFuture<Boolean> stopped = untilStopped();
    parent.tell(
        context -> {
          ActorRef<M> child = context.spawnAnonymous(initial);
          context.watchWith(child, same -> stopped.complete(true));
          spawned.complete(child);
        });
    ActorRef<M> actor = spawned.join();
    if (actor == null) {
      throw new IllegalStateException("the actor system of the entities has terminated");
    }
    try {
      return new Child(facade.apply(actor), parent, actor, stopped);
    } catch (RuntimeException e) {
      parent.tell(context -> context.stop(actor));
      throw e;
    }
  }

  /** Returns a future that completes with null, at the latest when the parent stops. */
  @SuppressWarnings("CollectionUndefinedEquality") // A future has only its identity.
  private <T> CompletableFuture<T> untilStopped() {
    var future = new CompletableFuture<T>();
    awaited.add(future);
    var unused = future.thenRun(() -> awaited.remove(future));
    if (hasStopped) {
      future.complete(null);
    }
    return future;
  }

  void stop() {
    Adapter.toClassic(parent).tell(PoisonPill.getInstance(), null);
  }
}
