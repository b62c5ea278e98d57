package io.kaiku.swarm.dial;

import static io.kaiku.swarm.FakePeerIds.peer;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;

/** Runs a dialer on a virtual clock, and records its events. */
final class DialerDriver {
  static final PeerId SELF = peer(0);

  final Dialer dialer;
  final List<DialEvent> events = new ArrayList<>();
  long nowMs = 1_000_000;

  private final Outbox<Void, DialTimer, DialEvent> out = new Outbox<>();
  private final PriorityQueue<Due> timers =
      new PriorityQueue<>(Comparator.comparingLong(Due::atMs).thenComparingLong(Due::order));
  private long order;

  final Beliefs beliefs = new Beliefs();

  /** Uses the fixed ranking, whose delays are predictable. */
  DialerDriver(DialConfig config) {
    this(config, DialPolicy.FIXED);
  }

  DialerDriver(DialConfig config, DialPolicy policy) {
    this(config, policy, false);
  }

  DialerDriver(DialConfig config, DialPolicy policy, boolean proxied) {
    this.dialer = new Dialer(SELF, config, policy, beliefs, proxied);
  }

  DialerDriver() {
    this(DialConfig.defaults());
  }

  DialerDriver(DialConfig.Concurrency concurrency) {
    this(config(concurrency, DialConfig.defaults().backOff(), DialConfig.defaults().names()));
  }

  /** Returns the default timeouts with these other settings. */
  static DialConfig config(
      DialConfig.Concurrency concurrency, DialConfig.BackOff backOff, DialConfig.Names names) {
    DialConfig base = DialConfig.defaults();
    return new DialConfig(base.timeout(), base.attemptTimeout(), concurrency, backOff, names);
  }

  void command(DialCommand command) {
    handle(new In.Do<>(command));
  }

  void connected(PeerId peer, boolean limited) {
    Multiaddr address = Multiaddr.of("/ip4/9.9.9.9/tcp/1");
    handle(new In.PeerUp<>(peer, new PeerLink(Direction.INBOUND, "", limited, address)));
  }

  /** Advances the clock and fires the timers that become due. */
  void advance(long millis) {
    long untilMs = nowMs + millis;
    while (!timers.isEmpty() && timers.peek().atMs <= untilMs) {
      Due due = timers.remove();
      nowMs = due.atMs;
      handle(new In.Fired<>(due.timer));
    }
    nowMs = untilMs;
  }

  /** Returns all events of a type so far. */
  <E extends DialEvent> List<E> eventsOf(Class<E> kind) {
    return events.stream().filter(kind::isInstance).map(kind::cast).toList();
  }

  /** Returns the latest event of a type. */
  <E extends DialEvent> E last(Class<E> kind) {
    return eventsOf(kind).getLast();
  }

  /** Returns the addresses attempted so far. */
  List<String> tried() {
    return eventsOf(DialEvent.StartAttempt.class).stream()
        .map(a -> a.address().toString())
        .toList();
  }

  void failLast(AttemptError error, String detail) {
    command(
        DialCommand.AttemptFailed.of(
            last(DialEvent.StartAttempt.class).attemptId(), error, detail));
  }

  private void handle(In<DialCommand, Void, DialTimer> in) {
    dialer.handle(in, nowMs, out);
    out.drain(
        effect -> {
          switch (effect) {
            case Out.After<Void, DialTimer, DialEvent>(long delayMs, DialTimer timer) ->
                timers.add(new Due(nowMs + delayMs, order++, timer));
            case Out.Emit<Void, DialTimer, DialEvent>(DialEvent event) -> events.add(event);
            default -> throw new AssertionError("a dialer only waits and emits: " + effect);
          }
        });
  }

  private record Due(long atMs, long order, DialTimer timer) {}
}
