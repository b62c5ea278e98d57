package io.kaiku.reach.relay;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.nat.relay.core.CircuitLimit;
import io.kaiku.nat.relay.core.RelayMessage;
import io.kaiku.nat.relay.core.RelayMessage.Refused;
import io.kaiku.nat.relay.core.RelayMessage.Status;
import java.net.Inet6Address;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Leads peers to one another: whoever has a reservation can be called by others (libp2p specs:
 * relay/circuit-v2.md). A reservation lives as long as its peer is connected.
 */
public final class RelayService implements Machine<Void, RelayMessage, Void, Void> {

  /**
   * What a relay grants.
   *
   * @param reservations altogether
   * @param perAddress reservations of peers at one IP address
   * @param ipv6PrefixLength public IPv6 addresses that share a prefix of this length count as one
   * @param circuits that one peer may be part of
   * @param ttlSeconds after which a reservation has to be renewed
   * @param limit of each circuit
   * @param trusted peers for which none of these limits holds
   */
  public record Grants(
      int reservations,
      int perAddress,
      int ipv6PrefixLength,
      int circuits,
      long ttlSeconds,
      CircuitLimit limit,
      Set<PeerId> trusted) {}

  /** How many reservations and circuits a relay has. */
  public record Load(int reservations, int circuits) {}

  private record Circuit(PeerId from, PeerId to, long question, CircuitLimit limit) {
    boolean has(PeerId peer) {
      return from.equals(peer) || to.equals(peer);
    }
  }

  private final PeerId self;
  private final Grants grants;
  private final Map<PeerId, Optional<IpPrefix>> connected = new LinkedHashMap<>();

  /** When they end. */
  private final Map<PeerId, Long> reservations = new LinkedHashMap<>();

  /** By the number of our question: first whether the second peer takes the call, then the end. */
  private final Map<Long, Circuit> circuits = new LinkedHashMap<>();

  private long calls;

  /** A relay that leads nobody anywhere yet. */
  public RelayService(PeerId self, Grants grants) {
    this.self = self;
    this.grants = grants;
  }

  /** What it has now. */
  public Load load() {
    return new Load(reservations.size(), circuits.size());
  }

  @Override
  public void handle(
      In<Void, RelayMessage, Void> in, long nowMs, Outbox<RelayMessage, Void, Void> out) {
    switch (in) {
      case In.PeerUp<Void, RelayMessage, Void>(PeerId peer, var link) ->
          connected.put(peer, prefixOf(link.address()));
      case In.PeerDown<Void, RelayMessage, Void>(PeerId peer) -> {
        connected.remove(peer);
        reservations.remove(peer);
      }
      case In.Asked<Void, RelayMessage, Void>(PeerId from, long question, RelayMessage wish) ->
          asked(from, question, wish, nowMs, out);
      case In.Answered<Void, RelayMessage, Void>(long call, RelayMessage answer) ->
          answered(call, answer, out);
      case In.Failed<Void, RelayMessage, Void>(long call, var why) ->
          answered(call, new Refused(Status.CONNECTION_FAILED), out);
      case In.Received<Void, RelayMessage, Void> other -> throw other.unexpected();
      case In.Do<Void, RelayMessage, Void> other -> throw other.unexpected();
      case In.Fired<Void, RelayMessage, Void> other -> throw other.unexpected();
      case In.Unreachable<Void, RelayMessage, Void> other -> throw other.unexpected();
    }
  }

  private void asked(
      PeerId from,
      long question,
      RelayMessage wish,
      long nowMs,
      Outbox<RelayMessage, Void, Void> out) {
    switch (wish) {
      case RelayMessage.Reserve() -> out.reply(question, reserve(from, nowMs));
      case RelayMessage.Connect(PeerId target) -> {
        Status refused = whyNot(from, target, nowMs);
        if (refused != null) {
          out.reply(question, new Refused(refused));
          return;
        }
        CircuitLimit limit =
            grants.trusted().contains(from) || grants.trusted().contains(target)
                ? CircuitLimit.NONE
                : grants.limit();
        circuits.put(++calls, new Circuit(from, target, question, limit));
        out.ask(target, calls, new RelayMessage.Call(from, limit));
      }
      case Refused alreadyRefused -> out.reply(question, alreadyRefused);
      default -> out.reply(question, new Refused(Status.UNEXPECTED_MESSAGE));
    }
  }

  private RelayMessage reserve(PeerId peer, long nowMs) {
    reservations.values().removeIf(endsAt -> endsAt - nowMs <= 0);
    boolean hasPlace = reservations.containsKey(peer) || grants.trusted().contains(peer);
    if (!hasPlace && (reservations.size() >= grants.reservations() || isCrowded(peer))) {
      return new Refused(Status.RESERVATION_REFUSED);
    }
    reservations.put(peer, nowMs + 1_000 * grants.ttlSeconds());
    CircuitLimit limit = grants.trusted().contains(peer) ? CircuitLimit.NONE : grants.limit();
    return new RelayMessage.Reserved(grants.ttlSeconds(), List.of(), Bytes.EMPTY, limit);
  }

  /** Whether too many peers at its address have a reservation. */
  private boolean isCrowded(PeerId peer) {
    Optional<IpPrefix> ip = addressOf(peer);
    return ip.isPresent()
        && reservations.keySet().stream().filter(other -> addressOf(other).equals(ip)).count()
            >= grants.perAddress();
  }

  /** Returns the range of addresses that share one limit with this address. */
  private Optional<IpPrefix> prefixOf(Multiaddr address) {
    return address
        .ip()
        .map(
            ip ->
                ip instanceof Inet6Address && address.scope() == AddressScope.PUBLIC
                    ? IpPrefix.of(ip, grants.ipv6PrefixLength())
                    : IpPrefix.of(ip, Byte.SIZE * ip.getAddress().length));
  }

  private Optional<IpPrefix> addressOf(PeerId peer) {
    return connected.getOrDefault(peer, Optional.empty());
  }

  private @Nullable Status whyNot(PeerId from, PeerId target, long nowMs) {
    if (target.equals(self) || target.equals(from)) {
      return Status.PERMISSION_DENIED;
    }
    Long endsAt = reservations.get(target);
    if (endsAt == null || endsAt - nowMs <= 0) {
      return Status.NO_RESERVATION;
    }
    return isBusy(from) || isBusy(target) ? Status.RESOURCE_LIMIT_EXCEEDED : null;
  }

  private boolean isBusy(PeerId peer) {
    return !grants.trusted().contains(peer)
        && circuits.values().stream().filter(circuit -> circuit.has(peer)).count()
            >= grants.circuits();
  }

  /** The circuit is over, or who was called has said whether it takes the call. */
  private void answered(long call, RelayMessage answer, Outbox<RelayMessage, Void, Void> out) {
    Circuit circuit = circuits.remove(call);
    if (circuit == null || answer instanceof RelayMessage.Ended) {
      return;
    }
    if (answer instanceof RelayMessage.Joined(var theirs, long way)) {
      circuits.put(++calls, circuit);
      out.ask(circuit.to(), calls, new RelayMessage.Join(circuit.question(), way, circuit.limit()));
    } else {
      out.reply(circuit.question(), new Refused(Status.CONNECTION_FAILED));
    }
  }
}
