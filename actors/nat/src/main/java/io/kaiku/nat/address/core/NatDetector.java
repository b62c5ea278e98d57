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
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Collects the observations from which {@link NatClassifier} derives the external address and the
 * NAT type of each listening port.
 *
 * <p>The observers are connected peers and STUN servers. If too few have observed a port, the
 * detector probes some connected peers by dialing them again from that port. These connections stay
 * open and keep the mapping alive. Two more probes from fresh ports show whether a symmetric NAT
 * assigns its ports sequentially.
 */
public final class NatDetector
    implements Machine<NatDetector.Command, Void, NatDetector.Timer, NatDetector.Event> {
  /**
   * The number of observers wanted per port. Two reveal the NAT's mapping behavior, and a third
   * outvotes an observer that lies.
   */
  private static final int TARGET_OBSERVERS = 3;

  /** The number of observers that are queried per tick while they disagree on our IP address. */
  private static final int MAX_QUERIES = 64;

  /**
   * The largest difference between the external ports of two probes for which a NAT still counts as
   * sequential.
   */
  private static final int MAX_PORT_GAP = 64;

  private static final long TICK_MS = 15_000;
  private static final long PROBE_RETRY_MS = 25_000;
  private static final long SEQUENCE_TEST_INTERVAL_MS = 600_000;

  /** The longest time that a hole punch waits for probes. */
  private static final long REFRESH_TIMEOUT_MS = 1_500;

  /** A command to the NAT detector from the module that runs it. */
  public sealed interface Command {}

  /**
   * The addresses of the local peer have changed.
   *
   * @param forwarded the announced or mapped addresses that a router forwards to this peer
   * @param reachability the results of AutoNAT
   */
  public record SelfChanged(
      List<Multiaddr> listeners, List<Multiaddr> forwarded, Map<Multiaddr, Boolean> reachability)
      implements Command {}

  /**
   * The state of a remote peer has changed.
   *
   * @param remoteAddresses one per open connection; empty if the peer has disconnected
   */
  public record PeerChanged(PeerId peer, boolean identified, List<Multiaddr> remoteAddresses)
      implements Command {}

  /** The response to {@link LookUpAddresses}. */
  public record PeerAddresses(PeerId peer, List<Multiaddr> addresses) implements Command {}

  /** The remote end of a connection has reported the address at which it observes our end. */
  public record Observation(
      long connectionId, Multiaddr observer, Multiaddr local, Multiaddr reported)
      implements Command {}

  /** The connection of an earlier {@link Observation} has closed. */
  public record ConnectionClosed(long connectionId) implements Command {}

  /** A STUN server has reported the external address of a listener. */
  public record StunResponse(Multiaddr server, Multiaddr listener, Multiaddr reported)
      implements Command {}

  /** A probe has ended. The reported address is empty if it failed. */
  public record ProbeResult(Probe probe, Optional<Multiaddr> reported) implements Command {}

  /** Updates the port predictions before a hole punch. {@link Refreshed} follows. */
  public record Refresh() implements Command {}

  /** The timers of the detector. */
  public enum Timer {
    TICK,
    REFRESH_TIMEOUT
  }

  /** An output to the actor. */
  public sealed interface Event {}

  /** Requests the addresses of a peer from the peerstore. */
  public record LookUpAddresses(PeerId peer) implements Event {}

  /** Requests a dial, and an identify request on the new connection. */
  public record Probe(long id, Dial dial, long startedMs) implements Event {
    /** Returns whether it dials from a fresh port rather than from a listening port. */
    public boolean isFresh() {
      return dial.fromPort() == Dial.FRESH_PORT;
    }

    /**
     * Returns whether the connection stays open, which it does only if its observation counts as a
     * vote. Other connections would accumulate, because the detector keeps probing for votes.
     */
    public boolean keepsConnection(Multiaddr reported, boolean allowPrivate) {
      return !isFresh()
          && Port.isOutside(reported, allowPrivate)
          && Kind.of(reported).equals(Kind.of(dial.address()));
    }
  }

  /** Requests a new observation, because a QUIC connection survives a change of its mapping. */
  public record QueryObserver(long connectionId) implements Event {}

  /** Requests that the STUN servers are queried from the port of a listener. */
  public record QueryStunServers(Multiaddr listener) implements Event {}

  /** Reports whether an observation was counted. */
  public record ObservationHandled(ObservedAddresses.Result result) implements Event {}

  /** A port has been fully classified, or its NAT type or external IP address has changed. */
  public record NatDetected(Port port) implements Event {}

  /**
   * The external addresses have changed.
   *
   * @param confirmed the addresses on which enough observers agree to advertise them
   * @param unconfirmed the addresses that are advertised only after AutoNAT has reached them
   */
  public record ExternalAddresses(
      List<Port> ports, List<Multiaddr> confirmed, List<Multiaddr> unconfirmed) implements Event {}

  /** The probes have ended or timed out. This completes every earlier {@link Refresh}. */
  public record Refreshed() implements Event {}

  /** The probes of one kind of port. */
  private static final class ProbeState {
    final List<Probe> pending = new ArrayList<>();
    final Map<IpPrefix, Long> lastProbedMs = new LinkedHashMap<>();

    /** When the latest test for sequential ports started. */
    OptionalLong sequenceTestMs = OptionalLong.empty();

    /** The first two external ports that this test has found. */
    final List<Integer> samples = new ArrayList<>();

    int latestPort;

    /** Whether a third sample is needed, because two random ports can be close by chance. */
    boolean needsThirdSample;

    boolean isSequential() {
      return samples.size() == 2
          && Nat.countsUp(Collections.min(samples), Collections.max(samples));
    }

    /** Returns the predicted external port of the next flow, or 0 if there is no prediction. */
    int nextPort() {
      return isSequential() ? latestPort + 1 : 0;
    }
  }

  private final boolean allowPrivate;
  private final ObservedAddresses observed;

  /** The remote addresses of the identified peers that are connected from outside the NAT. */
  private final Map<PeerId, List<Multiaddr>> externalPeers = new LinkedHashMap<>();

  /** The listen addresses at which these peers can be probed. */
  private final Map<PeerId, List<Multiaddr>> probeTargets = new LinkedHashMap<>();

  private final Map<Kind, ProbeState> probeStates = new EnumMap<>(Kind.class);

  /** Limits the probes, which remote peers can trigger by connecting or by starting a punch. */
  private final TokenBucket probeLimit;

  private SelfChanged self = new SelfChanged(List.of(), List.of(), Collections.emptyMap());
  private ExternalAddresses published = new ExternalAddresses(List.of(), List.of(), List.of());
  private long lastProbeId;
  private boolean isTicking;
  private boolean isRefreshing;
  private long refreshStartedMs;

  /**
   * Creates a detector without observations.
   *
   * @param minObservers the observer groups that must agree before an address is advertised
   *     untested
   * @param allowPrivate whether the network between the NATs is private
   */
  public NatDetector(int minObservers, boolean allowPrivate, long nowMs) {
    this.allowPrivate = allowPrivate;
    this.observed = new ObservedAddresses(minObservers, allowPrivate);
    this.probeLimit = new TokenBucket(32, 1, nowMs);
  }

  @Override
  public void handle(In<Command, Void, Timer> in, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (in) {
      case In.Do<Command, Void, Timer>(Command command) -> onCommand(command, nowMs, out);
      case In.Fired<Command, Void, Timer>(Timer timer) -> {
        if (timer == Timer.TICK) {
          onTick(out);
        }
        update(nowMs, out);
      }
      default -> throw in.unexpected();
    }
  }

  private void onCommand(Command command, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (command) {
      case SelfChanged changed -> {
        onSelfChanged(changed, out);
        update(nowMs, out);
      }
      case PeerChanged changed -> onPeerChanged(changed, nowMs, out);
      case PeerAddresses(var peer, var addresses) -> onPeerAddresses(peer, addresses, nowMs, out);
      case Observation observation -> onObservation(observation, nowMs, out);
      case ConnectionClosed(long id) -> observed.onClosed(id, nowMs);
      case StunResponse(var server, var listener, var reported) -> {
        // A server votes like a connection that has just closed. Real ids are not negative.
        long id = -1 - Integer.toUnsignedLong(Objects.hash(listener, server));
        onObservation(new Observation(id, server, listener, reported), nowMs, out);
        observed.onClosed(id, nowMs);
      }
      case ProbeResult result -> {
        onProbeResult(result, nowMs, out);
        update(nowMs, out);
      }
      case Refresh() -> {
        refresh(nowMs, out);
        update(nowMs, out);
      }
    }
  }

  /** Publishes changed addresses, starts the probes that are due, and completes a refresh. */
  private void update(long nowMs, Outbox<Void, Timer, Event> out) {
    publish(nowMs, out);
    for (Kind kind : Kind.values()) {
      listener(kind).ifPresent(listener -> startProbes(kind, listener, nowMs, out));
    }
    if (isRefreshing && !shouldAwaitProbes(nowMs)) {
      isRefreshing = false;
      out.emit(new Refreshed());
    }
  }

  private void onSelfChanged(SelfChanged changed, Outbox<Void, Timer, Event> out) {
    boolean listenersChanged = !changed.listeners.equals(self.listeners);
    self = changed;
    observed.setListeners(self.listeners);
    if (listenersChanged) {
      queryStunServers(out);
    }
    if (!isTicking) {
      isTicking = true;
      out.after(TICK_MS, Timer.TICK);
    }
  }

  // Observers

  private void onPeerChanged(PeerChanged changed, long nowMs, Outbox<Void, Timer, Event> out) {
    List<Multiaddr> external =
        changed.remoteAddresses.stream()
            .filter(address -> Port.isOutside(address, allowPrivate))
            .toList();
    if (changed.identified && !external.isEmpty()) {
      externalPeers.put(changed.peer, external);
      out.emit(new LookUpAddresses(changed.peer));
    } else if (externalPeers.remove(changed.peer) != null) {
      probeTargets.remove(changed.peer);
      update(nowMs, out);
    }
  }

  /** Keeps only addresses of the host that a peer is connected from, whatever it advertises. */
  private void onPeerAddresses(
      PeerId peer, List<Multiaddr> advertised, long nowMs, Outbox<Void, Timer, Event> out) {
    List<Multiaddr> connected = externalPeers.get(peer);
    if (connected == null) {
      return;
    }
    List<Multiaddr> targets =
        advertised.stream()
            .filter(address -> Kind.of(address).isPresent())
            .filter(address -> connected.stream().map(Multiaddr::ip).anyMatch(address.ip()::equals))
            .toList();
    probeTargets.compute(peer, (key, previous) -> targets.isEmpty() ? null : targets);
    update(nowMs, out);
  }

  private void onObservation(Observation seen, long nowMs, Outbox<Void, Timer, Event> out) {
    var result =
        observed.observe(seen.connectionId, seen.observer, seen.local, seen.reported, nowMs);
    out.emit(new ObservationHandled(result));
    if (result == ObservedAddresses.Result.COUNTED) {
      update(nowMs, out);
    }
  }

  /** Queries the observers again in rotation, and more of them while they disagree. */
  private void onTick(Outbox<Void, Timer, Event> out) {
    boolean disagree =
        published.ports.stream()
            .anyMatch(port -> port.sightings().stream().map(Multiaddr::ip).distinct().count() > 1);
    observed.translatedConnections().stream()
        .limit(disagree ? MAX_QUERIES : TARGET_OBSERVERS)
        .forEach(connectionId -> out.emit(new QueryObserver(connectionId)));
    queryStunServers(out);
    out.after(TICK_MS, Timer.TICK);
  }

  private void queryStunServers(Outbox<Void, Timer, Event> out) {
    Stream.of(Kind.QUIC4, Kind.QUIC6)
        .flatMap(kind -> listener(kind).stream())
        .forEach(listener -> out.emit(new QueryStunServers(listener)));
  }

  // Probes

  private void startProbes(
      Kind kind, Multiaddr listener, long nowMs, Outbox<Void, Timer, Event> out) {
    if (listener.scope() == AddressScope.PUBLIC) {
      return;
    }
    ProbeState state = probeState(kind);
    Set<IpPrefix> groups = observed.connectedGroups(listener);
    state.lastProbedMs.values().removeIf(probedMs -> nowMs - probedMs >= PROBE_RETRY_MS);
    // Only a few peers are tried per retry interval, because the transport may be blocked.
    for (Iterator<Dial> dials = probeDials(kind).iterator();
        groups.size() + state.pending.size() < TARGET_OBSERVERS
            && state.lastProbedMs.size() < 2 * TARGET_OBSERVERS
            && dials.hasNext(); ) {
      Dial dial = dials.next();
      if (!groups.contains(groupOf(dial))
          && state.lastProbedMs.putIfAbsent(groupOf(dial), nowMs) == null) {
        probe(kind, dial.from(Port.numberOf(listener)), nowMs, out);
      }
    }
    boolean isTestDue =
        state.sequenceTestMs.isEmpty()
            || nowMs - state.sequenceTestMs.getAsLong() >= SEQUENCE_TEST_INTERVAL_MS;
    if (isTestDue
        && published.ports.stream().anyMatch(port -> port.kind() == kind && mayBeSymmetric(port))) {
      freshDial(kind, listener)
          .ifPresent(
              dial -> {
                state.sequenceTestMs = OptionalLong.of(nowMs);
                state.samples.clear();
                probe(kind, dial, nowMs, out);
                probe(kind, dial, nowMs, out);
              });
    }
  }

  /** Samples the port counter of a sequential NAT, which every flow of every host advances. */
  private void refresh(long nowMs, Outbox<Void, Timer, Event> out) {
    if (isRefreshing) {
      return;
    }
    isRefreshing = true;
    refreshStartedMs = nowMs;
    out.after(REFRESH_TIMEOUT_MS, Timer.REFRESH_TIMEOUT);
    for (Port port : published.ports) {
      if (port.next() != 0) {
        freshDial(port.kind(), port.listener())
            .ifPresent(dial -> probe(port.kind(), dial, nowMs, out));
      }
    }
  }

  private boolean shouldAwaitProbes(long nowMs) {
    return nowMs - refreshStartedMs < REFRESH_TIMEOUT_MS
        && probeStates.values().stream()
            .flatMap(state -> state.pending.stream())
            .anyMatch(probe -> nowMs - probe.startedMs < REFRESH_TIMEOUT_MS);
  }

  private void probe(Kind kind, Dial dial, long nowMs, Outbox<Void, Timer, Event> out) {
    if (probeLimit.take(nowMs)) {
      Probe probe = new Probe(++lastProbeId, dial, nowMs);
      probeState(kind).pending.add(probe);
      out.emit(probe);
    }
  }

  private void onProbeResult(ProbeResult result, long nowMs, Outbox<Void, Timer, Event> out) {
    Probe probe = result.probe;
    Kind kind = Kind.of(probe.dial.address()).orElseThrow();
    ProbeState state = probeState(kind);
    state.pending.remove(probe);
    if (!probe.isFresh()) {
      return;
    }
    Optional<Integer> port = result.reported.filter(kind::has).map(Port::numberOf);
    if (port.isPresent()) {
      state.latestPort = port.get();
      if (state.samples.size() < 2) {
        state.samples.add(state.latestPort);
        state.latestPort = Collections.max(state.samples);
        state.needsThirdSample =
            state.isSequential() && state.latestPort - Collections.min(state.samples) > 1;
        if (state.needsThirdSample) {
          probe(kind, probe.dial, nowMs, out);
        }
      } else if (state.needsThirdSample) {
        state.needsThirdSample = false;
        if (Math.abs(state.latestPort - state.samples.getFirst()) > MAX_PORT_GAP) {
          state.samples.set(1, state.latestPort);
        }
      }
    } else if (state.samples.size() < 2) {
      // Backdates the failed test, so that it is repeated after the shorter retry interval.
      state.sequenceTestMs =
          OptionalLong.of(probe.startedMs - SEQUENCE_TEST_INTERVAL_MS + PROBE_RETRY_MS);
    }
  }

  /** Returns one dial per peer that can be probed, the longest connected first. */
  private Stream<Dial> probeDials(Kind kind) {
    return probeTargets.entrySet().stream()
        .flatMap(
            target ->
                target.getValue().stream()
                    .filter(kind::has)
                    .limit(1)
                    .map(address -> Dial.to(address).expecting(target.getKey())));
  }

  /** Returns a dial from a fresh port to an observer that has responded before. */
  private Optional<Dial> freshDial(Kind kind, Multiaddr listener) {
    Set<IpPrefix> groups = observed.sightings(listener).keySet();
    return probeDials(kind)
        .filter(dial -> groups.contains(groupOf(dial)))
        .findFirst()
        .map(dial -> dial.from(Dial.FRESH_PORT));
  }

  private static IpPrefix groupOf(Dial dial) {
    return ObservedAddresses.groupOf(dial.address().ip().orElseThrow());
  }

  private static boolean mayBeSymmetric(Port port) {
    return !port.sightings().isEmpty() && !port.nat().isStable();
  }

  private ProbeState probeState(Kind kind) {
    return probeStates.computeIfAbsent(kind, key -> new ProbeState());
  }

  // Results

  private void publish(long nowMs, Outbox<Void, Timer, Event> out) {
    List<Multiaddr> confirmed = new ArrayList<>(observed.confirmed(nowMs));
    List<Multiaddr> unconfirmed = new ArrayList<>();
    List<Port> ports = new ArrayList<>();
    var classifier = new NatClassifier(self.forwarded, self.reachability);
    for (Kind kind : Kind.values()) {
      Multiaddr listener = listener(kind).orElse(null);
      if (listener == null) {
        continue;
      }
      List<Multiaddr> sightings = List.copyOf(observed.sightings(listener).values());
      Optional<Port> seen =
          classifier.observedPort(listener, sightings, probeState(kind).nextPort());
      Optional<Port> forwarded = classifier.forwardedPort(kind, listener, allowPrivate);
      seen.ifPresent(ports::add);
      seen.filter(port -> 2 * port.agreeing() > sightings.size())
          .ifPresent(port -> unconfirmed.add(port.address()));
      if (!forwarded.map(Port::address).equals(seen.map(Port::address))) {
        forwarded.ifPresent(ports::add);
      }
    }
    confirmed.removeAll(self.listeners);
    Stream.of(confirmed, self.listeners, self.forwarded).forEach(unconfirmed::removeAll);
    var current =
        new ExternalAddresses(List.copyOf(ports), List.copyOf(confirmed), List.copyOf(unconfirmed));
    if (!current.equals(published)) {
      ports.stream().filter(this::isNewlyDetected).forEach(port -> out.emit(new NatDetected(port)));
      published = current;
      out.emit(current);
    }
  }

  private boolean isNewlyDetected(Port port) {
    return port.nat().filtering() != Nat.Filtering.UNKNOWN
        && published.ports.stream()
            .noneMatch(
                old ->
                    old.kind() == port.kind()
                        && old.nat().equals(port.nat())
                        && old.address().ip().equals(port.address().ip()));
  }

  /** Returns the listen address with the most observers. A public one wins a tie. */
  private Optional<Multiaddr> listener(Kind kind) {
    return self.listeners.stream()
        .filter(
            address ->
                kind.has(address) && (allowPrivate || address.scope() != AddressScope.LOOPBACK))
        .max(
            Comparator.<Multiaddr>comparingInt(address -> observed.sightings(address).size())
                .thenComparing(address -> address.scope() == AddressScope.PUBLIC));
  }
}
