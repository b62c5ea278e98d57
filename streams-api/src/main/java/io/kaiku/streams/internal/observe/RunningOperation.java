package io.kaiku.streams.internal.observe;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.Headers;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.IsolatedFuture;
import io.kaiku.streams.internal.flow.ObservedFuture;
import io.kaiku.streams.observe.BusObserver;
import io.kaiku.streams.observe.BusObserver.Observation;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One operation, with its timing and its observation. It shields the operation from the failures of
 * the observer, and only its first end counts. Thread-safe.
 */
public final class RunningOperation implements BusObserver.Operation {
  /** The operation of a peer without an observer. */
  public static final RunningOperation NONE =
      new RunningOperation(
          new Observations("", "", OperationReporter.NONE).point(BusObserver.Kind.PROCESS, "", ""),
          Map.of(),
          Map::of,
          List.of());

  private static final int SPAN = 1;
  private static final int TIMING = 2;
  private static final Registration NO_SCOPE = () -> {};
  private static final VarHandle OPEN;

  static {
    try {
      OPEN = MethodHandles.lookup().findVarHandle(RunningOperation.class, "open", int.class);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("a field is missing", e);
    }
  }

  private final OperationPoint point;
  private final Map<String, String> headers;
  private final Supplier<Map<String, Object>> details;
  private final List<RunningOperation> parts;
  private Observation observation = Observation.NONE;
  private @Nullable Supplier<@Nullable PeerId> server;
  private long startNanos;

  /** See {@link OperationMeter#start}. */
  private int weight;

  /** The parts that have not ended. */
  private int open;

  RunningOperation(
      OperationPoint point,
      Map<String, String> headers,
      Supplier<Map<String, Object>> details,
      List<RunningOperation> parts) {
    this.point = point;
    this.headers = headers;
    this.details = details;
    this.parts = parts;
  }

  RunningOperation startWith(BusObserver observer) {
    try {
      observation = Objects.requireNonNull(observer.start(this), "the observer returned null");
    } catch (RuntimeException | LinkageError e) {
      point.owner.onFailed(e);
    }
    if (point.kind == BusObserver.Kind.SETTLE) {
      open = SPAN;
    } else {
      open = SPAN | TIMING;
      if (point.owner.reporter.recent().isRecording()) {
        point.meter().advance(System.nanoTime()); // The reports must not wait for an exporter.
      }
      weight = point.meter().start();
      startNanos = weight == 0 ? 0 : System.nanoTime();
    }
    return this;
  }

  /** Sets how to learn the replica of a call once that has ended. */
  public void setServer(Supplier<@Nullable PeerId> replica) {
    if (open != 0) {
      server = replica;
    }
  }

  @Override
  public BusObserver.Kind kind() {
    return point.kind;
  }

  @Override
  public String spanName() {
    return point.description().spanName();
  }

  @Override
  public Map<String, String> headers() {
    return headers;
  }

  @Override
  public Map<String, Object> attributes() {
    Map<String, Object> own = details.get();
    if (own.isEmpty()) {
      return point.description().attributes();
    }
    Map<String, Object> all = new LinkedHashMap<>(point.description().attributes());
    all.putAll(own);
    return all;
  }

  @Override
  public List<Observation> links() {
    return parts.isEmpty()
        ? List.of()
        : parts.stream().filter(RunningOperation::hasSpan).map(part -> part.observation).toList();
  }

  /** Returns whether the observer has a context for this operation. */
  @SuppressWarnings("ReferenceEquality") // The constant has no value.
  public boolean hasSpan() {
    return observation != Observation.NONE;
  }

  /** Returns the headers that carry the context. They are valid, and have lower-case names. */
  public Map<String, String> context() {
    try {
      return hasSpan() ? Headers.merge(Map.of(), observation.headers()) : Map.of();
    } catch (RuntimeException | LinkageError e) {
      point.owner.onFailed(e);
      return Map.of();
    }
  }

  /** Makes the context current on this thread, until the result is closed. */
  public Registration enter() {
    return hasSpan() ? point.owner.open(observation::enter) : NO_SCOPE;
  }

  /** Like {@link #enter}, for a thread that may be in another trace. */
  public Registration enterAlone() {
    BusObserver observer = point.owner.observer();
    return hasSpan() || observer == null ? enter() : point.owner.open(observer::leaveTrace);
  }

  /** Returns whether the peer has an observer. */
  public boolean isObserved() {
    return point.isObserved();
  }

  /** Ends the timing and the observation. */
  public void end(@Nullable Throwable failure) {
    close(SPAN | TIMING, failure != null, failure);
  }

  /** Ends only the observation. */
  public void endSpan(@Nullable Throwable failure) {
    close(SPAN, false, failure);
  }

  /** Ends only the timing. */
  public void endTiming(boolean hasFailed) {
    close(TIMING, hasFailed, null);
  }

  /** Begins some work, and ends this operation with its stage, which it returns. */
  public <S extends CompletionStage<?>> S endWith(Supplier<S> work) {
    S stage;
    try {
      stage = work.get();
    } catch (RuntimeException | Error e) {
      end(e);
      throw e;
    }
    if (stage instanceof ObservedFuture<?> future) {
      if (hasSpan() && future instanceof IsolatedFuture<?> shared) {
        shared.isolate(); // Ending a span runs the application's exporters.
      }
      future.watch(this::end);
    } else if (open != 0) {
      var unused = stage.whenComplete((value, failure) -> end(failure));
    }
    return stage;
  }

  private void record(boolean hasFailed) {
    long nanos = 0;
    if (weight > 0) {
      long nowNanos = System.nanoTime();
      nanos = nowNanos - startNanos;
      point.meter().record(nanos, nowNanos);
    }
    if (hasFailed) {
      point.meter().errors.increment();
    }
    point.owner.reporter.add(point, server == null ? null : server.get(), weight, nanos, hasFailed);
  }

  private void close(int wanted, boolean hasFailed, @Nullable Throwable failure) {
    // All threads share NONE, so they must not write to it.
    if (open == 0) {
      return;
    }
    if (weight == 0 && !hasFailed && !hasSpan() && (wanted & TIMING) != 0) {
      open = 0; // There is nothing to record, so a race with another end is harmless.
      return;
    }
    int closed = (int) OPEN.getAndBitwiseAnd(this, ~wanted) & wanted;
    if ((closed & TIMING) != 0) {
      record(hasFailed);
    }
    if ((closed & SPAN) != 0 && hasSpan()) {
      point.owner.guard(() -> observation.end(failure == null ? null : ApiFutures.cause(failure)));
    }
  }
}
