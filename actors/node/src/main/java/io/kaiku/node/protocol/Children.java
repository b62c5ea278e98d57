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
 * The children of one incarnation of a protocol, so many at most. Each does one thing, such as one
 * lookup or one topic. When it throws, a {@link #child} is restarted alone and a {@link #task}
 * stops. When the protocol is restarted they all end. Only to be used in the actor of the protocol.
 */
public final class Children {
  private static final SupervisorStrategy RESTART =
      SupervisorStrategy.restartWithBackoff(Duration.ofMillis(100), Duration.ofSeconds(10), 0.2);

  private final ActorContext<?> parent;
  private final int most;
  private final Map<String, ActorRef<?>> byName = new HashMap<>();
  private long started;

  /** No child was started yet. */
  public Children(ActorContext<?> parent, int most) {
    this.parent = parent;
    this.most = most;
  }

  /**
   * The child of this name, which is started if there is none.
   *
   * @param behavior a machine, by {@link MachineActor#child}, or any other
   * @return empty if there are too many
   */
  public <X> Optional<ActorRef<X>> child(String name, Supplier<Behavior<X>> behavior) {
    return spawn(name, () -> Behaviors.supervise(behavior.get()).onFailure(RESTART));
  }

  /**
   * Like {@link #child}, for a child that is started by a single message and then runs to its end.
   * It is never restarted, because a new incarnation would wait for that message forever.
   *
   * @param aborted called in the child, at most once, if it throws or is stopped before its end
   * @return empty if there are too many children
   */
  public <X> Optional<ActorRef<X>> task(
      String name, Supplier<Behavior<X>> behavior, Consumer<Throwable> aborted) {
    return spawn(
        name,
        () -> Behaviors.intercept(() -> new AbortInterceptor<X>(aborted), behavior.get()).narrow());
  }

  @SuppressWarnings("unchecked") // a name always stands for the same kind of child
  private <X> Optional<ActorRef<X>> spawn(String name, Supplier<Behavior<X>> behavior) {
    ActorRef<?> known = byName.get(name);
    if (known != null && isAlive(known)) {
      return Optional.of((ActorRef<X>) known);
    }
    if (byName.size() >= most && !byName.values().removeIf(child -> !isAlive(child))) {
      return Optional.empty();
    }
    String path = URLEncoder.encode(name, StandardCharsets.UTF_8) + "-" + ++started;
    ActorRef<X> child = parent.spawn(behavior.get(), path);
    byName.put(name, child);
    return Optional.of(child);
  }

  /**
   * Leaves a child to itself: another takes its name, and its place.
   *
   * @param farewell what it is told, so that it ends when it has done its work
   */
  @SuppressWarnings("unchecked") // a name always stands for the same kind of child
  public <X> void retire(String name, X farewell) {
    ActorRef<?> child = byName.remove(name);
    if (child != null) {
      ((ActorRef<X>) child).tell(farewell);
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
    @SuppressWarnings("unchecked") // the message is passed on as it came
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
