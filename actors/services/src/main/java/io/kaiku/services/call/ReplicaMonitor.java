package io.kaiku.services.call;

import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.services.actor.OfferIndex;
import io.kaiku.services.core.ReplicaWatch;
import io.kaiku.services.core.ServiceOffer;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Runs a {@link ReplicaWatch} on the offers of the directory. Thread-safe. */
public final class ReplicaMonitor implements AutoCloseable {

  private final CallEnvironment environment;
  private final PeerHandle peer;
  private final Claim watching;
  private final Function<String, @Nullable Claim> claimOf;
  private final Consumer<List<Sighted>> listener;
  private final ReplicaWatch watch;

  /** The results of probes. They can arrive on an event loop, which must not wait for a lock. */
  private final Queue<Runnable> results = new ConcurrentLinkedQueue<>();

  private final Map<PeerId, String> sites = new LinkedHashMap<>();
  private final Map<PeerId, List<Multiaddr>> addresses = new HashMap<>();

  /** What withdraws each announcement of this monitor. */
  private final Map<Claim, Runnable> announced = new HashMap<>();

  private long version = -1;
  private List<String> ownProtocols = List.of();
  private volatile boolean isClosed;

  /** A replica, and what the watch knows of it. */
  public record Sighted(PeerId peer, String dataCentre, ReplicaWatch.Verdict verdict) {}

  /**
   * Creates a monitor, which {@link #start} must follow.
   *
   * @param watched is the same at all watchers of these replicas
   * @param claimOf returns the claim of a protocol whose providers are replicas, or null
   * @param listener receives all replicas at the start and after each change; it must not block
   */
  public ReplicaMonitor(
      CallEnvironment environment,
      String watched,
      Function<String, @Nullable Claim> claimOf,
      Consumer<List<Sighted>> listener) {
    this.environment = environment;
    this.peer = environment.peer();
    this.watching = ServiceProtocols.watcherOf(watched);
    this.claimOf = claimOf;
    this.listener = listener;
    this.watch = new ReplicaWatch(peer.id(), new SwarmProber());
  }

  public void start() {
    tick();
    Thread.ofVirtual().name("kaiku-replicas").start(this::run);
  }

  private void run() {
    CompletableFuture<?> stopped = peer.stopped().toCompletableFuture();
    while (!isClosed && !stopped.isDone()) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(ReplicaWatch.TICK_MS));
      tick();
    }
  }

  private synchronized void tick() {
    if (isClosed) {
      return;
    }
    long latest = environment.directory().index().version();
    List<String> own = environment.directory().ownProtocols();
    if (latest != version || !own.equals(ownProtocols)) {
      version = latest;
      ownProtocols = own;
      readOffers();
    }
    for (Runnable result = results.poll(); result != null; result = results.poll()) {
      result.run();
    }
    if (watch.tick()) {
      announce(sites.size() <= ReplicaWatch.SMALL ? List.of() : claims());
      listener.accept(
          sites.entrySet().stream()
              .map(
                  each ->
                      new Sighted(each.getKey(), each.getValue(), watch.verdictOf(each.getKey())))
              .toList());
    }
  }

  private void readOffers() {
    OfferIndex index = environment.directory().index();
    String site = environment.directory().dataCentre();
    Set<PeerId> accused = new LinkedHashSet<>();
    Map<String, PeerId> byName = new HashMap<>();
    sites.clear();
    addresses.clear();
    if (ownProtocols.stream().anyMatch(protocol -> claimOf.apply(protocol) != null)) {
      sites.put(peer.id(), site);
    }
    List<String> protocols = index.protocols();
    protocols.stream()
        .map(claimOf)
        .filter(Objects::nonNull)
        .flatMap(claim -> index.providersOf(claim).stream())
        .forEach(
            offer -> {
              sites.put(offer.peer(), offer.dataCentre());
              addresses.put(offer.peer(), offer.addresses());
              byName.put(ServiceProtocols.UNREACHABLE + offer.peer(), offer.peer());
            });
    protocols.stream().map(byName::get).filter(Objects::nonNull).forEach(accused::add);
    Map<PeerId, String> watchers = new HashMap<>(Map.of(peer.id(), site));
    index.providersOf(watching).forEach(offer -> watchers.put(offer.peer(), offer.dataCentre()));
    watch.update(sites, watchers, accused);
  }

  private List<Claim> claims() {
    return Stream.concat(
            Stream.of(watching),
            watch.accusations().stream()
                .map(replica -> ServiceProtocols.ofWatcher(ServiceProtocols.UNREACHABLE + replica)))
        .toList();
  }

  private void announce(List<Claim> claims) {
    List.copyOf(announced.keySet()).stream()
        .filter(claim -> !claims.contains(claim))
        .map(announced::remove)
        .forEach(Runnable::run);
    for (Claim claim : claims) {
      // Half of an offer stays free for services.
      if (!announced.containsKey(claim)
          && environment.directory().offered() < ServiceOffer.MAX_SERVICES / 2) {
        announced.put(claim, environment.directory().share(peer, claim));
      }
    }
  }

  @Override
  public synchronized void close() {
    isClosed = true;
    announce(List.of());
  }

  private final class SwarmProber implements ReplicaWatch.Prober {
    @Override
    public boolean isConnected(PeerId replica) {
      return peer.swarm().peer(replica).filter(PeerState::connected).isPresent();
    }

    @Override
    public void probe(PeerId replica) {
      List<Connection> connections = peer.swarm().connections(replica);
      CompletionStage<?> result =
          connections.isEmpty()
              ? environment.dialer().dial(replica, addresses.getOrDefault(replica, List.of()))
              : connections.getLast().ping();
      var unused =
          result.whenComplete(
              (done, failure) ->
                  results.add(
                      failure == null
                          ? () -> watch.onResponse(replica)
                          : () -> watch.onFailure(replica, connections.isEmpty())));
    }
  }
}
