package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.actor.DeliveryPipeline.Credit;
import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubCommand.Publish;
import io.kaiku.gossipsub.core.GossipsubCommand.SendCompleted;
import io.kaiku.gossipsub.core.GossipsubCommand.SendOutcome;
import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubConfig;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.GossipsubTimer;
import io.kaiku.gossipsub.core.NetworkStatus;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Observer;
import io.kaiku.node.carrier.LinkCarrier;
import io.kaiku.node.carrier.LinkConfig;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.CarrierEvent;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.MachineActor;
import io.kaiku.node.protocol.MachineShell;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.javadsl.ActorContext;

/**
 * Connects one instance of the {@link Gossipsub} router to the streams of remote peers and to
 * {@link PubSub}. It turns requests into commands and performs the router's events.
 */
final class GossipsubActorAdapter
    implements MachineShell<
            GossipsubModule.Request, GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent>,
        TopicReconciler.Listener {
  /** A no-op flow-control credit, for the steps that no remote peer has caused. */
  private static final Credit NO_CREDIT = new Credit(() -> {});

  private static final long BACKPRESSURE_POLL_MS = 10;
  private static final long SAVE_MARKS_INTERVAL_MS = 10_000;

  private final PubSub pubSub;
  private final ProtocolContext context;
  private final Tools tools;
  private final Carrier.Host<Rpc> host;
  private final MachineActor.Driver<GossipsubCommand> driver;

  /**
   * The router. Each step holds the router's monitor, so that other threads can call {@link
   * #stateOf}.
   */
  private final Gossipsub router;

  private final LinkCarrier<Rpc> carrier;
  final RouterMetrics metrics;
  private final OrderingMetrics orderingMetrics;
  private final DeliveryPipeline pipeline;
  private final TopicReconciler topics;
  private final PeerExchangeDialer peerExchange;
  private final MeshTagger meshTagger;

  /** The flow-control credits of forwarded RPCs, by the peer whose send queue must drain first. */
  private final Map<PeerId, List<Credit>> withheld = new HashMap<>();

  final ActorRef<GossipsubModule.Request> self;

  /** The flow-control credit of the RPC that is being handled. */
  private Credit credit = NO_CREDIT;

  /** The size limit for RPCs, which grows with the largest topic. */
  private int maxRpcBytes;

  /** The snapshot that the router has. */
  private Authorizer authorizer = Authorizer.LISTS_ONLY;

  private long topicsVersion = -1;
  private long marksSavedMs;
  private boolean started;
  private boolean expectingPeers;
  private boolean shuttingDown;

  GossipsubActorAdapter(PubSub pubSub, Incarnation<GossipsubCommand, Rpc> incarnation) {
    GossipsubSettings settings = pubSub.settings();
    GossipsubConfig config = settings.router();
    ActorContext<?> actor = incarnation.actor();
    this.pubSub = pubSub;
    this.host = incarnation.host();
    this.driver = incarnation.driver();
    this.context = host.context();
    this.tools = context.tools();
    this.self = actor.getSelf().unsafeUpcast();
    this.maxRpcBytes = settings.maxRpcBytes();
    this.metrics =
        new RouterMetrics(context.localPeer(), tools, pubSub.counters(), pubSub.duplicates);
    this.orderingMetrics = new OrderingMetrics(context.localPeer(), tools, pubSub.counters());
    this.pipeline =
        new DeliveryPipeline(
            pubSub, tools, metrics, actor.getExecutionContext(), this::completeValidation);

    this.carrier =
        new LinkCarrier<>(
            LinkConfig.of(Gossipsub.PROTOCOLS, maxRpcBytes),
            new RpcStreamCodec(pubSub, pipeline::dropIfDuplicate));
    this.router =
        new Gossipsub(
            context.localPeer(),
            config,
            new LiveNetworkStatus(),
            new SplittableRandom(tools.random().nextLong()),
            pubSub.retained);
    if (pubSub.retained == null) {
      SequenceNumberStore.read(tools.notes(), router.retained().seen());
      pubSub.retained = router.retained();
    }
    this.topics = new TopicReconciler(pubSub.topics, config.topicDefaults(), incarnation, this);
    this.peerExchange = new PeerExchangeDialer(context, actor.getExecutionContext());
    this.meshTagger = new MeshTagger(context.swarm()::value);
    pubSub.attach(this);
    self.tell(new GossipsubModule.Start());
  }

  @Override
  public Machine<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> machine() {
    return (in, nowMs, out) -> {
      boolean heartbeat = in instanceof In.Fired(var timer) && timer == GossipsubTimer.HEARTBEAT;
      long startNanos = heartbeat ? System.nanoTime() : 0;
      synchronized (router) {
        // A neighbour's input must not overtake the credential by which it was admitted.
        if (isAuthorizerStale() && !(in instanceof In.Do(GossipsubCommand.Authorize newest))) {
          router.handle(new In.Do<>(refreshAuthorizer()), nowMs, out);
        }
        router.handle(in, nowMs, out);
      }
      if (topicsVersion != router.topicsVersion()) {
        topicsVersion = router.topicsVersion();
        pubSub.usage().onChanged();
      }
      if (heartbeat) {
        afterHeartbeat(nowMs);
        metrics.heartbeatNanos.accept(System.nanoTime() - startNanos);
      }
    };
  }

  @Override
  public Carrier<Rpc> carrier() {
    return carrier;
  }

  @Override
  public List<String> protocols() {
    return Gossipsub.PROTOCOLS;
  }

  @Override
  public void asked(GossipsubModule.Request request) {
    switch (request) {
      case GossipsubModule.Start() -> start();
      case GossipsubModule.Wake() -> {
        if (started) {
          wake();
        }
      }
      case GossipsubModule.Execute(var command, Runnable onDequeued) -> {
        onDequeued.run();
        driver.command(command);
      }
      case GossipsubModule.Shutdown(Runnable flushed) -> shutDown(flushed);
    }
  }

  @Override
  public void emitted(GossipsubEvent event) {
    switch (event) {
      case GossipsubEvent.Validate request -> pipeline.validate(request, credit);
      case GossipsubEvent.Delivered delivered ->
          pipeline.deliver(delivered, delivered.from().equals(context.localPeer()));
      case GossipsubEvent.Ordering(OrderingEvent output) -> emitted(output);
      case GossipsubEvent.Missed(String topic, int count) -> pipeline.missed(topic, count);
      case GossipsubEvent.Dispatched(var batch, boolean held) ->
          pubSub.batches.onDispatched(batch, held);
      case GossipsubEvent.Published result -> pubSub.completePublish(result);
      case GossipsubEvent.PublishRejected result -> pubSub.completePublish(result);
      case GossipsubEvent.PublishIsolated result -> pubSub.completePublish(result);
      case GossipsubEvent.PublishLost result -> pubSub.completePublish(result);
      case GossipsubEvent.Flushed() -> {
        if (!pubSub.publishQueue.hasUnsubmitted()) { // otherwise a Wake is in the mailbox
          leaveAllTopics();
        }
      }
      case GossipsubEvent.Unclaimed(String topic, int events) -> metrics.onUnclaimed(topic, events);
      case GossipsubEvent.IDontWantReceived(PeerId from, Bytes id) -> carrier.cancel(from, id);
      case GossipsubEvent.Backpressure(PeerId busyPeer) -> withholdCredit(busyPeer);
      case GossipsubEvent.PartialReceived(PeerId from, var part) -> pubSub.onPartial(from, part);
      case GossipsubEvent.TopicChanged changed -> {
        TopicState state = stateOf(changed.topic());
        pubSub.watchers.update(state);
        meshTagger.update(state.topic(), state.meshPeers());
      }
      case GossipsubEvent.PeersExchanged(PeerId from, var topic, var peers) ->
          peerExchange.dial(from, peers);
      case GossipsubEvent.Dropped dropped -> metrics.onDropped(dropped);
    }
  }

  private void emitted(OrderingEvent event) {
    switch (event) {
      case OrderingEvent.Deliver events ->
          pipeline.deliver(events, events.from().equals(context.localPeer()));
      case OrderingEvent.Missed(var stream, long count) -> pubSub.events.missed(stream, count);
      case OrderingEvent.Verify(long ticket, var batches) ->
          pipeline.verify(
              batches,
              authentic -> commandLater(new GossipsubCommand.CompleteRepair(ticket, authentic)));
      case OrderingEvent.SendCopies(var batch) -> pubSub.batches.sendCopies(batch);
      case OrderingEvent.CopiesStarted started -> orderingMetrics.onCopiesStarted(started);
      case OrderingEvent.Unconfirmed unconfirmed -> orderingMetrics.onUnconfirmed(unconfirmed);
      case OrderingEvent.Counted counted -> orderingMetrics.count(counted);
    }
  }

  /**
   * Returns an observer that records metrics and refreshes the state of watched topics. The refresh
   * is needed because the router reports changes only for the topics that it uses.
   */
  @Override
  public Observer<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> observer() {
    Set<String> watched = pubSub.watchers.watchedTopics();
    return metrics.and(
        (in, effects, nowMs) -> {
          if (in instanceof In.PeerDown(PeerId peer)) {
            pubSub.remoteDataCentres.remove(peer);
            watched.forEach(this::refreshState);
          } else if (in instanceof In.Received(var from, Rpc rpc)) {
            if (!rpc.extensions().isEmpty()
                && rpc.extensions().getFirst() instanceof Extension.Hello) {
              pubSub.remoteDataCentres.compute(
                  from, (peer, old) -> router.remoteDataCentreOf(peer));
            }
            for (SubOpts subscription : rpc.subscriptions()) {
              if (watched.contains(subscription.topic())) {
                refreshState(subscription.topic());
              }
            }
          }
        });
  }

  @Override
  public void received(Runnable handle, Runnable taken) {
    var current = new Credit(taken);
    credit = current;
    try {
      handle.run();
    } finally {
      credit = NO_CREDIT;
      current.release();
    }
  }

  @Override
  public void carried(PeerId peer, CarrierEvent event) {
    if (event.key() instanceof Bytes id) {
      // If an acknowledgement was due, a written copy has ended with its connection.
      if (event instanceof CarrierEvent.Received
          || (event instanceof CarrierEvent.Written && carrier.sendsNoAcks(peer))) {
        pubSub.rebroadcasts.onCopy(id, event instanceof CarrierEvent.Received);
      }
      driver.command(new SendCompleted(peer, id, outcomeOf(event)));
    }
  }

  private static SendOutcome outcomeOf(CarrierEvent event) {
    return switch (event) {
      case CarrierEvent.Received received -> SendOutcome.ACKNOWLEDGED;
      case CarrierEvent.Written written -> SendOutcome.WRITTEN;
      case CarrierEvent.Lost lost ->
          switch (lost.cause()) {
            case CANCELLED -> SendOutcome.ACKNOWLEDGED; // the peer has sent IDONTWANT
            case DISCONNECTED -> SendOutcome.DISCONNECTED;
            case OVERFLOW -> SendOutcome.OVERFLOW;
            case EXPIRED -> SendOutcome.EXPIRED;
          };
    };
  }

  @Override
  public void rerouted(PeerId peer) {
    driver.command(new GossipsubCommand.ResendSubscriptions(peer));
  }

  @Override
  public void violated(PeerId peer, MalformedException cause) {
    tools.counters().count("malformed");
  }

  @Override
  public void stopped() {
    pipeline.close();
    metrics.close();
    orderingMetrics.close();
    meshTagger.close();
    pubSub.detach(this);
    if (shuttingDown) {
      pubSub.terminate();
    }
  }

  @Override
  public void configure(String topic, TopicConfig config, boolean joined) {
    if (config.maxDataBytes() > maxRpcBytes - GossipsubSettings.ENVELOPE_BYTES) {
      maxRpcBytes = config.maxDataBytes() + GossipsubSettings.ENVELOPE_BYTES;
      carrier.resize(LinkConfig.of(Gossipsub.PROTOCOLS, maxRpcBytes));
    }
    pipeline.configure(topic, config, joined);
  }

  @Override
  public void refreshState(String topic) {
    pubSub.watchers.update(stateOf(topic));
  }

  /** Returns the state of a topic. Thread-safe; waits for at most one step of the router. */
  TopicState stateOf(String topic) {
    synchronized (router) {
      return new TopicState(
          topic,
          router.hasJoined(topic),
          router.peersOf(topic),
          router.meshOf(topic),
          router.partialPeersOf(topic));
    }
  }

  /** Returns the states of all topics in use. Thread-safe, like {@link #stateOf}. */
  List<TopicState> usedTopics() {
    List<String> names;
    synchronized (router) {
      names = router.usedTopics();
    }
    return names.stream().map(this::stateOf).toList();
  }

  /**
   * Restores the application's state in the router. This runs through the mailbox, so that the send
   * outcomes which were left there before the actor restarted are applied before anything is
   * resent.
   */
  private void start() {
    if (started) {
      return;
    }
    started = true;
    pubSub.appScores.forEach(
        (peer, score) -> driver.command(new GossipsubCommand.SetAppScore(peer, score)));
    List<Publish> unfinished = pubSub.publishQueue.pollAll();
    applyExpectedPeers();
    topics.reconcileAll();
    driver.command(new GossipsubCommand.ResumePublishing());
    unfinished.stream().filter(pubSub.publishQueue::isUnfinished).forEach(driver::command);
    wake();
  }

  private void wake() {
    pubSub.clearWakeFlag();
    // Poll the publishes before the topic changes, so that every change that preceded a publish
    // reaches the router before that publish.
    Publish publish = pubSub.publishQueue.poll();
    if (isAuthorizerStale()) {
      driver.command(refreshAuthorizer());
    }
    applyExpectedPeers();
    List<String> changed = pubSub.topics.pollChanged();
    if (!changed.isEmpty()) {
      topics.reconcile(changed);
    }
    if (publish != null) {
      // The router delivers a device's message only in a joined topic, and the device gets a
      // confirmation.
      for (GossipMessage message : publish.messages()) {
        if (message.from() != null && !pubSub.self.bytes().equals(message.from())) {
          topics.applyNow(message.topic());
        }
      }
      driver.command(publish);
    }
    if (pubSub.draining && !topics.hasLeftAll()) {
      driver.command(new GossipsubCommand.AwaitFlush());
    }
  }

  @SuppressWarnings("ReferenceEquality") // A change makes a new instance.
  private boolean isAuthorizerStale() {
    return authorizer != pubSub.authorizer();
  }

  private GossipsubCommand refreshAuthorizer() {
    authorizer = pubSub.authorizer();
    return new GossipsubCommand.Authorize(authorizer);
  }

  private void applyExpectedPeers() {
    if (expectingPeers != pubSub.expectingPeers) {
      expectingPeers = !expectingPeers;
      driver.command(new GossipsubCommand.ExpectPeers(expectingPeers));
    }
  }

  private void completeValidation(ValidationResult result, long ticket) {
    commandLater(new GossipsubCommand.CompleteValidation(ticket, result));
  }

  /** Passes a command from any thread. It is discarded after a restart, when tickets are reused. */
  private void commandLater(GossipsubCommand command) {
    host.step(() -> driver.command(command));
  }

  private void afterHeartbeat(long nowMs) {
    pipeline.heartbeat();
    orderingMetrics.onHeartbeat(router.orderingUsage());
    pubSub.scores = Collections.unmodifiableMap(router.scores());
    metrics.onScores(pubSub.scores, pubSub.settings().router().score().thresholds());
    if (nowMs - marksSavedMs >= SAVE_MARKS_INTERVAL_MS) {
      marksSavedMs = nowMs;
      SequenceNumberStore.write(tools.notes(), router.retained().seen());
    }
  }

  private void withholdCredit(PeerId busyPeer) {
    if (withheld.isEmpty()) {
      host.stepLater(BACKPRESSURE_POLL_MS, this::releaseCredits);
    }
    credit.retain();
    withheld.computeIfAbsent(busyPeer, unused -> new ArrayList<>()).add(credit);
  }

  private void releaseCredits() {
    for (var entries = withheld.entrySet().iterator(); entries.hasNext(); ) {
      var entry = entries.next();
      if (!carrier.isBusy(entry.getKey())) {
        entry.getValue().forEach(Credit::release);
        entries.remove();
      }
    }
    if (!withheld.isEmpty()) {
      host.stepLater(BACKPRESSURE_POLL_MS, this::releaseCredits);
    }
  }

  /** Stops receiving. Subscribers still get the messages in their buffers. */
  private void leaveAllTopics() {
    if (!topics.hasLeftAll()) {
      pipeline.beginShutdown(topics.topics());
      topics.leaveAll();
      // The router delivers what waits behind gaps in a later step than the current one.
      host.step(
          () -> {
            var unused = pubSub.events.drain().thenRun(pubSub::completeSubscribers);
          });
    }
  }

  /**
   * Sends the publishes that were already admitted, leaves all topics and flushes the send queues.
   */
  private void shutDown(Runnable flushed) {
    shuttingDown = true;
    pubSub.batches.close();
    pubSub.publishQueue.close();
    start();
    wake();
    driver.command(new GossipsubCommand.FinishPublishing());
    leaveAllTopics();
    SequenceNumberStore.write(tools.notes(), router.retained().seen());
    carrier.flush(flushed);
  }

  /**
   * Implements the router's view of the network, with data from the send queues of {@link
   * LinkCarrier} and from the swarm.
   */
  private final class LiveNetworkStatus implements NetworkStatus {
    @Override
    public long roundTripMs(PeerId peer) {
      return carrier.roundTripMs(peer);
    }

    @Override
    public boolean isSlow(PeerId peer) {
      return carrier.isSlow(peer);
    }

    @Override
    public boolean isLimited(PeerId peer) {
      return carrier.isLimited(peer);
    }

    @Override
    public Bytes signedRecord(PeerId peer) {
      return context.swarm().signedRecord(peer);
    }

    @Override
    public boolean isBusy(PeerId peer) {
      return carrier.isBusy(peer);
    }

    @Override
    public long queuedBytes(PeerId peer, Bytes messageId) {
      return carrier.queuedBytes(peer, messageId);
    }

    @Override
    public int queueCost(int bytes) {
      return Math.max(LinkCarrier.MIN_FRAME_COST, bytes);
    }

    @Override
    public boolean hasRoom(List<PeerId> peers) {
      return carrier.hasRoom(peers);
    }

    @Override
    public long ackTimeoutMs(PeerId peer) {
      return carrier.patienceMs(peer, pubSub.settings().router().timing().minAckTimeoutMs());
    }

    @Override
    public boolean hasConnections() {
      return !context.swarm().peers().isEmpty();
    }

    @Override
    public boolean isIsolated() {
      return pubSub.isIsolated();
    }

    @Override
    public boolean expectsSubscriber(String topic) {
      return pubSub.usage().expectsSubscriber(topic);
    }

    @Override
    public Map<String, Boolean> dataCentres() {
      return pubSub.dataCentres.get();
    }
  }
}
