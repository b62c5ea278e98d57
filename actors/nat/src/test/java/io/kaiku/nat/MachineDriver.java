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

/** A machine with its own time: what it wants is recorded, its timers fire when time is moved. */
public final class MachineDriver<C, M, T, E> {
  public final List<E> events = new ArrayList<>();

  /** Questions, answers, messages and dials. */
  public final List<Out<M, T, E>> said = new ArrayList<>();

  public long nowMs = 1_000_000;

  /** Hears each effect, and may answer it by {@link #handle}. */
  public Consumer<Out<M, T, E>> world = effect -> {};

  private final Machine<C, M, T, E> machine;
  private final TreeMap<Long, List<T>> timers = new TreeMap<>();

  public MachineDriver(Machine<C, M, T, E> machine) {
    this.machine = machine;
  }

  public static PeerId peer() {
    return Identity.generate(KeyType.ED25519, new SecureRandom()).peerId();
  }

  public void tell(C command) {
    handle(new In.Do<>(command));
  }

  public void up(PeerId peer, String address) {
    handle(
        new In.PeerUp<>(peer, new PeerLink(Direction.OUTBOUND, "", false, Multiaddr.of(address))));
  }

  public void handle(In<C, M, T> in) {
    Outbox<M, T, E> out = new Outbox<>();
    machine.handle(in, nowMs, out);
    for (Out<M, T, E> effect : out.effects()) {
      switch (effect) {
        case Out.After<M, T, E>(long delayMs, T timer) ->
            timers.computeIfAbsent(nowMs + delayMs, at -> new ArrayList<>()).add(timer);
        case Out.Emit<M, T, E>(E event) -> events.add(event);
        default -> said.add(effect);
      }
    }
    out.drain(world);
  }

  public void pass(long millis) {
    long untilMs = nowMs + millis;
    while (timers.floorKey(untilMs) != null) {
      var due = timers.pollFirstEntry();
      nowMs = due.getKey();
      due.getValue().forEach(timer -> handle(new In.Fired<>(timer)));
    }
    nowMs = untilMs;
  }

  public <X> List<X> seen(Class<X> kind) {
    return events.stream().filter(kind::isInstance).map(kind::cast).toList();
  }
}
