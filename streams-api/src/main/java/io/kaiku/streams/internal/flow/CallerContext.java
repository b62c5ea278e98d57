package io.kaiku.streams.internal.flow;

import io.kaiku.streams.Registration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What the application's tracers held as current on the thread that began an operation.
 *
 * <p>A tracer's context belongs to a thread and not to a peer, so the observers of all peers in the
 * process take part. Without any, nothing is captured.
 */
public final class CallerContext {
  private static final List<Tracer> TRACERS = new CopyOnWriteArrayList<>();

  private final Supplier<Registration> scope;
  private final @Nullable CallerContext outer;

  /** Captures one tracer's context. Neither it nor its result may throw. */
  @FunctionalInterface
  public interface Tracer {
    /** Returns what makes the current context current again, or null if there is none. */
    @Nullable Supplier<Registration> capture();
  }

  private CallerContext(Supplier<Registration> scope, @Nullable CallerContext outer) {
    this.scope = scope;
    this.outer = outer;
  }

  /** Adds a tracer until the result is closed. */
  public static Registration add(Tracer tracer) {
    TRACERS.add(tracer);
    return () -> TRACERS.remove(tracer);
  }

  /** Returns the context of this thread, or null if no tracer has one. */
  static @Nullable CallerContext current() {
    if (TRACERS.isEmpty()) {
      return null;
    }
    CallerContext all = null;
    for (Tracer tracer : TRACERS) {
      Supplier<Registration> scope = tracer.capture();
      all = scope == null ? all : new CallerContext(scope, all);
    }
    return all;
  }

  /** Makes this context current on this thread, until the result is closed. */
  Registration enter() {
    if (outer == null) {
      return scope.get();
    }
    Registration first = outer.enter();
    Registration second = scope.get();
    return () -> {
      second.close();
      first.close();
    };
  }
}
