package io.kaiku.nat.portmap.core;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.reach.Port;
import io.kaiku.reach.mapping.PortMappings;
import io.kaiku.reach.mapping.PortMappings.Event;
import io.kaiku.reach.mapping.PortMappings.Inside;
import io.kaiku.reach.mapping.PortMappings.Mapped;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;

/**
 * Keeps the private IPv4 listening ports mapped on the router. It repeats the same request
 * periodically, which renews the leases, recreates them after a restart of the router, and detects
 * a new external address.
 */
public final class PortMapper
    implements Machine<PortMapper.Command, Void, PortMapper.Refresh, Event> {
  /**
   * The requested lease. A mapping outlives a crash by at most this long, except on UPnP routers
   * that support only permanent mappings.
   */
  public static final int LEASE_SECONDS = 1_200;

  private static final long MIN_DELAY_MS = 2_000;
  private static final long MAX_REFRESH_MS = 30_000;
  private static final Backoff BACKOFF = new Backoff(MIN_DELAY_MS, 120_000);

  /** A mapping that the router has granted. The external address is an IP address and a port. */
  public record Lease(Multiaddr external, long seconds) {}

  /** An input from the actor. */
  public sealed interface Command {}

  /** The listen addresses have changed. */
  public record ListenersChanged(List<Multiaddr> addresses) implements Command {}

  /**
   * The result of a {@link PortMappings.Ask}.
   *
   * @param status the protocol that was used, or the reason for the failure
   */
  public record MappingResult(Map<Inside, Lease> leases, String status) implements Command {}

  /** The timer for the next request. Only the latest generation is valid. */
  public record Refresh(long generation) {}

  private final boolean allowPrivate;
  private List<Multiaddr> listeners = List.of();
  private List<Multiaddr> requested = List.of();
  private Mapped published = new Mapped(List.of(), "");
  private boolean isRequestPending;
  private long generation;
  private long backoffMs = MIN_DELAY_MS;

  /** Creates a mapper that accepts a private external address only if {@code allowPrivate}. */
  public PortMapper(boolean allowPrivate) {
    this.allowPrivate = allowPrivate;
  }

  @Override
  public void handle(In<Command, Void, Refresh> in, long nowMs, Outbox<Void, Refresh, Event> out) {
    boolean isDue = false;
    switch (in) {
      case In.Do<Command, Void, Refresh>(ListenersChanged(var addresses)) ->
          listeners =
              addresses.stream()
                  .filter(
                      address ->
                          address.has(Protocol.IP4) && address.scope() == AddressScope.PRIVATE)
                  .toList();
      case In.Do<Command, Void, Refresh>(MappingResult result) -> onResult(result, out);
      case In.Fired<Command, Void, Refresh>(Refresh timer) ->
          isDue = timer.generation == generation;
      default -> throw in.unexpected();
    }
    if (!isRequestPending && !listeners.isEmpty() && (isDue || !listeners.equals(requested))) {
      isRequestPending = true;
      requested = listeners;
      out.emit(
          new PortMappings.Ask(listeners.stream().map(PortMapper::portOf).distinct().toList()));
    } else if (listeners.isEmpty()) {
      requested = listeners;
    }
  }

  private void onResult(MappingResult result, Outbox<Void, Refresh, Event> out) {
    isRequestPending = false;
    Set<Multiaddr> addresses = new LinkedHashSet<>();
    String status = result.status;
    for (Multiaddr listener : listeners) {
      Lease lease = result.leases.get(portOf(listener));
      if (lease != null && Port.isOutside(lease.external, allowPrivate)) {
        List<Component> parts = listener.components();
        addresses.add(lease.external.encapsulate(Multiaddr.of(parts.subList(2, parts.size()))));
      } else if (lease != null) {
        status = "the router has no public address, so it is behind a second NAT; use a relay";
      }
    }
    Mapped mapped = new Mapped(List.copyOf(addresses), status);
    if (!mapped.equals(published)) {
      published = mapped;
      out.emit(mapped);
    }
    OptionalLong shortest = result.leases.values().stream().mapToLong(Lease::seconds).min();
    backoffMs = shortest.isPresent() ? MIN_DELAY_MS : BACKOFF.nextMs(backoffMs);
    out.after(
        shortest.isPresent()
            ? Math.clamp(500 * shortest.getAsLong(), MIN_DELAY_MS, MAX_REFRESH_MS)
            : backoffMs,
        new Refresh(++generation));
  }

  private static Inside portOf(Multiaddr listener) {
    return new Inside(listener.components().get(1).protocol(), Port.numberOf(listener));
  }
}
