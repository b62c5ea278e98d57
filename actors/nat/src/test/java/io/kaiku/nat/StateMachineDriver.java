package io.kaiku.nat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;

/** Runs a machine on a manual clock, fires its timers and records its other effects. */
public final class StateMachineDriver<C, M, T, E> {
  public final List<E> events = new ArrayList<>();

  /** The requests, responses, messages and dials of the machine. */
  public final List<Out<M, T, E>> sent = new ArrayList<>();

  public long nowMs = 1_000_000;

  /** Receives each effect, and may respond by calling {@link #handle}. */
  public Consumer<Out<M, T, E>> environment = effect -> {};

  private final Machine<C, M, T, E> machine;
  private final TreeMap<Long, List<T>> timers = new TreeMap<>();

  public StateMachineDriver(Machine<C, M, T, E> machine) {
    this.machine = machine;
  }

  public static PeerId newPeer() {
    return Identity.generate(KeyType.ED25519, new SecureRandom()).peerId();
  }

  public void command(C command) {
    handle(new In.Do<>(command));
  }

  public void peerUp(PeerId peer, String address) {
    handle(
        new In.PeerUp<>(peer, new PeerLink(Direction.OUTBOUND, "", false, Multiaddr.of(address))));
  }

  /** Runs the machine on one input and returns the effects of that input. */
  public List<Out<M, T, E>> handle(In<C, M, T> in) {
    Outbox<M, T, E> out = new Outbox<>();
    machine.handle(in, nowMs, out);
    List<Out<M, T, E>> effects = new ArrayList<>();
    out.drain(effects::add);
    for (Out<M, T, E> effect : effects) {
      switch (effect) {
        case Out.After<M, T, E>(long delayMs, T timer) ->
            timers.computeIfAbsent(nowMs + delayMs, dueMs -> new ArrayList<>()).add(timer);
        case Out.Emit<M, T, E>(E event) -> events.add(event);
        default -> sent.add(effect);
      }
    }
    effects.forEach(environment);
    return effects;
  }

  /** Advances the clock and fires the timers that become due. */
  public void advance(long millis) {
    long untilMs = nowMs + millis;
    while (timers.floorKey(untilMs) != null) {
      var due = timers.pollFirstEntry();
      nowMs = due.getKey();
      due.getValue().forEach(timer -> handle(new In.Fired<>(timer)));
    }
    nowMs = untilMs;
  }

  /** Returns the events of one type, oldest first. */
  public <X> List<X> events(Class<X> type) {
    return events.stream().filter(type::isInstance).map(type::cast).toList();
  }
}
