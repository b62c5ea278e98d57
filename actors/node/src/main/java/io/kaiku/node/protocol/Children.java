package io.kaiku.node.protocol;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.BehaviorInterceptor;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.Signal;
import org.apache.pekko.actor.typed.SupervisorStrategy;
import org.apache.pekko.actor.typed.TypedActorContext;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * A bounded set of named child actors of one protocol actor, such as one child per lookup or per
 * topic.
 *
 * <p>A {@link #child} that throws is restarted with back-off, and a {@link #task} that throws is
 * stopped. Neither affects its parent or its siblings. All children stop when the parent stops or
 * restarts.
 *
 * <p>Not thread-safe: use an instance only in the parent actor. A name must always be used with the
 * same message type.
 */
public final class Children {

  private static final SupervisorStrategy RESTART =
      SupervisorStrategy.restartWithBackoff(Duration.ofMillis(100), Duration.ofSeconds(10), 0.2);

  private final ActorContext<?> parent;
  private final int maxChildren;
  private final Map<String, ActorRef<?>> byName = new HashMap<>();
  private long spawned;

  /** Creates an empty set that holds at most {@code maxChildren} children of {@code parent}. */
  public Children(ActorContext<?> parent, int maxChildren) {
    this.parent = parent;
    this.maxChildren = maxChildren;
  }

  /**
   * Returns the long-lived child with the given name, and starts it if it is not running.
   *
   * @param name any string
   * @param behavior supplies the child's behavior, typically from {@link MachineActor#child}
   * @return the child, or empty if the limit on children is reached
   */
  public <X> Optional<ActorRef<X>> child(String name, Supplier<Behavior<X>> behavior) {
    return spawn(name, () -> Behaviors.supervise(behavior.get()).onFailure(RESTART));
  }

  /**
   * Like {@link #child}, for a child that is started by a single message and then runs to
   * completion. It is never restarted, because the restarted child would wait for that message
   * forever.
   *
   * @param aborted called in the child, at most once, if it throws or is stopped before it
   *     completes
   * @return the child, or empty if the limit on children is reached
   */
  public <X> Optional<ActorRef<X>> task(
      String name, Supplier<Behavior<X>> behavior, Consumer<Throwable> aborted) {
    return spawn(
        name,
        () -> Behaviors.intercept(() -> new AbortInterceptor<X>(aborted), behavior.get()).narrow());
  }

  @SuppressWarnings("unchecked") // a name is always used with the same message type
  private <X> Optional<ActorRef<X>> spawn(String name, Supplier<Behavior<X>> behavior) {
    ActorRef<?> existing = byName.get(name);
    if (existing != null && isAlive(existing)) {
      return Optional.of((ActorRef<X>) existing);
    }
    if (byName.size() >= maxChildren && !byName.values().removeIf(child -> !isAlive(child))) {
      return Optional.empty();
    }
    String path = URLEncoder.encode(name, StandardCharsets.UTF_8) + "-" + ++spawned;
    ActorRef<X> child = parent.spawn(behavior.get(), path);
    byName.put(name, child);
    return Optional.of(child);
  }

  /**
   * Sends a last message to a child and removes the child from this set, which frees its name and
   * its place in the set immediately. Does nothing if there is no such child.
   *
   * @param stopMessage must make the child stop itself once it has finished its work
   */
  @SuppressWarnings("unchecked") // a name is always used with the same message type
  public <X> void retire(String name, X stopMessage) {
    ActorRef<?> child = byName.remove(name);
    if (child != null) {
      ((ActorRef<X>) child).tell(stopMessage);
    }
  }

  private boolean isAlive(ActorRef<?> child) {
    return parent.getChild(child.path().name()).isPresent();
  }

  /**
   * Reports that a task has ended without stopping itself. It intercepts every message, because a
   * {@link MachineActor} also receives messages that are not of its declared type.
   */
  private static final class AbortInterceptor<X> extends BehaviorInterceptor<Object, X> {
    private final Consumer<Throwable> aborted;
    private boolean ended;

    AbortInterceptor(Consumer<Throwable> aborted) {
      super(Object.class);
      this.aborted = aborted;
    }

    @Override
    public Behavior<X> aroundStart(TypedActorContext<Object> context, PreStartTarget<X> target) {
      return observe(() -> target.start(context));
    }

    @Override
    @SuppressWarnings("unchecked") // the message is forwarded unchanged
    public Behavior<X> aroundReceive(
        TypedActorContext<Object> context, Object message, ReceiveTarget<X> target) {
      return observe(() -> target.apply(context, (X) message));
    }

    @Override
    public Behavior<X> aroundSignal(
        TypedActorContext<Object> context, Signal signal, SignalTarget<X> target) {
      if (signal instanceof PostStop) {
        abort(new IllegalStateException("the protocol was stopped or restarted"));
      }
      return target.apply(context, signal);
    }

    private Behavior<X> observe(Supplier<Behavior<X>> step) {
      try {
        Behavior<X> next = step.get();
        ended |= !Behavior.isAlive(next);
        return next;
      } catch (RuntimeException | Error e) {
        abort(e);
        throw e;
      }
    }

    private void abort(Throwable cause) {
      if (!ended) {
        ended = true;
        aborted.accept(cause);
      }
    }
  }
}
