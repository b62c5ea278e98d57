package io.kaiku.reach.mapping;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.reach.Port;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;

/**
 * Keeps the ports at which we listen forwarded by the router. Asking again is all there is to it:
 * that renews a lease, makes it anew after the router has restarted, and shows a new address.
 */
public final class PortMappings
    implements Machine<PortMappings.Command, Void, PortMappings.Due, PortMappings.Event> {
  /**
   * The requested lease. A mapping outlives a crash by at most this long, except on UPnP gateways
   * that support only permanent mappings.
   */
  public static final int LEASE_SECONDS = 1_200;

  private static final long SOONEST_MS = 2_000;
  private static final long HEAL_MS = 30_000;
  private static final long LATEST_MS = 120_000;

  /** A port of ours, of TCP or UDP. */
  public record Inside(Protocol transport, int port) {}

  /** What a router has granted for one; {@code outside} is a host and a port. */
  public record Lease(Multiaddr outside, long seconds) {}

  /** What the machine is told. */
  public sealed interface Command {}

  /** We listen here. */
  public record Listening(List<Multiaddr> addresses) implements Command {}

  /** What came of {@link Ask}; {@code how} names the protocol, or what went wrong. */
  public record Granted(Map<Inside, Lease> leases, String how) implements Command {}

  /** It is time to ask again. */
  public record Due(long turn) {}

  /** What the machine asks for, and tells. */
  public sealed interface Event {}

  /** Ask the router for these ports. */
  public record Ask(List<Inside> ports) implements Event {}

  /** Others can dial us at these addresses now; {@code how} says by what, or why at none. */
  public record Mapped(List<Multiaddr> addresses, String how) implements Event {}

  private final boolean withPrivate;
  private List<Multiaddr> listeners = List.of();
  private List<Multiaddr> askedFor = List.of();
  private Mapped told = new Mapped(List.of(), "");
  private boolean asking;
  private long turn;
  private long pauseMs = SOONEST_MS;

  /** Nothing is mapped yet; {@code withPrivate} if the network between NATs is a private one. */
  public PortMappings(boolean withPrivate) {
    this.withPrivate = withPrivate;
  }

  @Override
  public void handle(In<Command, Void, Due> in, long nowMs, Outbox<Void, Due, Event> out) {
    boolean due = false;
    switch (in) {
      case In.Do<Command, Void, Due>(Listening(var addresses)) ->
          listeners =
              addresses.stream()
                  .filter(at -> at.has(Protocol.IP4) && at.scope() == AddressScope.PRIVATE)
                  .toList();
      case In.Do<Command, Void, Due>(Granted granted) -> granted(granted, out);
      case In.Fired<Command, Void, Due>(Due timer) -> due = timer.turn == turn;
      default -> throw in.unexpected();
    }
    if (!asking && !listeners.isEmpty() && (due || !listeners.equals(askedFor))) {
      asking = true;
      askedFor = listeners;
      out.emit(new Ask(listeners.stream().map(PortMappings::insideOf).distinct().toList()));
    } else if (listeners.isEmpty()) {
      askedFor = listeners;
    }
  }

  private void granted(Granted granted, Outbox<Void, Due, Event> out) {
    asking = false;
    Set<Multiaddr> addresses = new LinkedHashSet<>();
    String how = granted.how;
    for (Multiaddr listener : listeners) {
      Lease lease = granted.leases.get(insideOf(listener));
      if (lease != null && Port.isOutside(lease.outside, withPrivate)) {
        List<Component> parts = listener.components();
        addresses.add(lease.outside.encapsulate(Multiaddr.of(parts.subList(2, parts.size()))));
      } else if (lease != null) {
        how = "the router has no public address, so there is a second NAT before it; use a relay";
      }
    }
    Mapped now = new Mapped(List.copyOf(addresses), how);
    if (!now.equals(told)) {
      told = now;
      out.emit(now);
    }
    OptionalLong shortest = granted.leases.values().stream().mapToLong(Lease::seconds).min();
    pauseMs = shortest.isPresent() ? SOONEST_MS : Math.min(2 * pauseMs, LATEST_MS);
    out.after(
        shortest.isPresent()
            ? Math.clamp(500 * shortest.getAsLong(), SOONEST_MS, HEAL_MS)
            : pauseMs,
        new Due(++turn));
  }

  private static Inside insideOf(Multiaddr listener) {
    return new Inside(listener.components().get(1).protocol(), Port.numberOf(listener));
  }
}
