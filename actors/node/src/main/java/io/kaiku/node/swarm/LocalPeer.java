package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

/**
 * Who the local peer is and what it says of itself. Thread-safe; every answer is a snapshot. Lives
 * outside of every actor, as the listeners do.
 */
public final class LocalPeer {

  /** How often we look whether interfaces have come or gone. */
  static final long LOOK_MS = 5_000;

  private final Identity identity;
  private final String network;
  private final List<Multiaddr> announced;
  private final Tools tools;
  private final InboundProtocols inbound;
  private final List<Listener> listeners = new CopyOnWriteArrayList<>();
  private final List<Runnable> wakes = new CopyOnWriteArrayList<>();
  private List<Multiaddr> confirmed = List.of();
  private List<Multiaddr> relayed = List.of();
  private List<Multiaddr> mapped = List.of();
  private List<Multiaddr> guessed = List.of();
  private Map<Multiaddr, Boolean> verdicts = Map.of();
  private List<Multiaddr> recorded = List.of();
  private Bytes record = Bytes.EMPTY;
  private long seq;
  private volatile boolean stopped;

  /**
   * A peer that does not listen yet.
   *
   * @param network that it belongs to; empty: none
   * @param announced said instead of the addresses of listeners, if there are any
   */
  LocalPeer(Identity identity, String network, List<Multiaddr> announced, Tools tools) {
    this.identity = identity;
    this.network = network;
    this.announced = announced.stream().map(Multiaddr::withoutPeerId).toList();
    this.tools = tools;
    this.inbound = new InboundProtocols(tools, this::changed);
  }

  /** The key that proves who we are. */
  public Identity identity() {
    return identity;
  }

  /** Our PeerId. */
  public PeerId id() {
    return identity.peerId();
  }

  /** The name of the network that we belong to; empty: none, and so every one. */
  public String network() {
    return network;
  }

  /**
   * Where we listen: bound addresses, unspecified ones expanded to those of the interfaces, without
   * {@code /p2p}.
   */
  public List<Multiaddr> listenAddresses() {
    return listeners.stream()
        .flatMap(listener -> listener.addresses().stream())
        .distinct()
        .toList();
  }

  /**
   * What others should dial: {@link #candidates} without those at which others do not reach us, or
   * that are guessed and not reached yet, and the addresses by way of relays.
   */
  public List<Multiaddr> advertisedAddresses() {
    List<Multiaddr> addresses = new ArrayList<>(candidates());
    synchronized (this) {
      addresses.removeIf(address -> !verdicts.getOrDefault(address, !guessed.contains(address)));
      addresses.addAll(relayed);
    }
    return addresses.stream().distinct().toList();
  }

  /**
   * Where others may reach us directly: the configured announcement, else {@link #listenAddresses},
   * plus those at which others see us.
   */
  public List<Multiaddr> candidates() {
    Set<Multiaddr> addresses =
        new LinkedHashSet<>(announced.isEmpty() ? listenAddresses() : announced);
    addresses.removeIf(address -> address.scope() == AddressScope.UNSPECIFIED);
    synchronized (this) {
      addresses.addAll(mapped);
      addresses.addAll(confirmed);
      addresses.addAll(guessed);
    }
    return List.copyOf(addresses);
  }

  /** The addresses that a router passes on to us: those that are announced, or mapped. */
  public synchronized List<Multiaddr> forwarded() {
    return Stream.concat(announced.stream(), mapped.stream()).toList();
  }

  /**
   * Whether strangers can dial us, as far as is known: we have a public address, of an interface or
   * forwarded, which has not failed a test. One that is merely observed does not count, even if it
   * has passed: tests come from hosts that we talk to, and many NATs let only those in.
   */
  public boolean isPublic() {
    return publicAddresses().findAny().isPresent();
  }

  /**
   * Like {@link #isPublic}, but ignores IPv6 addresses: a host with a global IPv6 address may still
   * be behind a NAT for peers that have only IPv4.
   */
  public boolean isPublicOverIp4() {
    return publicAddresses().anyMatch(at -> !at.has(Protocol.IP6) && !at.has(Protocol.DNS6));
  }

  private Stream<Multiaddr> publicAddresses() {
    Map<Multiaddr, Boolean> tested = verdicts();
    return Stream.concat(listenAddresses().stream(), forwarded().stream())
        .filter(
            at ->
                at.scope() == AddressScope.PUBLIC
                    || at.scope() == AddressScope.NAME
                    || tested.containsKey(at))
        .filter(at -> tested.getOrDefault(at, true));
  }

  /** Every protocol id that we answer now, in a stable order. */
  public List<String> protocols() {
    return List.copyOf(inbound.ids());
  }

  /**
   * Our signed peer record as a sealed envelope; its sequence number grows whenever the advertised
   * addresses change.
   */
  public Bytes signedRecord() {
    List<Multiaddr> now = advertisedAddresses();
    synchronized (this) {
      if (record.isEmpty() || !now.equals(recorded)) {
        seq = Math.max(seq + 1, tools.clock().nowMs());
        recorded = now;
        record = new PeerRecord(id(), seq, now).seal(identity).encoded();
      }
      return record;
    }
  }

  /**
   * Issues a new signed record with a sequence number above {@code stale}, which an earlier run of
   * this peer has used.
   */
  public void renumberAbove(long stale) {
    synchronized (this) {
      seq = Math.max(seq, stale);
      record = Bytes.EMPTY;
    }
    changed();
  }

  /**
   * Wakes after addresses or protocols have changed; several changes may cause one call, from any
   * thread.
   */
  public Registration onChange(Runnable wake) {
    wakes.add(wake);
    return () -> wakes.remove(wake);
  }

  /** Stops or begins again to answer and advertise a protocol of a module. */
  public void withhold(String protocol, boolean withheld) {
    inbound.withhold(protocol, withheld);
  }

  /** Who answers which protocol. */
  InboundProtocols inbound() {
    return inbound;
  }

  /** Adds a bound listener. */
  void listening(Listener listener) {
    listeners.add(listener);
    changed();
  }

  /** Notices from now on when interfaces come or go, and says so to {@code moved}, too. */
  void watchInterfaces(Runnable moved) {
    List<Multiaddr> before = listenAddresses();
    Runnable look =
        () -> {
          if (!stopped) {
            if (!listenAddresses().equals(before)) {
              moved.run();
              changed();
            }
            watchInterfaces(moved);
          }
        };
    var unused = tools.alarms().in(LOOK_MS, look);
  }

  void stopListening() {
    stopped = true;
    listeners.forEach(Listener::close);
  }

  /**
   * Replaces the addresses at which others see us, and which are not those of our interfaces.
   *
   * @param byMany enough observers agree on them
   * @param byFew too few do, so they are advertised only when somebody has reached us there
   */
  public void observed(List<Multiaddr> byMany, List<Multiaddr> byFew) {
    synchronized (this) {
      if (byMany.equals(confirmed) && byFew.equals(guessed)) {
        return;
      }
      confirmed = byMany;
      guessed = byFew;
    }
    changed();
  }

  /** The addresses at which relays lead to us. */
  public synchronized List<Multiaddr> relayed() {
    return relayed;
  }

  /** Replaces the addresses at which relays lead to us. */
  public void relayed(List<Multiaddr> addresses) {
    synchronized (this) {
      relayed = addresses;
    }
    changed();
  }

  /** Replaces the addresses that the router has mapped to us at our request. */
  public void mapped(List<Multiaddr> addresses) {
    synchronized (this) {
      mapped = addresses;
    }
    changed();
  }

  /** The addresses at which others have tried to reach us, and whether they could. */
  public Map<Multiaddr, Boolean> verdicts() {
    Map<Multiaddr, Boolean> current;
    synchronized (this) {
      current = new TreeMap<>(verdicts);
    }
    if (!current.isEmpty()) {
      current.keySet().retainAll(candidates());
    }
    return current;
  }

  /** Replaces the addresses at which others have tried to reach us, and whether they could. */
  public void verdicts(Map<Multiaddr, Boolean> reached) {
    synchronized (this) {
      verdicts = Map.copyOf(reached);
    }
    changed();
  }

  private void changed() {
    wakes.forEach(Runnable::run);
  }
}
