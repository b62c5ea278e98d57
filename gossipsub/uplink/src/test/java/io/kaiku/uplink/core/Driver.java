package io.kaiku.uplink.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/** Runs one state machine in virtual time, and collects its events. */
final class Driver<C, T, E> {
  long nowMs;
  private final Machine<C, Void, T, E> machine;
  private final TreeMap<Long, List<T>> timers = new TreeMap<>();
  private final List<E> events = new ArrayList<>();

  Driver(Machine<C, Void, T, E> machine) {
    this.machine = machine;
  }

  /** Returns the events that a command causes. */
  List<E> command(C command) {
    handle(new In.Do<>(command));
    return takeEvents();
  }

  /** Returns the events of the timers that fire meanwhile. */
  List<E> advance(long durationMs) {
    long endMs = nowMs + durationMs;
    while (!timers.isEmpty() && timers.firstKey() <= endMs) {
      var due = timers.pollFirstEntry();
      nowMs = due.getKey();
      due.getValue().forEach(timer -> handle(new In.Fired<>(timer)));
    }
    nowMs = endMs;
    return takeEvents();
  }

  private void handle(In<C, Void, T> in) {
    var out = new Outbox<Void, T, E>();
    machine.handle(in, nowMs, out);
    out.drain(
        effect -> {
          switch (effect) {
            case Out.Emit<Void, T, E>(E event) -> events.add(event);
            case Out.After<Void, T, E>(long delayMs, T timer) -> {
              assertThat(delayMs).isPositive();
              timers.computeIfAbsent(nowMs + delayMs, unused -> new ArrayList<>()).add(timer);
            }
            default -> throw new AssertionError(effect);
          }
        });
  }

  private List<E> takeEvents() {
    List<E> taken = List.copyOf(events);
    events.clear();
    return taken;
  }
}
