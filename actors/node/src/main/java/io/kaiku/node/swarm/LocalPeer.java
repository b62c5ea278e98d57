package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.BrowserAddresses;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The identity, addresses and protocols of the local peer, as it advertises them to remote peers.
 * The NAT traversal modules report the addresses that they discover here.
 *
 * <p>Thread-safe; each result is a snapshot. An instance lives as long as the peer and survives
 * restarts of its actors.
 */
public final class LocalPeer {

  /** How often the addresses of the network interfaces are checked for changes. */
  static final long INTERFACE_POLL_MS = 5_000;

  private final Identity identity;
  private final String network;
  private final List<Multiaddr> announced;
  private final Tools tools;
  private final InboundProtocols inbound;
  private final List<Listener> listeners = new CopyOnWriteArrayList<>();
  private final List<Runnable> changeListeners = new CopyOnWriteArrayList<>();
  private List<Multiaddr> confirmed = List.of();
  private List<Multiaddr> relayed = List.of();
  private List<Multiaddr> throughBorders = List.of();
  private List<Multiaddr> mapped = List.of();
  private List<Multiaddr> unconfirmed = List.of();
  private Map<Multiaddr, Boolean> verdicts = Map.of();
  private List<Multiaddr> recordedAddresses = List.of();
  private Bytes record = Bytes.EMPTY;
  private long seq;
  private volatile boolean stopped;

  /** The listen addresses at the last check; null until the interfaces are watched. */
  private @Nullable List<Multiaddr> checkedAddresses;

  private volatile Runnable onInterfacesChanged = () -> {};

  /**
   * Creates a peer that is not listening yet.
   *
   * @param network the network name, or empty for none
   * @param announced the addresses to advertise instead of the listen addresses, if not empty
   */
  LocalPeer(Identity identity, String network, List<Multiaddr> announced, Tools tools) {
    this.identity = identity;
    this.network = network;
    this.announced = announced.stream().map(Multiaddr::withoutPeerId).toList();
    this.tools = tools;
    this.inbound = new InboundProtocols(tools, this::notifyChanged);
  }

  /** Returns the key pair of this peer. */
  public Identity identity() {
    return identity;
  }

  /** Returns the PeerId of this peer. */
  public PeerId id() {
    return identity.peerId();
  }

  /** Returns the network name, or an empty string if this peer accepts peers of any network. */
  public String network() {
    return network;
  }

  /**
   * Returns the bound addresses, without {@code /p2p}. Wildcards are expanded to the addresses of
   * the network interfaces.
   */
  public List<Multiaddr> listenAddresses() {
    return listeners.stream()
        .flatMap(listener -> listener.addresses().stream())
        .distinct()
        .toList();
  }

  /**
   * Returns the addresses that this peer advertises: its {@link #candidates} and its {@linkplain
   * #relayed() relay addresses}. A candidate is omitted if AutoNAT has found it unreachable, or if
   * it is an unconfirmed observation that AutoNAT has not found reachable yet. Addresses for
   * browsers come last, because some protocols keep only the first few. For the same reason, a peer
   * that is reached through border nodes lists the address of its site first.
   */
  public List<Multiaddr> advertisedAddresses() {
    List<Multiaddr> addresses = new ArrayList<>(candidates());
    synchronized (this) {
      addresses.removeIf(
          address -> !verdicts.getOrDefault(address, !unconfirmed.contains(address)));
      addresses.addAll(relayed);
      throughBorders.forEach(
          address -> addresses.add(SiteAddress.is(address) ? 0 : addresses.size(), address));
    }
    return addresses.stream()
        .distinct()
        .sorted(Comparator.comparing(BrowserAddresses::contains))
        .toList();
  }

  /**
   * Returns the addresses at which this peer might be directly reachable: the configured announce
   * addresses or else the {@link #listenAddresses}, plus mapped and observed addresses.
   */
  public List<Multiaddr> candidates() {
    List<Multiaddr> listening = listenAddresses();
    Set<Multiaddr> addresses = new LinkedHashSet<>(announced.isEmpty() ? listening : List.of());
    announced.forEach(address -> addresses.add(BrowserAddresses.withHashes(address, listening)));
    addresses.removeIf(address -> address.scope() == AddressScope.UNSPECIFIED);
    synchronized (this) {
      addresses.addAll(mapped);
      addresses.addAll(confirmed);
      addresses.addAll(unconfirmed);
    }
    return List.copyOf(addresses);
  }

  /**
   * Returns the external addresses whose traffic is forwarded to this peer: the configured announce
   * addresses, and those of port mappings.
   */
  public synchronized List<Multiaddr> forwarded() {
    return Stream.concat(announced.stream(), mapped.stream()).toList();
  }

  /**
   * Returns whether arbitrary peers can dial this one, as far as is known: it has a public listen
   * or {@linkplain #forwarded forwarded} address that AutoNAT has not found unreachable. An address
   * that was only observed does not count even if a dial-back has succeeded, because dial-backs
   * come from hosts that this peer has contacted, and many NATs admit only those.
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
        .filter(at -> !BrowserAddresses.contains(at))
        .filter(
            at ->
                at.scope() == AddressScope.PUBLIC
                    || at.scope() == AddressScope.NAME
                    || tested.containsKey(at))
        .filter(at -> tested.getOrDefault(at, true));
  }

  /** Returns the protocol ids that this peer currently supports, sorted. */
  public List<String> protocols() {
    return List.copyOf(inbound.ids());
  }

  /**
   * Returns the envelope of this peer's signed peer record. Its sequence number increases whenever
   * the advertised addresses change.
   */
  public Bytes signedRecord() {
    List<Multiaddr> addresses = advertisedAddresses();
    synchronized (this) {
      if (record.isEmpty() || !addresses.equals(recordedAddresses)) {
        seq = Math.max(seq + 1, tools.clock().nowMs());
        recordedAddresses = addresses;
        record = new PeerRecord(id(), seq, addresses).seal(identity).encoded();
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
    notifyChanged();
  }

  /**
   * Registers a listener that runs after the addresses or protocols have changed. It may run on any
   * thread and must not block. One call may cover several changes.
   */
  public Registration onChange(Runnable listener) {
    changeListeners.add(listener);
    return () -> changeListeners.remove(listener);
  }

  /**
   * Disables or re-enables a protocol id. A withheld id is neither advertised nor accepted on
   * inbound substreams.
   */
  public void withhold(String protocol, boolean withheld) {
    inbound.withhold(protocol, withheld);
  }

  InboundProtocols inbound() {
    return inbound;
  }

  /** Adds a bound listener. */
  void addListener(Listener listener) {
    listeners.add(listener);
    notifyChanged();
  }

  /**
   * Starts polling the listen addresses, and notifies the change listeners of new interfaces and of
   * new certificate hashes. Only the former run {@code onChanged}.
   */
  void watchInterfaces(Runnable onChanged) {
    onInterfacesChanged = onChanged;
    synchronized (this) {
      checkedAddresses = listenAddresses();
    }
    schedulePoll();
  }

  private void schedulePoll() {
    Runnable poll =
        () -> {
          if (!stopped) {
            checkInterfaces();
            schedulePoll();
          }
        };
    var unused = tools.alarms().in(INTERFACE_POLL_MS, poll);
  }

  /** Notifies the listeners if the listen addresses have changed since the last check. */
  void checkInterfaces() {
    List<Multiaddr> current = listenAddresses();
    List<Multiaddr> before;
    synchronized (this) {
      before = checkedAddresses;
      if (stopped || before == null || current.equals(before)) {
        return;
      }
      checkedAddresses = current;
    }
    if (!withoutHashes(current).equals(withoutHashes(before))) {
      onInterfacesChanged.run();
    }
    notifyChanged();
  }

  private static List<Multiaddr> withoutHashes(List<Multiaddr> addresses) {
    return addresses.stream().map(BrowserAddresses::withoutHashes).toList();
  }

  void stopListening() {
    stopped = true;
    listeners.forEach(Listener::close);
  }

  /**
   * Replaces the external addresses from which remote peers see this peer connect.
   *
   * @param confirmedAddresses the addresses on which enough observers agree
   * @param unconfirmedAddresses the addresses with too few observers, which are advertised only
   *     after a successful dial-back
   */
  public void observed(List<Multiaddr> confirmedAddresses, List<Multiaddr> unconfirmedAddresses) {
    synchronized (this) {
      if (confirmedAddresses.equals(confirmed) && unconfirmedAddresses.equals(unconfirmed)) {
        return;
      }
      confirmed = confirmedAddresses;
      unconfirmed = unconfirmedAddresses;
    }
    notifyChanged();
  }

  /** Returns the circuit addresses through which this peer is reachable. */
  public synchronized List<Multiaddr> relayed() {
    return relayed;
  }

  /** Replaces the circuit addresses through which this peer is reachable. */
  public void relayed(List<Multiaddr> addresses) {
    synchronized (this) {
      relayed = addresses;
    }
    notifyChanged();
  }

  void setBorderAddresses(List<Multiaddr> addresses) {
    synchronized (this) {
      if (addresses.equals(throughBorders)) {
        return;
      }
      throughBorders = addresses;
    }
    notifyChanged();
  }

  /** Replaces the addresses that the router forwards to this peer because of a port mapping. */
  public void mapped(List<Multiaddr> addresses) {
    synchronized (this) {
      mapped = addresses;
    }
    notifyChanged();
  }

  /**
   * Returns whether AutoNAT has found an address reachable, for each tested {@linkplain #candidates
   * candidate}.
   */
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

  /** Replaces the AutoNAT results, which map each tested address to whether it is reachable. */
  public void verdicts(Map<Multiaddr, Boolean> results) {
    synchronized (this) {
      verdicts = Map.copyOf(results);
    }
    notifyChanged();
  }

  private void notifyChanged() {
    changeListeners.forEach(Runnable::run);
  }
}
