package io.kaiku.nat.relay.core;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.nat.relay.core.RelayMessage.Refused;
import io.kaiku.nat.relay.core.RelayMessage.Status;
import io.kaiku.reach.relay.RelayService;
import java.net.Inet6Address;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The relay service: grants reservations, and admits circuits to the peers that hold one (libp2p
 * specs: relay/circuit-v2.md). A reservation ends when it expires or its peer disconnects.
 */
public final class CircuitRelay implements Machine<Void, RelayMessage, Void, Void> {

  /**
   * The resource limits of a relay.
   *
   * @param ipv6PrefixLength public IPv6 addresses that share a prefix of this length count as one
   * @param ttlSeconds the lifetime of a reservation
   * @param trusted the peers that are exempt from the limits on reservations and circuits
   */
  public record Resources(
      int maxReservations,
      int maxReservationsPerIp,
      int ipv6PrefixLength,
      int maxCircuitsPerPeer,
      long ttlSeconds,
      CircuitLimit circuitLimit,
      Set<PeerId> trusted) {
    /** Returns these limits with reservations that last at most the given time. */
    public Resources withMaxTtl(long seconds) {
      return new Resources(
          maxReservations,
          maxReservationsPerIp,
          ipv6PrefixLength,
          maxCircuitsPerPeer,
          Math.min(ttlSeconds, seconds),
          circuitLimit,
          trusted);
    }
  }

  private record Circuit(PeerId source, PeerId destination, long hopRequestId, CircuitLimit limit) {
    boolean involves(PeerId peer) {
      return source.equals(peer) || destination.equals(peer);
    }
  }

  /** The most circuits between a device and one peer, which must not take all of them. */
  private static final int MAX_CIRCUITS_TO_A_DEVICE = 4;

  private final PeerId self;
  private final Resources resources;
  private final BooleanSupplier isDraining;
  private final Predicate<PeerId> needsNoReservation;

  /** The IP range against which the reservation of each connected peer counts. */
  private final Map<PeerId, IpPrefix> ipRanges = new LinkedHashMap<>();

  /** The expiry time of each reservation, in milliseconds. */
  private final Map<PeerId, Long> reservations = new LinkedHashMap<>();

  /** The circuits by the id of their pending request: first StopConnect, then Splice. */
  private final Map<Long, Circuit> circuits = new LinkedHashMap<>();

  private long lastRequestId;

  /** The devices at the other end of this peer's links. */
  private final Set<PeerId> devices = new LinkedHashSet<>();

  private boolean servesOnlyDevices;

  /**
   * Creates a relay without reservations.
   *
   * @param isDraining while true, no reservation is granted or renewed, but existing ones still
   *     work
   */
  public CircuitRelay(PeerId self, Resources resources, BooleanSupplier isDraining) {
    this(self, resources, isDraining, peer -> false);
  }

  /**
   * Creates a relay that also connects to some peers without a reservation, as a border node does
   * for the peers that are connected to it.
   */
  public CircuitRelay(
      PeerId self,
      Resources resources,
      BooleanSupplier isDraining,
      Predicate<PeerId> needsNoReservation) {
    this.needsNoReservation = needsNoReservation;
    this.isDraining = isDraining;
    this.self = self;
    this.resources = resources;
  }

  /**
   * Makes the relay refuse all reservations, and the circuits that have no device of its links at
   * one end.
   */
  public CircuitRelay onlyForDevices() {
    servesOnlyDevices = true;
    return this;
  }

  /** Returns the current number of reservations and circuits. */
  public RelayService.Load load() {
    return new RelayService.Load(reservations.size(), circuits.size());
  }

  @Override
  public void handle(
      In<Void, RelayMessage, Void> in, long nowMs, Outbox<RelayMessage, Void, Void> out) {
    switch (in) {
      case In.PeerUp<Void, RelayMessage, Void>(PeerId peer, var link) -> {
        ipRanges.compute(peer, (key, previous) -> ipRangeOf(link.address()));
        if (link.address().has(Protocol.LINK)) {
          devices.add(peer);
        }
      }
      case In.PeerDown<Void, RelayMessage, Void>(PeerId peer) -> {
        ipRanges.remove(peer);
        devices.remove(peer);
        reservations.remove(peer);
      }
      case In.Asked<Void, RelayMessage, Void>(PeerId from, long requestId, RelayMessage request) ->
          onRequest(from, requestId, request, nowMs, out);
      case In.Answered<Void, RelayMessage, Void>(long requestId, RelayMessage response) ->
          onResponse(requestId, response, out);
      case In.Failed<Void, RelayMessage, Void>(long requestId, var reason) ->
          onResponse(requestId, new Refused(Status.CONNECTION_FAILED), out);
      default -> throw in.unexpected();
    }
  }

  private void onRequest(
      PeerId from,
      long requestId,
      RelayMessage request,
      long nowMs,
      Outbox<RelayMessage, Void, Void> out) {
    switch (request) {
      case RelayMessage.Reserve() -> out.reply(requestId, reserve(from, nowMs));
      case RelayMessage.HopConnect(PeerId destination) -> {
        Status error = checkConnect(from, destination, nowMs);
        if (error != null) {
          out.reply(requestId, new Refused(error));
          return;
        }
        CircuitLimit limit =
            devices.contains(from) || devices.contains(destination)
                ? CircuitLimit.SLOW
                : isTrusted(from) || isTrusted(destination)
                    ? CircuitLimit.NONE
                    : resources.circuitLimit;
        circuits.put(++lastRequestId, new Circuit(from, destination, requestId, limit));
        out.ask(destination, lastRequestId, new RelayMessage.StopConnect(from, limit));
      }
      case Refused byCarrier -> out.reply(requestId, byCarrier);
      default -> out.reply(requestId, new Refused(Status.UNEXPECTED_MESSAGE));
    }
  }

  private RelayMessage reserve(PeerId peer, long nowMs) {
    reservations.values().removeIf(expiresAtMs -> expiresAtMs - nowMs <= 0);
    boolean isExempt = reservations.containsKey(peer) || isTrusted(peer);
    if (servesOnlyDevices
        || isDraining.getAsBoolean()
        || (!isExempt && (reservations.size() >= resources.maxReservations || isAtIpLimit(peer)))) {
      return new Refused(Status.RESERVATION_REFUSED);
    }
    reservations.put(peer, nowMs + 1_000 * resources.ttlSeconds);
    CircuitLimit limit = isTrusted(peer) ? CircuitLimit.NONE : resources.circuitLimit;
    // RelayStreamHandler adds the relay's addresses and the voucher.
    return new RelayMessage.Reserved(resources.ttlSeconds, List.of(), Bytes.EMPTY, limit);
  }

  private boolean isAtIpLimit(PeerId peer) {
    IpPrefix range = ipRanges.get(peer);
    return range != null
        && reservations.keySet().stream()
                .filter(holder -> range.equals(ipRanges.get(holder)))
                .count()
            >= resources.maxReservationsPerIp;
  }

  /** Returns the range of IP addresses that share one limit with an address, if it has an IP. */
  private @Nullable IpPrefix ipRangeOf(Multiaddr address) {
    return address
        .ip()
        .map(
            ip ->
                ip instanceof Inet6Address && address.scope() == AddressScope.PUBLIC
                    ? IpPrefix.of(ip, resources.ipv6PrefixLength)
                    : IpPrefix.of(ip, Byte.SIZE * ip.getAddress().length))
        .orElse(null);
  }

  /** Returns the reason for refusing a circuit, or null if it is allowed. */
  private @Nullable Status checkConnect(PeerId source, PeerId destination, long nowMs) {
    if (destination.equals(self) || destination.equals(source)) {
      return Status.PERMISSION_DENIED;
    }
    if (devices.contains(source) || devices.contains(destination)) {
      long between =
          circuits.values().stream()
              .filter(circuit -> circuit.involves(source) && circuit.involves(destination))
              .count();
      return between >= MAX_CIRCUITS_TO_A_DEVICE
              || isAtCircuitLimit(source)
              || isAtCircuitLimit(destination)
          ? Status.RESOURCE_LIMIT_EXCEEDED
          : null;
    }
    Long expiresAtMs = reservations.get(destination);
    if ((expiresAtMs == null || expiresAtMs - nowMs <= 0)
        && !needsNoReservation.test(destination)) {
      return Status.NO_RESERVATION;
    }
    return isAtCircuitLimit(source) || isAtCircuitLimit(destination)
        ? Status.RESOURCE_LIMIT_EXCEEDED
        : null;
  }

  private boolean isAtCircuitLimit(PeerId peer) {
    return !isTrusted(peer)
        && circuits.values().stream().filter(circuit -> circuit.involves(peer)).count()
            >= resources.maxCircuitsPerPeer;
  }

  private boolean isTrusted(PeerId peer) {
    return resources.trusted.contains(peer);
  }

  /** Handles the destination's response to StopConnect, or the end of a circuit. */
  private void onResponse(
      long requestId, RelayMessage response, Outbox<RelayMessage, Void, Void> out) {
    Circuit circuit = circuits.remove(requestId);
    if (circuit == null || response instanceof RelayMessage.CircuitClosed) {
      return;
    }
    if (response instanceof RelayMessage.Connected connected) {
      circuits.put(++lastRequestId, circuit);
      var splice =
          new RelayMessage.Splice(circuit.hopRequestId, connected.streamId(), circuit.limit);
      out.ask(circuit.destination, lastRequestId, splice);
    } else if (response instanceof RelayMessage.NotAdmitted(Status status)) {
      out.reply(circuit.hopRequestId, new Refused(status));
    } else {
      out.reply(circuit.hopRequestId, new Refused(Status.CONNECTION_FAILED));
    }
  }
}
