package io.kaiku.streams.internal.peer;

import com.typesafe.config.Config;
import io.kaiku.border.core.BorderStatus;
import io.kaiku.durable.actor.DurableModule;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kademlia.actor.KademliaModule;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.NatTraversal;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.StreamThreads;
import io.kaiku.node.TransportFactory;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.overlay.OverlayService;
import io.kaiku.overlay.actor.ReportRouterModule;
import io.kaiku.resume.PeerResumption;
import io.kaiku.resume.ResumeSettings;
import io.kaiku.services.Services;
import io.kaiku.services.ServicesSettings;
import io.kaiku.services.call.Deadline;
import io.kaiku.streams.Registration;
import io.kaiku.streams.datagram.DatagramProtocols;
import io.kaiku.streams.internal.AssumedNames;
import io.kaiku.streams.internal.ProxySettings;
import io.kaiku.streams.internal.StreamsConfig;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.ContextFuture;
import io.kaiku.streams.internal.observe.Observations;
import io.kaiku.streams.internal.observe.OperationReporter;
import io.kaiku.streams.observe.BusObserver;
import io.kaiku.streams.overlay.OverlayMonitor;
import io.kaiku.streams.topic.TopicManager;
import io.kaiku.swarm.dial.DialPolicy;
import io.kaiku.swarm.peers.PeerLabels;
import io.kaiku.trust.TrustModule;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.apache.pekko.Done;
import org.apache.pekko.actor.ExtendedActorSystem;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.dispatch.MonitorableThreadFactory;
import org.jspecify.annotations.Nullable;

/**
 * The running parts of a peer. It connects them at the start and stops them in order. The builder
 * passes it to the {@code Peer}, from which the bus and the optional modules get it. Thread-safe.
 */
public final class PeerRuntime {
  /** The time allowed for discovering a seed's peers and their subscriptions. */
  private static final long DISCOVERY_GRACE_MS = 3_000;

  /** The time allowed for the accounting hook to take its final reports. */
  private static final long FINAL_REPORTS_MS = 5_000;

  /** Leaves time to close the connections within a phase of Pekko's shutdown, which has 5 s. */
  private static final long LAST_PUBLISHES_MS = 2_000;

  private final SharedRuntime shared;
  private final PeerHandle handle;
  private final PeerProtocols protocols;
  private final AssumedNames assumedNames;
  private final SeedDialer seeds;

  /** The dialer that keeps gossipsub's direct peers connected, in the same way as seeds. */
  private final SeedDialer directPeers;

  private final DataCentreResolver dataCentres;
  private final TopicManager topics;
  private final DatagramProtocols datagrams;
  private final OverlayService overlayService;
  private final OverlayMonitor overlay;
  private final DurableRuntime durable;
  private final Observations observations;
  private final boolean hasTemporaryIdentity;
  private final long closeTimeoutMs;
  private final long flushTimeoutMs;
  private final PeerLinks links;
  private final ServicesSettings servicesSettings;
  private final ResumeSettings resumeSettings;
  private volatile @Nullable Services services;
  private volatile @Nullable PeerResumption resumption;
  private final Map<String, Counters> counters = new ConcurrentHashMap<>();

  /** The actions that unregister this peer's metrics. */
  private final List<Runnable> metricRemovers = new CopyOnWriteArrayList<>();

  private final AtomicBoolean stopping = new AtomicBoolean();
  private final CompletableFuture<Done> stopped = new CompletableFuture<>();

  /**
   * Everything that is needed to start a peer.
   *
   * @param config the whole resolved configuration
   * @param hasTemporaryIdentity whether the identity was generated for this start, and is not saved
   * @param seeds the seeds, each as its alternative addresses
   */
  public record Options(
      Config config,
      PeerConfig node,
      StreamsConfig streams,
      ServicesSettings services,
      ResumeSettings resume,
      PeerProtocols protocols,
      Identity identity,
      boolean hasTemporaryIdentity,
      DialPolicy dialPolicy,
      List<List<Multiaddr>> seeds,
      PeerLinks links) {}

  /**
   * Starts a peer, and releases its threads again if that fails. The event loops and the
   * ActorSystem start on another thread while this one validates the settings and opens the store,
   * because both take long in a new JVM.
   *
   * @param config the whole resolved configuration
   * @param system the caller's ActorSystem, or empty to create one
   * @param prepare validates the settings. It should not use Pekko, whose classes the other thread
   *     is initializing
   * @param facade wraps the runtime; if it throws, the start has failed
   */
  public static <T> CompletionStage<T> start(
      Config config,
      Optional<ActorSystem<?>> system,
      Supplier<Options> prepare,
      BiFunction<PeerRuntime, Options, T> facade) {
    CompletableFuture<SharedRuntime> acquired =
        CompletableFuture.supplyAsync(
            () -> SharedRuntime.acquire(system, config), Startup::runOnNewThread);
    Options options;
    try {
      options = prepare.get();
      options.protocols.durable().open(options.node);
    } catch (Throwable failure) {
      return acquired
          .thenCompose(SharedRuntime::release)
          .handle((done, ignored) -> failure)
          .thenCompose(CompletableFuture::failedStage);
    }
    SharedRuntime shared;
    try {
      shared = acquired.join();
    } catch (CompletionException failure) {
      options.protocols.durable().close();
      return CompletableFuture.failedStage(failure);
    }
    return start(shared, options, facade);
  }

  private static <T> CompletionStage<T> start(
      SharedRuntime shared, Options options, BiFunction<PeerRuntime, Options, T> facade) {
    DurableModule durable = options.protocols.durable();
    return CompletableFuture.completedFuture(shared.transports())
        .thenApply(
            transports ->
                new PeerSettings(
                    options.identity,
                    options.node,
                    transportsOf(transports, options),
                    options.protocols.all(),
                    options.dialPolicy))
        .thenCompose(settings -> PeerSupervisor.start(shared.system(), settings))
        .thenApply(handle -> new PeerRuntime(shared, handle, options))
        .thenCompose(
            runtime -> {
              T started = facade.apply(runtime, options);
              if (!shared.ownsSystem()) {
                var unused = runtime.stopped.thenRun(new ShutdownPhases(runtime)::cancel);
              }
              return FirstPolicy.await(runtime.handle, runtime.seeds, options)
                  .thenApply(done -> started);
            })
        .exceptionallyCompose(
            failure ->
                release(durable, shared)
                    .thenCompose(done -> CompletableFuture.failedStage(failure)));
  }

  /** Restricts the transports to the peer's proxy, or adds its links. */
  private static TransportFactory transportsOf(NodeTransports transports, Options options) {
    return ProxySettings.proxy(options.config)
        .map(proxy -> transports.through(proxy, options.node.swarm().dial().attemptTimeout()))
        .or(() -> options.links.transports(transports))
        .orElse(transports);
  }

  /** Closes the store, which blocks, and then releases the threads. */
  private static CompletionStage<?> release(DurableModule durable, SharedRuntime shared) {
    return CompletableFuture.runAsync(durable::close, ApiFutures::runCallback)
        .thenCompose(closed -> shared.release());
  }

  private PeerRuntime(SharedRuntime shared, PeerHandle handle, Options options) {
    StreamsConfig config = options.streams;
    this.shared = shared;
    this.handle = handle;
    this.protocols = options.protocols;
    this.assumedNames = new AssumedNames(options.config.getConfig("kaiku"));
    this.servicesSettings = options.services;
    this.resumeSettings = options.resume;
    this.hasTemporaryIdentity = options.hasTemporaryIdentity;
    this.closeTimeoutMs = config.closeTimeoutMs();
    this.links = options.links;
    this.flushTimeoutMs = options.node.shutdown().flush().toMillis();
    this.seeds =
        SeedDialer.start(
            handle,
            config,
            options.seeds,
            (hasSeeds, identified) -> {
              protocols.selfHealing().setSeeds(hasSeeds, identified);
              options.links.onSeeds(handle, identified);
            });
    this.dataCentres =
        new DataCentreResolver(handle, protocols.peerExchange(), config.dataCentreTimeoutMs());
    PubSub pubSub = protocols.gossipsub().pubSub(handle);
    pubSub.setIsolation(seeds);
    pubSub.setDataCentres(dataCentres::remoteDataCentres);
    protocols.subscriberFinder().ifPresent(finder -> finder.start(handle, pubSub));
    String peerTag = Metrics.peerTag(handle.id());
    this.durable = new DurableRuntime(handle, protocols, pubSub, config, seeds);
    protocols.destinations().start(handle, pubSub, durable.durability());
    this.topics =
        new TopicManager(
            pubSub, peerTag, config, counters("bus"), durable::onRules, durable.durability());
    if (protocols.uplink().serviceEnabled()) {
      // A profile takes effect when its topic is first looked up, which a device's message does not
      // do.
      config.topics().keySet().forEach(topics::get);
    }
    this.datagrams = new DatagramProtocols(handle.swarm(), counters("datagrams"));
    var labels =
        new OverlayService.LocalLabels(
            PeerLabels.NONE.withName(options.config.getString("kaiku.node.name")).name(),
            protocols.peerExchange().dataCentre(),
            protocols.identify().agentVersion());
    var site = new LocalSiteStatus(handle, protocols);
    metricRemovers.add(site::close);
    this.overlayService =
        new OverlayService(
            handle,
            pubSub,
            protocols.overlay().orElseGet(ReportRouterModule::new),
            labels,
            site::report,
            topics::sampleDelaysMs,
            protocols.peerExchange().directory()::size);
    this.observations =
        new Observations(
            peerTag,
            labels.dataCentre(),
            new OperationReporter(
                overlayService.operations(),
                topic -> pubSub.isPublic(DeadLetterRecord.originOf(topic)),
                dataCentres::of));
    metricRemovers.add(observations::stop);
    this.overlay = new OverlayMonitor(overlayService, topics, config);
    this.directPeers =
        SeedDialer.start(
            handle,
            config,
            pubSub.settings().direct().stream().map(List::of).toList(),
            (hasPeers, identified) -> {});

    durable.followTopics(topics);
    metricRemovers.add(topics::removeMetrics);
    metricRemovers.add(new DataCentreMetrics(handle, dataCentres)::close);
    addGauge(
        MetricNames.DHT_SERVERS,
        Map.of("peer", peerTag),
        () -> protocols.dhts().values().stream().mapToInt(KademliaModule::routingTableSize).sum());
    awaitPeersBeforePublishing(pubSub);
    // The actors can also end without a stop, as when the application terminates their system.
    var unused =
        handle
            .stopped()
            .whenComplete(
                (done, failure) -> {
                  if (failure != null) {
                    ApiFutures.runCallback(durable.module()::close);
                    var unusedReports = protocols.traffic().stop();
                  }
                });
  }

  /**
   * Makes a publish without subscribers wait while the peer joins its network. That ends shortly
   * after the first seed has connected, or when all seeds have failed.
   */
  private void awaitPeersBeforePublishing(PubSub pubSub) {
    pubSub.expectPeers(true);
    Runnable joined = () -> pubSub.expectPeers(false);
    var unused =
        seeds
            .first()
            .whenComplete(
                (seed, failure) -> {
                  if (failure == null) {
                    var unusedTimer = handle.tools().alarms().in(DISCOVERY_GRACE_MS, joined);
                  } else {
                    joined.run();
                  }
                });
  }

  public ActorSystem<?> system() {
    return shared.system();
  }

  public PeerHandle handle() {
    return handle;
  }

  public boolean hasTemporaryIdentity() {
    return hasTemporaryIdentity;
  }

  public PeerProtocols protocols() {
    return protocols;
  }

  public SeedDialer seeds() {
    return seeds;
  }

  public DataCentreResolver dataCentres() {
    return dataCentres;
  }

  public TopicManager topics() {
    return topics;
  }

  public DatagramProtocols datagrams() {
    return datagrams;
  }

  public DurableRuntime durable() {
    return durable;
  }

  public Observations observations() {
    return observations;
  }

  public Services services() {
    return Objects.requireNonNull(services);
  }

  public ResumeSettings resumeSettings() {
    return resumeSettings;
  }

  public PeerResumption resumption() {
    return Objects.requireNonNull(resumption);
  }

  public OverlayMonitor overlay() {
    return overlay;
  }

  public OverlayService overlayService() {
    return overlayService;
  }

  public AssumedNames assumedNames() {
    return assumedNames;
  }

  /** Records the names whose spelling is assumed, and checks some topics against them. */
  public void assumeNames(Map<List<String>, String> variables, Collection<String> usedTopics) {
    variables.forEach(assumedNames::add);
    usedTopics.forEach(assumedNames::checkTopic);
  }

  public DurableModule durableModule() {
    return durable.module();
  }

  /** Calls {@link DurableRuntime#keeperProblem}. */
  public Optional<String> keeperProblem() {
    return durable.keeperProblem();
  }

  public NatTraversal nat() {
    return protocols.nat();
  }

  /** Returns what the peer knows about border nodes. */
  public BorderStatus borderStatus() {
    return protocols.border().status();
  }

  /** Returns the modules that the application has added. */
  public List<ProtocolModule<?>> customModules() {
    return protocols.custom();
  }

  /** Returns the certificate and the policy of the peer, if it is a service. */
  public Optional<TrustModule> trust() {
    return protocols.trust();
  }

  /** Returns whether the peer knows the data centre of any peer. */
  public boolean knowsDataCentres() {
    return dataCentres.isAnyKnown();
  }

  /** Returns whether another peer is a seed of this one, and no peer has accepted it. */
  public boolean isIsolated() {
    return seeds.isIsolated();
  }

  /** Returns whether any host may join the network of the peer. */
  public boolean isOpen() {
    return handle.isOpen();
  }

  /** Returns whether the peer has only a line to a neighbour, so that its stop can take minutes. */
  public boolean hasNeighbour() {
    return links.hasNeighbour();
  }

  /** Returns whether the peer publishes through an uplink. */
  public boolean isDevice() {
    return protocols.uplink().isDevice();
  }

  /** Calls {@link Observations#install}. */
  public Registration observe(BusObserver observer) {
    return observations.install(observer);
  }

  /**
   * Creates the peer's services, which {@link #stop} then drains. See {@link Services} for the
   * arguments.
   */
  public void startServices(
      Function<PeerId, CompletionStage<?>> dial, Supplier<CompletionStage<?>> bootstrap) {
    resumption =
        new PeerResumption(
            resumeSettings, handle.swarm(), handle.tools(), counters("resume"), dial);
    // The actors can also end without a stop.
    var unused = handle.stopped().whenComplete((done, failure) -> resumption().stop());
    services =
        new Services(
            servicesSettings,
            handle,
            resumption(),
            protocols.directory(),
            counters("calls_and_groups"),
            dial,
            bootstrap);
  }

  /** Returns the event counters of a module, which are removed when the peer stops. */
  public Counters counters(String module) {
    return counters.computeIfAbsent(
        module, name -> Metrics.events(Metrics.peerTag(handle.id()), name));
  }

  /** Registers a gauge until the peer stops. */
  public void addGauge(String name, Map<String, String> tags, LongSupplier value) {
    metricRemovers.add(Metrics.gauge(name, tags, value));
  }

  /**
   * Drains the topics, then stops the actors, then releases the threads. Idempotent.
   *
   * @param callerBlocks whether the calling thread will wait for the result
   */
  public CompletionStage<Done> stop(boolean callerBlocks) {
    return stop(callerBlocks, closeTimeoutMs);
  }

  /** Stops a peer whose handlers have had their time, and waits only for the last publishes. */
  CompletionStage<Done> stopDrained() {
    return stop(false, Math.min(closeTimeoutMs, LAST_PUBLISHES_MS));
  }

  private CompletionStage<Done> stop(boolean callerBlocks, long drainTimeoutMs) {
    if (stopping.compareAndSet(false, true)) {
      overlay.stop();
      durable.onShutdown();
      Services calls = services();
      var unused =
          drainHandlers(callerBlocks, drainTimeoutMs)
              .thenCompose(drained -> links.drain(handle))
              .thenCompose(
                  drained -> {
                    topics.close();
                    durable.candidates().forEach(DurableRuntime.Candidate::abort);
                    calls.stop();
                    return resumption().drain(flushTimeoutMs);
                  })
              .thenCompose(drained -> durable.module().resign())
              .thenCompose(
                  resigned -> {
                    seeds.stop();
                    directPeers.stop();
                    datagrams.stop();
                    return handle.stop();
                  })
              .handle((done, failure) -> done)
              .thenCompose(
                  done ->
                      protocols
                          .traffic()
                          .stop()
                          .toCompletableFuture()
                          .completeOnTimeout(null, FINAL_REPORTS_MS, TimeUnit.MILLISECONDS))
              .thenCompose(
                  done -> {
                    dataCentres.stop();
                    return release(durable.module(), shared);
                  })
              .whenComplete(
                  (done, failure) -> {
                    counters.values().forEach(Counters::remove);
                    metricRemovers.forEach(Runnable::run);
                    ApiFutures.runCallback(() -> stopped.complete(Done.getInstance()));
                  });
    }
    return ContextFuture.of(stopped.copy());
  }

  /**
   * Ends all services, consumers and subscriptions within the shutdown timeout, and waits for
   * pending publishes. The peer can still publish and call afterwards. It may be called again.
   */
  public CompletableFuture<Void> drainHandlers(boolean callerBlocks) {
    return drainHandlers(callerBlocks, closeTimeoutMs);
  }

  private CompletableFuture<Void> drainHandlers(boolean callerBlocks, long timeoutMs) {
    Thread caller = Thread.currentThread();
    Deadline deadline = Deadline.inMs(timeoutMs);
    LongSupplier remainingMs =
        () -> Math.max(0, Math.ceilDiv(deadline.remainingNanos(), 1_000_000));
    // Calls and durable consumers end first, because their handlers may publish. They get half of
    // the time. Stored events are gossiped before the topics drain, and the topics' handlers may
    // store more.
    return CompletableFuture.allOf(
            services().drain(), durable.stopHandlers(callerBlocks ? caller : null))
        .thenCompose(ended -> topics.whenDecided())
        .thenCompose(decided -> durable.module().whenIdle())
        .completeOnTimeout(null, timeoutMs / 2, TimeUnit.MILLISECONDS)
        .thenCompose(served -> topics.drain(caller, callerBlocks, remainingMs.getAsLong()))
        .thenCompose(
            drained ->
                durable
                    .module()
                    .whenIdle()
                    .completeOnTimeout(null, remainingMs.getAsLong(), TimeUnit.MILLISECONDS));
  }

  /** Returns whether stopping waits for this thread, which therefore cannot wait for the stop. */
  public boolean stopWaitsFor(Thread thread) {
    if (thread.isVirtual()) {
      return thread.getName().equals(StreamThreads.NAME);
    }
    if (thread.getClass().getSimpleName().equals("FastThreadLocalThread")) {
      return thread.getName().startsWith("kaiku-"); // One of Kaiku's Netty event loops.
    }
    // An ActorSystem installs its own exception handler on every thread that it creates.
    return shared.ownsSystem()
        && system().classicSystem() instanceof ExtendedActorSystem classic
        && classic.threadFactory() instanceof MonitorableThreadFactory threads
        && threads.exceptionHandler().equals(thread.getUncaughtExceptionHandler());
  }
}
