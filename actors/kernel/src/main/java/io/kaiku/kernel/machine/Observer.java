package io.kaiku.kernel.machine;

/**
 * Observes each input of a {@link Machine} together with the effects that it caused. Metrics and
 * traces are implemented as observers, so that the state machine contains no instrumentation.
 */
@FunctionalInterface
public interface Observer<C, M, T, E> {
  /**
   * Receives one input and its effects. Called on the state machine's thread, after {@link
   * Machine#handle} and before the effects are performed. {@code out} is valid only during this
   * call.
   */
  void saw(In<C, M, T> in, Iterable<Out<M, T, E>> out, long nowMs);

  /** Returns an observer that does nothing. */
  static <C, M, T, E> Observer<C, M, T, E> none() {
    return (in, out, nowMs) -> {};
  }

  /** Returns an observer that calls this one and then {@code next}. */
  default Observer<C, M, T, E> and(Observer<C, M, T, E> next) {
    return (in, out, nowMs) -> {
      saw(in, out, nowMs);
      next.saw(in, out, nowMs);
    };
  }
}
