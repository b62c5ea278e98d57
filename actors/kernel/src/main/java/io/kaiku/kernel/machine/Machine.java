package io.kaiku.kernel.machine;

/**
 * A protocol implemented as a deterministic state machine without I/O. It receives every event as
 * an {@link In}, and requests every effect by writing an {@link Out} to an {@link Outbox}.
 *
 * <p>A state machine must not block, log, start threads or read a clock. It receives the time as an
 * argument, and any random generator through its constructor. The same class can therefore run in
 * an actor in production and in the deterministic simulator in tests. The actor or simulator never
 * calls a state machine concurrently, so the state machine needs no synchronization. If the state
 * machine throws, its supervisor replaces it with a new instance.
 *
 * <p>This state machine greets each peer that connects, and reports the greetings that it receives:
 *
 * <pre>{@code
 * Machine<Void, String, Void, String> greeter =
 *     (in, nowMs, out) -> {
 *       switch (in) {
 *         case In.PeerUp(var peer, var link) -> out.send(peer, "hello");
 *         case In.Received(var from, var text) -> out.emit(from + ": " + text);
 *         case In.PeerDown(var peer) -> {}
 *         default -> throw in.unexpected();
 *       }
 *     };
 * }</pre>
 *
 * @param <C> the commands that the local application gives
 * @param <M> the decoded messages exchanged with remote peers
 * @param <T> the timer values, which are returned to the state machine on expiry. Timers cannot be
 *     cancelled; the state machine recognizes an obsolete timer by its value and ignores it.
 * @param <E> the events that the state machine emits to the local application
 */
@FunctionalInterface
public interface Machine<C, M, T, E> {
  /**
   * Handles one input and writes the resulting effects to {@code out}. The calling actor or
   * simulator performs them after this method has returned.
   *
   * @param nowMs the current time in milliseconds, from a monotonic clock with an arbitrary origin;
   *     compare two times by subtracting them
   */
  void handle(In<C, M, T> in, long nowMs, Outbox<M, T, E> out);
}
