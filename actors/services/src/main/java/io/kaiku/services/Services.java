package io.kaiku.services;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.LocalPolicy;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.protocol.ProtocolInUseException;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.resume.PeerResumption;
import io.kaiku.services.actor.DirectoryModule;
import io.kaiku.services.call.CallEnvironment;
import io.kaiku.services.call.CallLimits;
import io.kaiku.services.call.KeyRouter;
import io.kaiku.services.call.ReplicaDialer;
import io.kaiku.services.call.ServerCall;
import io.kaiku.services.call.ServiceClient;
import io.kaiku.services.call.ServiceEndpoint;
import io.kaiku.services.call.ServiceProtocols;
import io.kaiku.services.core.ServiceOffer;
import io.kaiku.swarm.peers.Provenance;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The services that one peer provides and calls. Thread-safe, and no method blocks. */
public final class Services {
  private static final Logger LOG = LoggerFactory.getLogger(Services.class);

  private static final long SWEEP_MS = 10_000;

  /**
   * How long a stopping server stays reachable for the calls that were sent before its withdrawal
   * arrived.
   */
  private static final long LINGER_MS = 50;

  private final ServicesSettings settings;
  private final PeerHandle peer;
  private final CallEnvironment environment;
  private final PeerNames names;
  private final Set<Runnable> stopActions = ConcurrentHashMap.newKeySet();
  private final Set<Runnable> withdrawals = ConcurrentHashMap.newKeySet();
  private final Map<Claim, ServiceClient> clients = new ConcurrentHashMap<>();

  private final Map<Claim, KeyRouter> routers = new ConcurrentHashMap<>();

  /** The local services, each with what it does when the peer begins to stop. */
  private final Map<Served, Supplier<CompletionStage<Void>>> served = new ConcurrentHashMap<>();

  private final AtomicBoolean sweeping = new AtomicBoolean();
  private final Supplier<CompletionStage<?>> bootstrap;
  private volatile @Nullable CompletableFuture<?> bootstrapped;
  private volatile boolean stopping;
  private volatile boolean stopped;

  /** A service of this peer. */
  public final class Served {
    private final Claim claim;
    private final ServiceEndpoint endpoint;
    private final Registration handler;
    private final Registration resumableHandler;
    private @Nullable CompletionStage<Void> closed;

    private Served(Claim claim, ServiceEndpoint endpoint) {
      String protocol = claim.protocol();
      this.claim = claim;
      this.endpoint = endpoint;
      this.handler = peer.swarm().handle(List.of(protocol), endpoint::accept);
      this.resumableHandler =
          settings.resumable()
                  && ServiceProtocols.isFramed(protocol)
                  && !ServiceProtocols.isGroup(protocol)
              ? environment.resumption().streams().handle(List.of(protocol), endpoint::accept)
              : () -> {};
    }

    /**
     * Withdraws the service. The stage completes when the neighbours know that and the running
     * calls have ended.
     */
    public CompletionStage<Void> close() {
      synchronized (Services.this) {
        if (closed == null) {
          environment.endpoints().remove(claim.protocol());
          handler.close();
          resumableHandler.close();
          CompletionStage<Void> withdrawn = environment.directory().offer(peer, claim, null);
          closed =
              withdrawn
                  .thenCombine(endpoint.close(), (announced, drained) -> served.remove(this))
                  .thenRun(() -> {});
        }
        return closed;
      }
    }
  }

  /**
   * Creates the services of a running peer.
   *
   * @param dial connects to a peer, and looks it up if its known addresses fail
   * @param bootstrap returns a stage that completes when the peer has joined its network, or has
   *     failed to
   */
  public Services(
      ServicesSettings settings,
      PeerHandle peer,
      PeerResumption resumption,
      DirectoryModule directory,
      Counters counters,
      Function<PeerId, CompletionStage<?>> dial,
      Supplier<CompletionStage<?>> bootstrap) {
    this.bootstrap = bootstrap;
    this.settings = settings;
    this.peer = peer;
    this.names = new PeerNames(settings.addressBook());
    this.environment =
        new CallEnvironment(
            peer,
            resumption,
            directory,
            new ReplicaDialer(
                peer.peerstore(), dial, provider -> directory.suspect(peer, provider)),
            new ConcurrentHashMap<>(),
            new ByteBudget(settings.limits().maxBufferedBytes()),
            counters,
            this::bootstrapped);
    // The actors can also end without a stop.
    var unused = peer.stopped().whenComplete((done, failure) -> stopActions.forEach(Runnable::run));
  }

  public ServicesSettings settings() {
    return settings;
  }

  /** Returns the current policy and service names. */
  public Authorizer authorizer() {
    return Authorizers.of(peer.swarm());
  }

  public PeerNames names() {
    return names;
  }

  public CallEnvironment environment() {
    return environment;
  }

  /** Runs an idempotent action when the peer stops, or at once if it has. */
  public Registration onStop(Runnable action) {
    stopActions.add(action);
    if (stopped) {
      action.run();
    }
    return () -> stopActions.remove(action);
  }

  /** Returns whether the peer has begun to stop, so that it serves nothing new. */
  public boolean isStopping() {
    return stopping;
  }

  /** Returns whether the peer can no longer call. */
  public boolean isStopped() {
    return stopped;
  }

  /**
   * Returns the peers of a name, a PeerId or an address, and makes their addresses known for
   * dialing.
   */
  public List<PeerId> locate(String nameOrPeer) {
    List<PeerNames.Entry> entries = names.resolve(nameOrPeer);
    for (PeerNames.Entry entry : entries) {
      if (!entry.addresses().isEmpty() && peer.swarm().peer(entry.peer()).isEmpty()) {
        peer.peerstore()
            .update(
                (store, nowMs) ->
                    store.add(entry.peer(), entry.addresses(), Provenance.PEER_EXCHANGE, nowMs));
      }
    }
    return entries.stream().map(PeerNames.Entry::peer).toList();
  }

  /**
   * Serves and offers a protocol.
   *
   * @param onDrain called by {@link #drain} in place of withdrawing the service, or null
   * @throws ProtocolInUseException if it is served already
   * @throws IllegalArgumentException if too many are
   */
  public synchronized Served serve(
      Claim claim,
      int version,
      Function<PeerId, @Nullable Denial> callers,
      ServerCall.Handler handler,
      CallLimits limits,
      @Nullable Supplier<CompletionStage<Void>> onDrain) {
    requireRoom();
    var service =
        new Served(
            claim,
            new ServiceEndpoint(
                version,
                callers,
                handler,
                limits,
                environment.budget(),
                environment.counters(),
                peer.tools().alarms()));
    environment.endpoints().put(claim.protocol(), service.endpoint);
    served.put(service, onDrain == null ? service::close : onDrain);
    var unused = environment.directory().offer(peer, claim, version);
    return service;
  }

  /** Returns whether another peer is known to be a member of a queue group. */
  public boolean hasOtherMembers(String topic, String group) {
    return environment
        .directory()
        .index()
        .providersOf(ServiceProtocols.memberOf(topic, group))
        .stream()
        .anyMatch(offer -> !offer.peer().equals(peer.id()));
  }

  /** Returns the client of a protocol. Do not keep it, because an unused one is discarded. */
  public ServiceClient client(Claim claim) {
    return client(claim, settings.limits());
  }

  /** Returns the client of a protocol, with limits that apply if it has to be created. */
  public ServiceClient client(Claim claim, CallLimits limits) {
    ServiceClient client = clients.get(claim);
    if (client == null) {
      client =
          clients.computeIfAbsent(claim, same -> new ServiceClient(claim, environment, limits));
      scheduleSweep();
    }
    return client;
  }

  /** Returns the router of a service whose calls have keys. An unused one is discarded. */
  public KeyRouter router(Claim claim) {
    KeyRouter router = routers.get(claim);
    if (router == null) {
      router =
          routers.computeIfAbsent(
              claim, same -> new KeyRouter(claim, environment, () -> client(claim)).start());
      scheduleSweep();
    }
    return router;
  }

  /** Offers a claim without serving it, until the result runs or the peer begins to stop. */
  public Runnable announce(Claim claim) {
    requireRoom();
    Runnable withdrawal = environment.directory().share(peer, claim);
    withdrawals.add(withdrawal);
    return () -> {
      withdrawals.remove(withdrawal);
      withdrawal.run();
    };
  }

  private void requireRoom() {
    if (environment.directory().offered() >= ServiceOffer.MAX_SERVICES) {
      throw new IllegalArgumentException(
          "a peer can have at most "
              + ServiceOffer.MAX_SERVICES
              + " services, queue groups and kept topics");
    }
  }

  /**
   * Withdraws the services, so that callers move to other replicas. Queue groups pass their work
   * on. Outbound calls continue.
   *
   * @return completes when the running calls have ended; never fails
   */
  public CompletableFuture<Void> drain() {
    stopping = true;
    withdrawals.forEach(Runnable::run);
    CompletableFuture<?>[] closed =
        served.values().stream()
            .map(onDrain -> onDrain.get().toCompletableFuture())
            .toArray(CompletableFuture[]::new);
    CompletableFuture<Void> all = CompletableFuture.allOf(closed);
    return closed.length == 0
        ? all
        : all.thenRunAsync(
            () -> {},
            CompletableFuture.delayedExecutor(LINGER_MS, TimeUnit.MILLISECONDS, Runnable::run));
  }

  /** Cancels what is still running, and closes all idle substreams. */
  public void stop() {
    stopped = true;
    stopActions.forEach(Runnable::run);
    for (Served service : served.keySet()) {
      var unused = service.close();
      int running = service.endpoint.abort();
      // The other members of a group send their status until this one is gone.
      if (running > 0 && !ServiceProtocols.isGroup(service.claim.protocol())) {
        LOG.warn(
            "cancelled {} calls of {} because the peer closed before they had ended; end streams"
                + " first, or raise kaiku.streams.shutdown-timeout",
            running,
            service.claim.protocol());
      }
    }
    routers.values().forEach(KeyRouter::close);
    clients.values().forEach(client -> client.closeIdle(true));
  }

  /** Starts the wait at the first use, so that a peer without services does no work for it. */
  private CompletableFuture<?> bootstrapped() {
    CompletableFuture<?> known = bootstrapped;
    if (known == null) {
      known = bootstrap.get().handle((joined, failure) -> true).toCompletableFuture();
      bootstrapped = known;
    }
    return known;
  }

  private void scheduleSweep() {
    if (!stopped && sweeping.compareAndSet(false, true)) {
      var unused = peer.tools().alarms().in(SWEEP_MS, this::sweep);
    }
  }

  private void sweep() {
    clients.values().removeIf(client -> client.closeIdle(false));
    routers.values().removeIf(KeyRouter::closeIfIdle);
    environment.dialer().expire();
    sweeping.set(false);
    if (!clients.isEmpty() || !routers.isEmpty()) {
      scheduleSweep();
    }
  }

  /**
   * Translates the access lists of a service. Those in the settings replace the given ones.
   *
   * @throws IllegalArgumentException if an entry is neither a name nor a PeerId
   */
  public LocalPolicy listsOf(
      String service, @Nullable List<String> servers, @Nullable List<String> callers) {
    Map<String, List<String>> configured = settings().access().getOrDefault(service, Map.of());
    LocalPolicy lists =
        names.limit(
            LocalPolicy.OPEN,
            Right.SERVE,
            configured.containsKey("servers") ? configured.get("servers") : servers);
    return names.limit(
        lists, Right.CALL, configured.containsKey("callers") ? configured.get("callers") : callers);
  }
}
