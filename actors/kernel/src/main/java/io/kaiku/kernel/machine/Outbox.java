package io.kaiku.kernel.machine;

import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Collects the effects of a {@link Machine}. The actor or simulator that runs it performs and
 * clears them after each input. Not thread-safe.
 */
public final class Outbox<M, T, E> {
  private final List<Out<M, T, E>> effects = new ArrayList<>();

  /** Sends a one-way message to a peer; see {@link Out.Send}. */
  public void send(PeerId to, M message) {
    effects.add(new Out.Send<>(to, message));
  }

  /** Schedules a timer; see {@link Out.After}. */
  public void after(long delayMs, T timer) {
    effects.add(new Out.After<>(delayMs, timer));
  }

  /** Emits an event to the local application; see {@link Out.Emit}. */
  public void emit(E event) {
    effects.add(new Out.Emit<>(event));
  }

  /** Connects to a peer; see {@link Out.Dial}. */
  public void dial(PeerId peer) {
    effects.add(new Out.Dial<>(peer));
  }

  /** Disconnects from a peer; see {@link Out.Drop}. */
  public void drop(PeerId peer, Reason reason) {
    effects.add(new Out.Drop<>(peer, reason));
  }

  /** Sends a request to a peer; see {@link Out.Ask}. */
  public void ask(PeerId to, long exchange, M request) {
    effects.add(new Out.Ask<>(to, exchange, request));
  }

  /** Sends the response to a request; see {@link Out.Reply}. */
  public void reply(long exchange, M response) {
    effects.add(new Out.Reply<>(exchange, response));
  }

  /**
   * Returns the effects in the order in which they were written, as a live view that {@link #drain}
   * empties.
   */
  public Iterable<Out<M, T, E>> effects() {
    return effects;
  }

  /**
   * Passes each effect to {@code perform} in order, including effects that are written during this
   * call. The outbox is empty afterwards, even if {@code perform} throws.
   */
  public void drain(Consumer<? super Out<M, T, E>> perform) {
    try {
      for (int i = 0; i < effects.size(); i++) {
        perform.accept(effects.get(i));
      }
    } finally {
      effects.clear();
    }
  }
}
