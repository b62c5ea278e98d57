package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.Mesh.Member;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.ordering.StreamDelivery;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.Extension.PushMode;
import io.kaiku.gossipsub.core.rpc.Extension.Served;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The gossipsub router of one peer (v1.0 to v1.3), as a pure state machine that dispatches each
 * input to one of its components.
 *
 * <p>{@link SubscriptionHandler} tracks the subscribers of each topic. {@link Mesh} and {@link
 * ChokeManager} select among them, using the scores of {@link PeerScorer}. Messages enter through
 * {@link MessageIntake} or {@link Publisher}, and leave through {@link MessageForwarder}. {@link
 * GossipEmitter} and {@link IWantScheduler} recover the messages that were not pushed. {@link
 * StreamDelivery} puts the batches of event streams in order, and repairs their gaps.
 */
public final class Gossipsub
    implements Machine<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> {
  /**
   * The supported protocol ids, most preferred first. The {@code /kaiku} id is the standard
   * protocol plus hop-by-hop acknowledgements.
   */
  public static final List<String> PROTOCOLS =
      List.of(
          "/kaiku/meshsub/1.3.0",
          "/meshsub/1.3.0",
          "/meshsub/1.2.0",
          "/meshsub/1.1.0",
          "/meshsub/1.0.0");

  final RouterContext context;
  final Mesh mesh;
  final IWantScheduler iwants;
  private final PartialMessages partials;
  private final GossipEmitter gossip;
  private final ChokeManager choker;
  private final MessageForwarder forwarder;
  private final SubscriptionHandler subscriptions;
  private final OrderingAdapter streams;
  private final StreamDelivery ordering;
  private final Publisher publisher;
  private final MessageIntake messages;
  private boolean heartbeatStarted;
  private long opportunisticGraftMs;

  /** The state that a router passes to its successor after a crash. */
  public static final class RetainedState {
    final DataCentreAcks dataCentreAcks;
    final StreamDelivery.State ordering;
    private final SeenMessages seen;
    private final PublishTracker publishes = new PublishTracker();

    RetainedState(PeerId self, GossipsubConfig config, long salt) {
      this.ordering = new StreamDelivery.State(self, config.ordering());
      this.seen = new SeenMessages(config, salt);
      this.dataCentreAcks = new DataCentreAcks(config.timing().minAckTimeoutMs());
    }

    public SeenMessages seen() {
      return seen;
    }

    public PublishTracker publishes() {
      return publishes;
    }
  }

  /** Creates a router without peers and topics. */
  public Gossipsub(
      PeerId self, GossipsubConfig config, NetworkStatus network, RandomGenerator random) {
    this(self, config, network, random, null);
  }

  /**
   * Creates a router that replaces a crashed one. It does not deliver messages again, and continues
   * the unfinished publishes after {@link GossipsubCommand.ResumePublishing}.
   *
   * @param inherited the {@link #retained} state of the predecessor; null if there is none
   */
  public Gossipsub(
      PeerId self,
      GossipsubConfig config,
      NetworkStatus network,
      RandomGenerator random,
      @Nullable RetainedState inherited) {
    this.context = new RouterContext(self, config, network, random, inherited);
    this.partials = new PartialMessages(context);
    this.gossip = new GossipEmitter(context, partials);
    this.iwants = new IWantScheduler(context);
    this.mesh = new Mesh(context, gossip);
    this.choker = new ChokeManager(context, mesh);
    this.forwarder = new MessageForwarder(context, gossip, partials);
    this.streams = new OrderingAdapter(context);
    this.ordering = new StreamDelivery(self, config.ordering(), context.retained.ordering, streams);
    this.subscriptions = new SubscriptionHandler(context, mesh, partials, ordering);
    this.publisher = new Publisher(context, forwarder, ordering, inherited != null);
    this.messages = new MessageIntake(context, iwants, forwarder, choker, ordering);
  }

  /** Returns the RPC that announces extensions, which must open every v1.3 substream. */
  public static Optional<Rpc> hello(String protocol, String dataCentre) {
    boolean kaiku = protocol.equals(PROTOCOLS.getFirst());
    var hello = new Extension.Hello(true, !kaiku, kaiku ? dataCentre : null, kaiku);
    return minorVersionOf(protocol) < 3
        ? Optional.empty()
        : Optional.of(Rpc.ofExtensions(Priority.CONTROL, List.of(hello)));
  }

  /** Returns the minor version of a gossipsub protocol id, such as 2 for {@code /meshsub/1.2.0}. */
  static int minorVersionOf(String protocol) {
    return protocol.charAt(protocol.length() - 3) - '0';
  }

  @Override
  public void handle(
      In<GossipsubCommand, Rpc, GossipsubTimer> in,
      long nowMs,
      Outbox<Rpc, GossipsubTimer, GossipsubEvent> out) {
    context.nowMs = nowMs;
    context.out.begin(out);
    startHeartbeat();
    publisher.beginStep();
    switch (in) {
      case In.Received(var from, var rpc) -> handleRpc(from, rpc);
      case In.Do(var command) -> handleCommand(command);
      case In.Fired(var timer) -> handleTimer(timer);
      case In.PeerUp(var peer, var link) -> addPeer(peer, link);
      case In.PeerDown(var peer) -> removePeer(peer);
      case In.Unreachable(var publisher, var reason) -> {} // a repair has dialed it
      default -> throw in.unexpected();
    }
    if (!context.topics.changed().isEmpty()) {
      for (LocalTopic topic : context.topics.changed()) {
        ordering.onSubscribersChanged(topic.name, publisher.heldMs(topic));
        publisher.sendHeld(topic);
        choker.updateFeeds(topic);
      }
      gossip.gossipToGrafted();
      context.topics.reportChanges(context.out);
    }
    context.out.flush();
    publisher.endStep();
    streams.flush();
  }

  /** Returns whether the router has joined a topic. */
  public boolean hasJoined(String topic) {
    return context.topics.joined(topic) != null;
  }

  /** Returns the mesh peers of a topic, in the order in which they were grafted. */
  public List<PeerId> meshOf(String topic) {
    LocalTopic local = context.topics.get(topic);
    return local == null ? List.of() : local.mesh.stream().map(member -> member.peer.id).toList();
  }

  /** Returns the connected peers that subscribe to a topic. */
  public List<PeerId> peersOf(String topic) {
    return NeighbourTable.ids(context.peers.select(context.subscribersOf(topic), peer -> true));
  }

  /** Returns the topics that are joined, or have recently been published to. */
  public List<String> usedTopics() {
    return context.topics.all().stream().map(topic -> topic.name).toList();
  }

  /** Returns a number that changes with the {@link #usedTopics}, their joins and subscribers. */
  public long topicsVersion() {
    return context.topics.version();
  }

  /** Returns the subscribers of a topic that exchange partial messages with this peer. */
  public List<PeerId> partialPeersOf(String topic) {
    LocalTopic local = context.topics.get(topic);
    return local == null || !local.config.partial()
        ? List.of()
        : NeighbourTable.ids(
            context.peers.select(local.peers, peer -> partials.supportsPartial(local, peer)));
  }

  /** Returns the data centre of a neighbour if it is another than the local one, or else null. */
  public @Nullable String remoteDataCentreOf(PeerId peer) {
    Neighbour neighbour = context.peers.get(peer);
    return neighbour != null && neighbour.remote ? neighbour.dataCentre : null;
  }

  /** Returns the scores of the connected peers that are slow or have a non-zero score. */
  public Map<PeerId, Score> scores() {
    Map<PeerId, Score> scores = new LinkedHashMap<>();
    for (Neighbour peer : context.peers.all()) {
      if (peer.score() != 0 || peer.slow) {
        scores.put(peer.id, context.scorer.scoreOf(peer));
      }
    }
    return scores;
  }

  /** Returns the size of the state of event streams. */
  public StreamDelivery.Usage orderingUsage() {
    return ordering.usage();
  }

  /** Returns the state to pass to the router that replaces this one after a crash. */
  public RetainedState retained() {
    return context.retained;
  }

  private void handleCommand(GossipsubCommand command) {
    switch (command) {
      case GossipsubCommand.CompleteValidation(var ticket, var result) ->
          messages.completeValidation(ticket, result);
      case GossipsubCommand.CompleteRepair(long ticket, boolean authentic) ->
          ordering.onVerified(ticket, authentic);
      case GossipsubCommand.RejectEvent(var topic, var author) ->
          messages.onEventRejected(topic, author);
      case GossipsubCommand.AcceptBatch(var batch) -> messages.onBatchAccepted(batch);
      case GossipsubCommand.RejectBatch(var batch) -> messages.onBatchRejected(batch);
      case GossipsubCommand.Publish publish -> publisher.publish(publish);
      case GossipsubCommand.SendCompleted send -> {
        publisher.onSendCompleted(send);
        if (send.id().equals(StreamControl.Repair.QUEUE_KEY)) {
          ordering.sendRepairs();
        }
      }
      case GossipsubCommand.ExpectPeers(boolean expected) -> publisher.expectPeers(expected);
      case GossipsubCommand.AwaitFlush() -> publisher.awaitFlush();
      case GossipsubCommand.ResumePublishing() -> publisher.resume();
      case GossipsubCommand.FinishPublishing() -> publisher.finish();
      case GossipsubCommand.SendPartial(var to, var part) -> partials.send(to, part);
      case GossipsubCommand.Configure(var topic, var config) ->
          subscriptions.configure(topic, config);
      case GossipsubCommand.Authorize(Authorizer authorizer) -> {
        Authorizer earlier = context.authorizer;
        context.authorizer = authorizer;
        subscriptions.onAuthorizerChanged(earlier);
        messages.onAuthorizerChanged();
      }
      case GossipsubCommand.Release(var topic) -> context.topics.release(topic);
      case GossipsubCommand.Subscribe(var topics) -> subscriptions.subscribe(topics);
      case GossipsubCommand.Unsubscribe(var topics) -> subscriptions.unsubscribe(topics);
      case GossipsubCommand.ResendSubscriptions(var peer) ->
          subscriptions.resendSubscriptions(peer);
      case GossipsubCommand.UnsubscribeAll() -> {
        messages.shutDown();
        subscriptions.unsubscribeAll();
      }
      case GossipsubCommand.SetAppScore(var peer, double score) -> {
        context.scorer.setAppScore(peer, score);
        Neighbour neighbour = context.peers.get(peer);
        if (neighbour != null) {
          context.scorer.recompute(neighbour);
        }
      }
    }
  }

  /**
   * Handles an RPC. Extensions and subscriptions are processed even for a graylisted peer, because
   * it sends them only once and its score may recover.
   */
  private void handleRpc(PeerId sender, Rpc rpc) {
    Neighbour from = context.peers.get(sender);
    if (from == null) {
      context.reportDrop(sender, DropReason.UNKNOWN_PEER, 1, "");
      return;
    }
    for (Extension extension : rpc.extensions()) {
      if (extension instanceof Extension.Hello hello) {
        // A link that was resumed may lead to a process of another release.
        from.streams = hello.streams() && hello.dataCentre() != null;
        from.digests = hello.digests();
        if (from.hello == null) {
          handleHello(from, hello);
        }
      }
    }
    Rpc.Control control = rpc.control();
    if (!rpc.subscriptions().isEmpty() || !control.graft().isEmpty()) {
      subscriptions.handleSubscriptions(from, rpc);
    }
    if (!from.meetsThreshold(context.thresholds.graylist())) {
      context.reportDrop(sender, DropReason.GRAYLISTED, 1, "");
      return;
    }
    for (GossipMessage message : rpc.messages()) {
      messages.handleMessage(from, message, from.kaiku ? rpc.served() : Served.EMPTY);
    }
    if (!control.isEmpty()) {
      control.prune().forEach(prune -> mesh.handlePrune(from, prune));
      forwarder.handleIDontWant(from, control.idontwant());
      iwants.handleIHave(from, control.ihave());
      gossip.handleIWant(from, control.iwant());
    }
    for (Extension extension : rpc.extensions()) {
      handleExtension(from, extension);
    }
    forwarder.applyBackpressure(from, rpc);
  }

  private void handleHello(Neighbour peer, Extension.Hello hello) {
    peer.hello = hello;
    String label = hello.dataCentre();
    String localLabel = context.config.dataCentre();
    if (label != null) {
      peer.kaiku = true;
      peer.dataCentre = label;
      peer.dataCentreMark = Served.markOf(label);
      peer.remote = !localLabel.isEmpty() && !label.isEmpty() && !localLabel.equals(label);
    }
    if (hello.test()) {
      context.out.send(
          peer.id, Rpc.ofExtensions(Priority.CONTROL, List.of(new Extension.TestExtension())));
    }
  }

  private void handleExtension(Neighbour from, Extension extension) {
    switch (extension) {
      case Served served -> {}
      case Extension.Hello hello -> {}
      case Extension.TestExtension test -> {}
      case StreamControl control -> {
        if (from.streams && from.meetsThreshold(context.thresholds.gossip())) {
          ordering.onControl(from.id, control);
        }
      }
      case Extension.Partial part -> partials.handlePartial(from, part);
      case Extension.Reached reached -> forwarder.handleReached(from, reached);
      case Extension.Feed(String name, PushMode push) -> {
        LocalTopic topic = context.topics.joined(name);
        Member member = topic == null ? null : topic.member(from);
        if (member != null) {
          member.outboundPush = push;
        }
      }
    }
  }

  private void addPeer(PeerId peer, PeerLink link) {
    removePeer(peer);
    PeerScorer.PeerStats stats = context.scorer.addPeer(peer, link.address(), context.nowMs);
    subscriptions.addPeer(
        context.peers.add(peer, link, context.config.direct().contains(peer), stats),
        link.protocol());
  }

  private void removePeer(PeerId peer) {
    Neighbour removed = context.peers.remove(peer);
    if (removed != null) {
      subscriptions.removePeer(removed);
      iwants.removePeer(removed);
      ordering.removePeer(peer);
      context.scorer.removePeer(removed);
    }
  }

  private void handleTimer(GossipsubTimer timer) {
    switch (timer) {
      case HEARTBEAT -> heartbeat(context.nowMs);
      case SEND_SUBSCRIPTIONS -> context.peers.all().forEach(subscriptions::sendSubscriptions);
      case FLUSH -> publisher.onFlushTimer();
      case FLUSH_RETRY -> publisher.onRetryTimer();
      case ACK_TIMEOUT -> publisher.onAckTimer();
      case SEND_REPAIRS -> {
        streams.onRepairTimer();
        ordering.sendRepairs();
      }
      case ORDERING -> {
        streams.onTick();
        ordering.tick();
      }
      case REPAIR -> {
        context.repairScheduled = false;
        gossip.flush();
        iwants.requestOverdue();
      }
    }
  }

  private void heartbeat(long nowMs) {
    GossipsubConfig.Timing timing = context.config.timing();
    context.peers.heartbeat(context.network, nowMs);
    iwants.heartbeat();
    context.scorer.heartbeat(context.peers.all(), nowMs);
    mesh.backoffs.expire(nowMs);
    messages.heartbeat();
    boolean opportunistic =
        nowMs - opportunisticGraftMs >= context.config.score().opportunisticMs();
    opportunisticGraftMs = opportunistic ? nowMs : opportunisticGraftMs;
    for (LocalTopic topic : context.topics.all()) {
      topic.bridgesStale = true;
      if (topic.joined) {
        mesh.maintain(topic, opportunistic);
        choker.heartbeat(topic);
      } else if (!topic.fanout.isEmpty()) {
        forwarder.maintainFanout(topic);
      }
    }
    publisher.heartbeat();
    gossip.heartbeat();
    if (!publisher.isPaused()) {
      ordering.retainTopics(this::hasJoined);
    }
    ordering.heartbeat();
    context.topics.expire(nowMs);
    context.out.after(timing.heartbeatMs(), GossipsubTimer.HEARTBEAT);
  }

  /** Schedules the first heartbeat at a random offset, so that peers do not run it in step. */
  private void startHeartbeat() {
    if (!heartbeatStarted) {
      heartbeatStarted = true;
      opportunisticGraftMs = context.nowMs;
      context.out.after(
          1 + context.random.nextLong(context.config.timing().heartbeatMs()),
          GossipsubTimer.HEARTBEAT);
    }
  }
}
