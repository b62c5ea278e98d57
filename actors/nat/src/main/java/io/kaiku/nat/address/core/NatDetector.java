package io.kaiku.nat.address.core;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.net.Dial;
import io.kaiku.reach.Port;
import io.kaiku.reach.Port.Kind;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.Nat.Filtering;
import io.kaiku.reach.nat.Nat.Mapping;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Finds out what the ports at which we listen look like from outside, and so what kind of NAT
 * stands before each (RFC 4787, 4.1 and 5).
 *
 * <p>The mapping follows from what peers and STUN servers in different networks see. Where too few
 * have seen a port, some connected peers are dialed once more from it; those connections stay, and
 * keep the mapping alive. Whether the NAT counts its ports up is told by two dials from fresh
 * ports. The filtering follows from AutoNAT, whose dials come from a known host and an unknown
 * port.
 */
public final class NatDetector
    implements Machine<NatDetector.Command, Void, NatDetector.Timer, NatDetector.Event> {
  /** Observers that are sought for each port: two show the mapping, the third outvotes a liar. */
  private static final int OBSERVERS = 3;

  /** More than a NAT counts up between two probes. */
  private static final int FAR_PORTS = 64;

  private static final long TICK_MS = 15_000;
  private static final long PROBE_AGAIN_MS = 25_000;
  private static final long PACE_AGAIN_MS = 600_000;

  /** How long a punch waits for a probe. */
  private static final long PATIENCE_MS = 1_500;

  /** What the machine is told. */
  public sealed interface Command {}

  /**
   * What we know of ourselves.
   *
   * @param forwarded addresses that a router passes on to us: announced or mapped ones
   * @param verdicts of AutoNAT
   */
  public record Own(
      List<Multiaddr> listeners, List<Multiaddr> forwarded, Map<Multiaddr, Boolean> verdicts)
      implements Command {}

  /** Where a connected peer listens, on the host that we are connected to; none: it is gone. */
  public record Observer(PeerId peer, List<Multiaddr> addresses) implements Command {}

  /** The other end of a connection, or a STUN server, says as what it sees our end. */
  public record Seen(long connection, Multiaddr observer, Multiaddr local, Multiaddr claimed)
      implements Command {}

  /** Who has seen us is gone. */
  public record Closed(long connection) implements Command {}

  /** A probe is over. */
  public record Probed(Probe probe, Optional<Multiaddr> claimed) implements Command {}

  /** Somebody is about to punch; answered by {@link Looked}. */
  public record Look() implements Command {}

  /** Its timers. */
  public enum Timer {
    TICK,
    PATIENCE
  }

  /** What the machine asks for, and tells. */
  public sealed interface Event {}

  /** Dial, and ask as what we are seen. A connection from a fresh port is closed after that. */
  public record Probe(long number, Dial dial, long beganMs) implements Event {
    /** Whether it comes from another port than that of a listener. */
    public boolean isFresh() {
      return dial.fromPort() == Dial.FRESH_PORT;
    }
  }

  /** Ask over this connection again: QUIC goes on when a NAT gives it another address. */
  public record AskAgain(long connection) implements Event {}

  /** Ask the STUN servers from this listener. */
  public record AskStun(Multiaddr listener) implements Event {}

  /** What became of a {@link Seen}. */
  public record Counted(ObservedAddresses.Verdict verdict) implements Event {}

  /**
   * What is known has changed.
   *
   * @param agreed addresses on which enough observers agree to advertise them
   * @param guessed those worth a test by AutoNAT
   */
  public record Known(List<Port> ports, List<Multiaddr> agreed, List<Multiaddr> guessed)
      implements Event {}

  /** What is {@link Known} is as fresh as it gets; answers every {@link Look} so far. */
  public record Looked() implements Event {}

  /** The probes of one kind of port. */
  private static final class Probing {
    final List<Probe> underWay = new ArrayList<>();
    final Map<IpPrefix, Long> triedMs = new LinkedHashMap<>();

    /** When we last began to find out whether ports count up, and the first two ports since. */
    OptionalLong pacedMs = OptionalLong.empty();

    final List<Integer> pace = new ArrayList<>();
    int newest;

    /** Whether a third port is awaited: two that are drawn at random may be close by chance. */
    boolean doubted;

    boolean countsUp() {
      return pace.size() == 2 && Nat.countsUp(Collections.min(pace), Collections.max(pace));
    }
  }

  private final boolean withPrivate;
  private final ObservedAddresses observed;
  private final Map<PeerId, List<Multiaddr>> observers = new LinkedHashMap<>();
  private final Map<Kind, Probing> probing = new EnumMap<>(Kind.class);

  /** Remote peers cause probes, by coming and by punching. */
  private final TokenBucket probes;

  private Own own = new Own(List.of(), List.of(), Collections.emptyMap());
  private Known known = new Known(List.of(), List.of(), List.of());
  private long numbers;
  private boolean ticking;
  private boolean looking;
  private long lookedMs;

  /**
   * Nobody has seen us yet.
   *
   * @param minObservers networks that must agree before an address is advertised untested
   * @param withPrivate whether the network between NATs is a private one
   */
  public NatDetector(int minObservers, boolean withPrivate, long nowMs) {
    this.withPrivate = withPrivate;
    this.observed = new ObservedAddresses(minObservers, withPrivate);
    this.probes = new TokenBucket(32, 1, nowMs);
  }

  @Override
  public void handle(In<Command, Void, Timer> in, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (in) {
      case In.Do<Command, Void, Timer>(Seen seen) -> {
        var verdict =
            observed.observe(seen.connection, seen.observer, seen.local, seen.claimed, nowMs);
        out.emit(new Counted(verdict));
        if (verdict != ObservedAddresses.Verdict.COUNTED) {
          return;
        }
      }
      case In.Do<Command, Void, Timer>(Closed(long connection)) -> {
        observed.closed(connection, nowMs);
        return;
      }
      case In.Do<Command, Void, Timer>(Own changed) -> become(changed, out);
      case In.Do<Command, Void, Timer>(Observer(var peer, var addresses)) ->
          observers.compute(peer, (same, before) -> addresses.isEmpty() ? null : addresses);
      case In.Do<Command, Void, Timer>(Probed probed) -> probed(probed, nowMs, out);
      case In.Do<Command, Void, Timer>(Look look) -> look(nowMs, out);
      case In.Fired<Command, Void, Timer>(Timer timer) -> {
        if (timer == Timer.TICK) {
          tick(out);
        }
      }
      default -> throw in.unexpected();
    }
    tell(nowMs, out);
    for (Kind kind : Kind.values()) {
      listener(kind).ifPresent(listener -> seek(kind, listener, nowMs, out));
    }
    if (looking && !isWorthWaiting(nowMs)) {
      looking = false;
      out.emit(new Looked());
    }
  }

  private void become(Own changed, Outbox<Void, Timer, Event> out) {
    boolean moved = !changed.listeners.equals(own.listeners);
    own = changed;
    observed.listeners(own.listeners);
    if (moved) {
      askStun(out);
    }
    if (!ticking) {
      ticking = true;
      out.after(TICK_MS, Timer.TICK);
    }
  }

  /** Observers are asked again in turn; many of them while they disagree on our host. */
  private void tick(Outbox<Void, Timer, Event> out) {
    boolean disagree =
        known.ports.stream()
            .anyMatch(port -> port.sightings().stream().map(Multiaddr::ip).distinct().count() > 1);
    observed.behindNat().stream()
        .limit(disagree ? 64 : OBSERVERS)
        .forEach(connection -> out.emit(new AskAgain(connection)));
    askStun(out);
    out.after(TICK_MS, Timer.TICK);
  }

  private void askStun(Outbox<Void, Timer, Event> out) {
    Stream.of(Kind.QUIC4, Kind.QUIC6)
        .flatMap(kind -> listener(kind).stream())
        .forEach(listener -> out.emit(new AskStun(listener)));
  }

  // Probes.

  private void seek(Kind kind, Multiaddr listener, long nowMs, Outbox<Void, Timer, Event> out) {
    if (listener.scope() == AddressScope.PUBLIC) {
      return;
    }
    Probing state = probing(kind);
    Set<IpPrefix> seenBy = observed.watching(listener);
    state.triedMs.values().removeIf(thenMs -> nowMs - thenMs >= PROBE_AGAIN_MS);
    // Where this kind is blocked, a few observers are enough to try.
    for (Iterator<Dial> dials = dials(kind).iterator();
        seenBy.size() + state.underWay.size() < OBSERVERS
            && state.triedMs.size() < 2 * OBSERVERS
            && dials.hasNext(); ) {
      Dial dial = dials.next();
      if (!seenBy.contains(groupOf(dial))
          && state.triedMs.putIfAbsent(groupOf(dial), nowMs) == null) {
        probe(kind, dial.from(Port.numberOf(listener)), nowMs, out);
      }
    }
    boolean due = state.pacedMs.isEmpty() || nowMs - state.pacedMs.getAsLong() >= PACE_AGAIN_MS;
    if (due && known.ports.stream().anyMatch(port -> port.kind() == kind && varies(port))) {
      trusted(kind, listener)
          .ifPresent(
              dial -> {
                state.pacedMs = OptionalLong.of(nowMs);
                state.pace.clear();
                probe(kind, dial, nowMs, out);
                probe(kind, dial, nowMs, out);
              });
    }
  }

  /** Every flow of every host moves the counter of a NAT, so it is read just before a punch. */
  private void look(long nowMs, Outbox<Void, Timer, Event> out) {
    if (looking) {
      return;
    }
    looking = true;
    lookedMs = nowMs;
    out.after(PATIENCE_MS, Timer.PATIENCE);
    for (Port port : known.ports) {
      if (port.next() != 0) {
        trusted(port.kind(), port.listener())
            .ifPresent(dial -> probe(port.kind(), dial, nowMs, out));
      }
    }
  }

  private boolean isWorthWaiting(long nowMs) {
    return nowMs - lookedMs < PATIENCE_MS
        && probing.values().stream()
            .flatMap(state -> state.underWay.stream())
            .anyMatch(probe -> nowMs - probe.beganMs < PATIENCE_MS);
  }

  private void probe(Kind kind, Dial dial, long nowMs, Outbox<Void, Timer, Event> out) {
    if (probes.take(nowMs)) {
      Probe probe = new Probe(++numbers, dial, nowMs);
      probing(kind).underWay.add(probe);
      out.emit(probe);
    }
  }

  private void probed(Probed probed, long nowMs, Outbox<Void, Timer, Event> out) {
    Kind kind = Kind.of(probed.probe.dial.address()).orElseThrow();
    Probing state = probing(kind);
    state.underWay.remove(probed.probe);
    if (!probed.probe.isFresh()) {
      return;
    }
    Optional<Integer> number = probed.claimed.filter(kind::has).map(Port::numberOf);
    if (number.isPresent()) {
      state.newest = number.get();
      if (state.pace.size() < 2) {
        state.pace.add(state.newest);
        state.newest = Collections.max(state.pace);
        state.doubted = state.countsUp() && state.newest - Collections.min(state.pace) > 1;
        if (state.doubted) {
          probe(kind, probed.probe.dial, nowMs, out);
        }
      } else if (state.doubted) {
        state.doubted = false;
        if (Math.abs(state.newest - state.pace.getFirst()) > FAR_PORTS) {
          state.pace.set(1, state.newest);
        }
      }
    } else if (state.pace.size() < 2) {
      state.pacedMs = OptionalLong.of(probed.probe.beganMs - PACE_AGAIN_MS + PROBE_AGAIN_MS);
    }
  }

  /** The longest connected observers first. */
  private Stream<Dial> dials(Kind kind) {
    return observers.entrySet().stream()
        .flatMap(
            each ->
                each.getValue().stream()
                    .filter(kind::has)
                    .limit(1)
                    .map(address -> Dial.to(address).expecting(each.getKey())));
  }

  /** A dial from a fresh port to an observer that has answered before. */
  private Optional<Dial> trusted(Kind kind, Multiaddr listener) {
    Set<IpPrefix> seenBy = observed.sightings(listener).keySet();
    return dials(kind)
        .filter(dial -> seenBy.contains(groupOf(dial)))
        .findFirst()
        .map(dial -> dial.from(Dial.FRESH_PORT));
  }

  private static IpPrefix groupOf(Dial dial) {
    return ObservedAddresses.groupOf(dial.address().ip().orElseThrow());
  }

  private Probing probing(Kind kind) {
    return probing.computeIfAbsent(kind, first -> new Probing());
  }

  // The diagnosis.

  private void tell(long nowMs, Outbox<Void, Timer, Event> out) {
    List<Multiaddr> agreed = new ArrayList<>(observed.advertised(nowMs));
    List<Multiaddr> guessed = new ArrayList<>();
    List<Port> ports = new ArrayList<>();
    for (Kind kind : Kind.values()) {
      Optional<Multiaddr> listener = listener(kind);
      Optional<Port> seen = listener.flatMap(at -> diagnosed(kind, at));
      Optional<Port> forwarded = listener.flatMap(at -> forwarded(kind, at));
      seen.ifPresent(ports::add);
      seen.filter(port -> 2 * port.agreeing() > port.sightings().size())
          .ifPresent(port -> guessed.add(port.address()));
      if (!forwarded.map(Port::address).equals(seen.map(Port::address))) {
        forwarded.ifPresent(ports::add);
      }
    }
    agreed.removeAll(own.listeners);
    Stream.of(agreed, own.listeners, own.forwarded).forEach(guessed::removeAll);
    Known now = new Known(List.copyOf(ports), List.copyOf(agreed), List.copyOf(guessed));
    if (!now.equals(known)) {
      known = now;
      out.emit(now);
    }
  }

  /** Of several interfaces the one that most observers have seen, else a public one. */
  private Optional<Multiaddr> listener(Kind kind) {
    return own.listeners.stream()
        .filter(at -> kind.has(at) && (withPrivate || at.scope() != AddressScope.LOOPBACK))
        .max(
            Comparator.<Multiaddr>comparingInt(at -> observed.sightings(at).size())
                .thenComparing(at -> at.scope() == AddressScope.PUBLIC));
  }

  private Optional<Port> forwarded(Kind kind, Multiaddr listener) {
    Nat open = new Nat(Mapping.UNKNOWN, Filtering.ENDPOINT_INDEPENDENT);
    return own.forwarded.stream()
        .filter(at -> kind.has(at) && Port.isOutside(at, withPrivate))
        .filter(at -> own.verdicts.getOrDefault(at, true))
        .findFirst()
        .map(at -> new Port(listener, at, open, 0, List.of()));
  }

  private Optional<Port> diagnosed(Kind kind, Multiaddr listener) {
    List<Multiaddr> sightings = List.copyOf(observed.sightings(listener).values());
    if (sightings.isEmpty() && listener.scope() != AddressScope.PUBLIC) {
      return Optional.empty();
    }
    Multiaddr address = sightings.isEmpty() ? listener : likeliest(sightings);
    Probing state = probing(kind);
    boolean keepsPort = Port.numberOf(address) == Port.numberOf(listener);
    int agreeing = Collections.frequency(sightings, address);
    Mapping mapping;
    if (address.equals(listener)) {
      mapping = Mapping.NONE;
    } else if (2 * agreeing > sightings.size() && (agreeing > 1 || keepsPort)) {
      mapping = Mapping.ENDPOINT_INDEPENDENT;
    } else if (sightings.stream().filter(seen -> seen.ip().equals(address.ip())).distinct().count()
        < 2) {
      mapping = Mapping.UNKNOWN;
    } else {
      mapping = state.countsUp() ? Mapping.SEQUENTIAL : Mapping.ENDPOINT_DEPENDENT;
    }
    boolean predicted =
        state.countsUp() && (mapping == Mapping.SEQUENTIAL || mapping == Mapping.UNKNOWN);
    Nat nat = new Nat(mapping, filtering(address, mapping));
    return Optional.of(
        new Port(listener, address, nat, predicted ? state.newest + 1 : 0, sightings));
  }

  /** The host that most see, and its port that most see; of equals the newest. */
  private static Multiaddr likeliest(List<Multiaddr> sightings) {
    Map<Optional<InetAddress>, Integer> hosts = new HashMap<>();
    Map<Multiaddr, Integer> addresses = new HashMap<>();
    for (Multiaddr seen : sightings) {
      hosts.merge(seen.ip(), 1, Integer::sum);
      addresses.merge(seen, 1, Integer::sum);
    }
    return Collections.max(
        sightings.reversed(),
        Comparator.<Multiaddr>comparingInt(seen -> hosts.getOrDefault(seen.ip(), 0))
            .thenComparingInt(seen -> addresses.getOrDefault(seen, 0)));
  }

  /** AutoNAT cannot tell a full cone from a restricted one; the stricter is assumed. */
  private Filtering filtering(Multiaddr address, Mapping mapping) {
    if (mapping == Mapping.SEQUENTIAL || mapping == Mapping.ENDPOINT_DEPENDENT) {
      return Filtering.PORT_DEPENDENT;
    }
    Boolean reached = own.verdicts.get(address);
    if (reached == null) {
      return Filtering.UNKNOWN;
    }
    if (!reached) {
      return Filtering.PORT_DEPENDENT;
    }
    return mapping == Mapping.NONE || own.forwarded.contains(address)
        ? Filtering.ENDPOINT_INDEPENDENT
        : Filtering.ADDRESS_DEPENDENT;
  }

  private static boolean varies(Port port) {
    return !port.sightings().isEmpty() && !port.nat().isStable();
  }
}
