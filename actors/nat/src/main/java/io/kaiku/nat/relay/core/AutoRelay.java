package io.kaiku.nat.relay.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.belief.Beliefs.Question;
import io.kaiku.kernel.belief.Beliefs.Subject;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Keeps us within reach of others through relays (libp2p specs: relay/circuit-v2.md): has a
 * reservation with each that is named, and with the likeliest of those that are found; renews them
 * before they end, and asks again, or elsewhere, when one is refused or lost.
 */
public final class AutoRelay
    implements Machine<AutoRelay.Command, RelayMessage, AutoRelay.Timer, AutoRelay.Event> {
  /** A connection that broke is made anew at once, for others may be on their way. */
  private static final long AT_ONCE_MS = 500;

  private static final long FIRST_PAUSE_MS = 5_000;
  private static final long LONGEST_PAUSE_MS = 300_000;
  private static final long SOONEST_RENEWAL_MS = 5_000;
  private static final long LATEST_RENEWAL_MS = 1_800_000;

  /** What the machine is told. */
  public sealed interface Command {}

  /** Have reservations with these relays, and with found ones until there are {@code least}. */
  public record Keep(List<PeerId> relays, int least) implements Command {}

  /** A connected peer says that it is a relay. */
  public record Found(PeerId relay) implements Command {}

  /** Its timers. */
  public sealed interface Timer {}

  /** It is time to ask the relay again that is still at this turn. */
  private record Again(long turn) implements Timer {}

  private record SearchDue() implements Timer {}

  /** What has become of a reservation. */
  public sealed interface Event {
    /** Others reach us through the relay, which has said where it is itself. */
    record Held(PeerId relay, List<Multiaddr> addresses, CircuitLimit limit) implements Event {}

    /** They do not any more. */
    record Lost(PeerId relay) implements Event {}

    /** The relay has none for us, or cannot be reached. */
    record Refused(PeerId relay, String why) implements Event {}

    /** The connected relays are too few: meet other peers. */
    record Search() implements Event {}
  }

  private static final class Relay {
    final PeerId peer;
    boolean held;

    /** Whether it is dialed or asked now, and whether it is left alone. */
    boolean tried;

    boolean resting;

    /** Names its newest question or timer. */
    long turn;

    long askedMs;
    long pauseMs = FIRST_PAUSE_MS;

    Relay(PeerId peer) {
      this.peer = peer;
    }
  }

  private final Beliefs beliefs;
  private final Set<PeerId> connected = new LinkedHashSet<>();

  /** Those that are named, and those that are found and connected. */
  private final Map<PeerId, Relay> relays = new LinkedHashMap<>();

  private Keep keep = new Keep(List.of(), 0);
  private long turns;
  private long searchMs = FIRST_PAUSE_MS;
  private long searchedMs;
  private boolean searching;

  /** When the input that is being handled came, and where its effects go. */
  private long nowMs;

  private Outbox<RelayMessage, Timer, Event> out = new Outbox<>();

  /** Nothing is reserved yet. */
  public AutoRelay(Beliefs beliefs) {
    this.beliefs = beliefs;
  }

  @Override
  public void handle(
      In<Command, RelayMessage, Timer> in,
      long timeMs,
      Outbox<RelayMessage, Timer, Event> effects) {
    nowMs = timeMs;
    out = effects;
    switch (in) {
      case In.Do<Command, RelayMessage, Timer>(Keep wanted) -> {
        keep = wanted;
        keep.relays.forEach(peer -> relays.computeIfAbsent(peer, Relay::new));
      }
      case In.Do<Command, RelayMessage, Timer>(Found(PeerId peer)) -> {
        if (connected.contains(peer)) {
          relays.computeIfAbsent(peer, Relay::new);
        }
      }
      case In.PeerUp<Command, RelayMessage, Timer>(PeerId peer, var link) -> {
        connected.add(peer);
        relay(peer).ifPresent(this::tryNow);
      }
      case In.PeerDown<Command, RelayMessage, Timer>(PeerId peer) -> {
        connected.remove(peer);
        relay(peer).ifPresent(this::gone);
      }
      case In.Fired<Command, RelayMessage, Timer>(Again again) ->
          at(again.turn).ifPresent(this::due);
      case In.Fired<Command, RelayMessage, Timer>(SearchDue due) -> search();
      case In.Unreachable<Command, RelayMessage, Timer>(PeerId peer, var why) ->
          relay(peer)
              .filter(relay -> !connected.contains(peer))
              .ifPresent(relay -> failed(relay, why.detail()));
      case In.Answered<Command, RelayMessage, Timer>(long turn, RelayMessage answer) ->
          at(turn).ifPresent(relay -> answered(relay, answer));
      case In.Failed<Command, RelayMessage, Timer>(long turn, var why) ->
          at(turn).ifPresent(relay -> failed(relay, why.detail()));
      default -> throw in.unexpected();
    }
    balance();
  }

  /** Asks those that are wanted, and lets go of found ones that are not. */
  private void balance() {
    idle().filter(this::isNamed).forEach(this::tryNow);
    int missing = missing();
    if (missing > 0) {
      idle()
          .sorted(Comparator.comparingDouble(relay -> -odds(relay).mean()))
          .limit(missing)
          .forEach(this::tryNow);
    }
    long surplus = relays.values().stream().filter(relay -> relay.held).count() - keep.least;
    relays.values().stream()
        .filter(relay -> relay.held && !isNamed(relay))
        .limit(Math.max(0, surplus))
        .forEach(this::release);
    if (missing() > 0 && !searching) {
      searching = true;
      out.after(FIRST_PAUSE_MS, new SearchDue());
    }
  }

  /** Looks often, and searches less and less often. */
  private void search() {
    searching = false;
    if (missing() > 0 && nowMs - searchedMs >= searchMs) {
      searchedMs = nowMs;
      searchMs = Math.min(searchMs + FIRST_PAUSE_MS, LONGEST_PAUSE_MS);
      out.emit(new Event.Search());
    }
  }

  /** Renewing is asking again. */
  private void due(Relay relay) {
    relay.resting = false;
    if (relay.held) {
      tryNow(relay);
    }
  }

  private void tryNow(Relay relay) {
    relay.tried = true;
    relay.resting = false;
    relay.turn = ++turns;
    relay.askedMs = nowMs;
    if (connected.contains(relay.peer)) {
      beliefs.decided(relay.peer, new Beliefs.Decision(nowMs, "reserve with it", odds(relay)));
      out.ask(relay.peer, relay.turn, new RelayMessage.Reserve());
    } else {
      out.dial(relay.peer);
    }
  }

  private void answered(Relay relay, RelayMessage answer) {
    if (answer instanceof RelayMessage.Reserved reserved) {
      relay.tried = false;
      relay.held = true;
      relay.pauseMs = FIRST_PAUSE_MS;
      beliefs.succeeded(question(relay), nowMs - relay.askedMs, nowMs);
      out.emit(new Event.Held(relay.peer, reserved.addresses(), reserved.limit()));
      later(relay, Math.clamp(reserved.ttlSeconds() * 500, SOONEST_RENEWAL_MS, LATEST_RENEWAL_MS));
    } else {
      failed(relay, "it answered " + answer);
    }
  }

  private void failed(Relay relay, String why) {
    release(relay);
    beliefs.failed(question(relay), 1, nowMs);
    out.emit(new Event.Refused(relay.peer, why));
    relay.resting = true;
    later(relay, relay.pauseMs);
    relay.pauseMs = Math.min(2 * relay.pauseMs, LONGEST_PAUSE_MS);
  }

  private void gone(Relay relay) {
    release(relay);
    if (isNamed(relay)) {
      relay.resting = true;
      later(relay, AT_ONCE_MS);
    } else {
      relays.remove(relay.peer);
    }
  }

  private void release(Relay relay) {
    relay.tried = false;
    relay.turn = ++turns;
    if (relay.held) {
      relay.held = false;
      searchMs = FIRST_PAUSE_MS;
      out.emit(new Event.Lost(relay.peer));
    }
  }

  private void later(Relay relay, long delayMs) {
    relay.turn = ++turns;
    out.after(delayMs, new Again(relay.turn));
  }

  private int missing() {
    return keep.least - (int) relays.values().stream().filter(one -> one.held || one.tried).count();
  }

  private Stream<Relay> idle() {
    return relays.values().stream().filter(relay -> !relay.held && !relay.tried && !relay.resting);
  }

  private boolean isNamed(Relay relay) {
    return keep.relays.contains(relay.peer);
  }

  private Optional<Relay> relay(PeerId peer) {
    return Optional.ofNullable(relays.get(peer));
  }

  private Optional<Relay> at(long turn) {
    return relays.values().stream().filter(relay -> relay.turn == turn).findFirst();
  }

  private Odds odds(Relay relay) {
    return beliefs.odds(question(relay), nowMs);
  }

  private static Question question(Relay relay) {
    return new Question(
        0.8,
        List.of(
            new Subject("reserve", 8, Duration.ofDays(1)),
            new Subject("reserve " + relay.peer, 2, Duration.ofHours(6))));
  }
}
