package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.actor.DeliveryPipeline.Credit;
import io.kaiku.gossipsub.actor.GossipsubModule.Begin;
import io.kaiku.gossipsub.actor.GossipsubModule.Farewell;
import io.kaiku.gossipsub.actor.GossipsubModule.Judged;
import io.kaiku.gossipsub.actor.GossipsubModule.Move;
import io.kaiku.gossipsub.actor.GossipsubModule.Wake;
import io.kaiku.gossipsub.actor.TopicTable.Wanted;
import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubCommand.Company;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.GossipsubTimer;
import io.kaiku.gossipsub.core.LinkStatus;
import io.kaiku.gossipsub.core.ScoreParams;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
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
import io.kaiku.node.protocol.Children;
import io.kaiku.node.protocol.MachineActor;
import io.kaiku.node.protocol.MachineShell;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.swarm.Swarm;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.jspecify.annotations.Nullable;

/** One incarnation of the router, between the links to other peers and local users. */
final class GossipsubShell
    implements MachineShell<
        GossipsubModule.Request, GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> {

  /** After so many publishes the router hears others. */
  private static final int PUBLISH_BATCH = 64;

  /** A batch of such fits into a link that has room; after larger ones it is looked at again. */
  private static final int SMALL_BYTES = 8 << 10;

  /** How often peers without room are looked at, in milliseconds. */
  private static final long RETRY_MS = 100;

  /** Topics are joined and left together with others, so that each peer is told in few RPCs. */
  private static final long GATHER_MS = 100;

  /** For what no peer has sent. */
  private static final Credit NO_CREDIT = new Credit(() -> {});

  /** How often a bridge that was stopped is looked at, and marks are saved, in milliseconds. */
  private static final long HOLD_MS = 10;

  private static final long SAVE_MS = 10_000;

  private final ProtocolContext context;
  private final TopicConfig defaults;
  private final ScoreParams scoring;
  private final RouterMetrics metrics;
  private final DuplicateFilter sieve;
  private final PubSub locals;
  private final Tools tools;
  private final ActorRef<GossipsubModule.Request> self;
  private final long incarnation;
  private final MachineActor.Driver<GossipsubCommand> driver;

  /** Each step holds its monitor, so that other threads can call {@link #stateOf}. */
  private final Gossipsub router;

  private final LinkCarrier<Rpc> carrier;
  private final DeliveryPipeline judging;
  private final PeerExchangeDialer exchanged;
  private final MeshTagger worth;
  private final Map<String, Wanted> told = new HashMap<>();

  /** For each topic that had subscribers when closing began: the messages dropped since then. */
  private final Map<String, Long> droppedAtClose = new HashMap<>();

  /** Topics that the router has still to join or to leave. */
  private final Set<String> moving = new LinkedHashSet<>();

  /** The credit of RPCs that we bridge, by the peer that has no room for more of them. */
  private final Map<PeerId, List<Credit>> held = new HashMap<>();

  @SuppressWarnings("NullAway.Init") // started comes first
  private Carrier.Host<Rpc> host;

  /** The size limit of the links, which grows with the largest topic. */
  private int maxRpcBytes;

  private long savedAtMs;
  private long movedAtMs;
  private @Nullable Registration moves;
  private Credit credit = NO_CREDIT;
  private boolean begun;
  private Company company = Company.NOBODY;

  /** Whether what waits to be published found no room at its peers. */
  private boolean blocked;

  private volatile boolean retrying;
  private boolean left;
  private boolean parting;

  GossipsubShell(
      GossipsubSettings settings,
      ProtocolContext context,
      PubSub locals,
      ActorContext<?> actor,
      MachineActor.Driver<GossipsubCommand> driver) {
    this.context = context;
    this.defaults = settings.router().topicDefaults();
    this.locals = locals;
    this.maxRpcBytes = settings.maxRpcBytes();
    this.tools = context.tools();
    this.self = actor.getSelf().unsafeUpcast();
    this.incarnation = locals.begin(self);
    this.driver = driver;
    Executor cpu = actor.getExecutionContext();
    this.scoring = settings.router().score();
    this.metrics = new RouterMetrics(context.localPeer(), tools, locals.duplicates);
    this.sieve = new DuplicateFilter(metrics::sifted);
    this.carrier =
        new LinkCarrier<>(
            LinkConfig.of(Gossipsub.PROTOCOLS, settings.maxRpcBytes()),
            new RpcLinkCodec(settings.rpcCeilingBytes(), settings.router().dataCentre(), sieve));
    this.router =
        new Gossipsub(
            context.localPeer(),
            settings.router(),
            new LiveLinks(carrier, context.swarm()),
            new SplittableRandom(tools.random().nextLong()),
            locals.seen);
    if (locals.seen == null) {
      HighWaterMarkStore.read(tools.notes(), router.replays());
      locals.seen = router.seen();
    }
    this.judging =
        new DeliveryPipeline(
            settings,
            locals,
            tools,
            cpu,
            new Children(actor, settings.router().limits().peer().maxTopics()),
            (verdict, ticket) -> self.tell(new Judged(incarnation, ticket, verdict)));
    this.exchanged = new PeerExchangeDialer(context, cpu);
    this.worth = new MeshTagger(context.swarm()::value);
    this.movedAtMs = tools.clock().nowMs() - GATHER_MS;
    locals.routerView = this::stateOf;
    self.tell(new Begin());
  }

  private record LiveLinks(LinkCarrier<Rpc> carrier, Swarm swarm) implements LinkStatus {
    @Override
    public long roundTripMs(PeerId peer) {
      return carrier.roundTripMs(peer);
    }

    @Override
    public boolean isSlow(PeerId peer) {
      return carrier.isSlow(peer);
    }

    @Override
    public Bytes signedRecord(PeerId peer) {
      return swarm.signedRecord(peer);
    }
  }

  @Override
  public void started(Carrier.Host<Rpc> actor) {
    host = actor;
  }

  @Override
  public Machine<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> machine() {
    return (in, nowMs, out) -> {
      if (in instanceof In.Fired(var timer) && timer == GossipsubTimer.HEARTBEAT) {
        long beganNanos = System.nanoTime();
        synchronized (router) {
          router.handle(in, nowMs, out);
        }
        heartbeat(nowMs);
        metrics.heartbeatNanos.accept(System.nanoTime() - beganNanos);
      } else {
        synchronized (router) {
          router.handle(in, nowMs, out);
        }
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

  /**
   * What arrives before {@link Begin} is from the time of the predecessor: what it says of messages
   * on their way is still heard, what it asks for is found when this one begins.
   */
  @Override
  public void asked(GossipsubModule.Request request) {
    switch (request) {
      case Begin() -> begin();
      case Wake() -> {
        if (begun) {
          wake();
        }
      }
      case Move() -> {
        if (!left) {
          move();
        }
      }
      case Judged(long number, long ticket, var verdict) -> {
        if (number == incarnation) {
          driver.command(new GossipsubCommand.CompleteValidation(ticket, verdict));
        }
      }
      case GossipsubModule.Pass(var command, Runnable taken) -> {
        taken.run();
        driver.command(command);
      }
      case Farewell(Runnable flushed) -> sayFarewell(flushed);
    }
  }

  @Override
  public void emitted(GossipsubEvent event) {
    switch (event) {
      case GossipsubEvent.Validate validate -> judging.judge(validate, credit);
      case GossipsubEvent.Delivered delivered -> {
        sieve.delivered(delivered.message().topic(), delivered.id());
        metrics.delivered(delivered);
        boolean own = delivered.from().equals(context.localPeer());
        long nowMs = tools.clock().nowMs();
        locals.topics.deliver(delivered, own, nowMs, tools.counters());
      }
      case GossipsubEvent.Published(long token, var id, var topic, var peers) ->
          locals.publications.published(
              token,
              id,
              peers,
              peer -> carrier.patienceMs(peer, locals.settings().minAckTimeoutMs()),
              locals.beyond.expected(topic, id, peers, router::dataCentreOf));
      case GossipsubEvent.Missed(String topic, int count) -> missed(topic, count);
      case GossipsubEvent.Unclaimed(String topic) -> metrics.unclaimed(topic);
      case GossipsubEvent.Reached(String topic, Bytes id, String dataCentre) -> {
        if (locals.beyond.reached(topic, id, dataCentre)) {
          locals.publications.reached(id, dataCentre);
        }
      }
      case GossipsubEvent.IDontWantReceived(PeerId by, Bytes id) -> carrier.cancel(by, id);
      case GossipsubEvent.PartialReceived(PeerId from, var part) -> locals.partReceived(from, part);
      case GossipsubEvent.PublishRejected(long token, var topic, String remedy) ->
          locals.publications.refused(token, remedy);
      case GossipsubEvent.TopicChanged(String topic, int peers, int meshPeers) -> {
        show(topic);
        worth.update(topic, router.meshOf(topic));
      }
      case GossipsubEvent.PeersExchanged(PeerId from, var topic, var peers) ->
          exchanged.dial(from, peers);
      case GossipsubEvent.Dropped refused -> metrics.refused(refused);
    }
  }

  private void missed(String topic, int count) {
    if (!left) {
      locals.topics.missed(topic, count, tools.counters());
    } else if (droppedAtClose.computeIfPresent(topic, (same, sum) -> sum + count) != null) {
      tools.counters().count("close.undelivered", count);
    }
  }

  /** The router itself tells of the topics that we use; others may be watched, too. */
  @Override
  public Observer<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> observer() {
    Set<String> watched = locals.topics.watched();
    return (in, outs, nowMs) -> {
      metrics.saw(in, outs, nowMs);
      if (in instanceof In.PeerDown<GossipsubCommand, Rpc, GossipsubTimer>) {
        watched.forEach(this::show);
      } else if (in instanceof In.Received<GossipsubCommand, Rpc, GossipsubTimer> received) {
        for (PeerId peer : router.dependentsOf(received.from(), received.message())) {
          if (carrier.isBusy(peer)) {
            hold(peer);
          }
        }
        for (SubOpts one : received.message().subscriptions()) {
          if (watched.contains(one.topic())) {
            show(one.topic());
          }
        }
      }
    };
  }

  private void heartbeat(long nowMs) {
    sieve.heartbeat();
    locals.scores = Collections.unmodifiableMap(router.scores());
    metrics.scored(locals.scores, scoring.thresholds());
    if (nowMs - savedAtMs >= SAVE_MS) {
      savedAtMs = nowMs;
      HighWaterMarkStore.write(tools.notes(), router.replays());
    }
  }

  /** A bridge or a deputy waits for full links as a publisher would, so a burst is not lost. */
  private void hold(PeerId busy) {
    if (held.isEmpty()) {
      host.stepLater(HOLD_MS, this::release);
    }
    credit.hold();
    held.computeIfAbsent(busy, first -> new ArrayList<>()).add(credit);
  }

  private void release() {
    for (var peers = held.entrySet().iterator(); peers.hasNext(); ) {
      var peer = peers.next();
      if (!carrier.isBusy(peer.getKey())) {
        peer.getValue().forEach(Credit::release);
        peers.remove();
      }
    }
    if (!held.isEmpty()) {
      host.stepLater(HOLD_MS, this::release);
    }
  }

  @Override
  public void received(Runnable handle, Runnable taken) {
    Credit given = new Credit(taken);
    credit = given;
    try {
      handle.run();
    } finally {
      credit = NO_CREDIT;
      given.release();
    }
  }

  @Override
  public void carried(PeerId peer, CarrierEvent event) {
    if (event.key() instanceof Bytes id) {
      locals.publications.carried(id, peer, event);
    }
    // Losses arrive one by one; publishing between them would overtake the later resends.
    if (blocked && !(event instanceof CarrierEvent.Lost)) {
      publish();
    }
  }

  @Override
  public void rerouted(PeerId peer) {
    driver.command(new GossipsubCommand.ResendSubscriptions(peer));
  }

  @Override
  public void violated(PeerId peer, MalformedException what) {
    tools.counters().count("malformed");
  }

  @Override
  public void stopped() {
    if (moves != null) {
      moves.close();
    }
    judging.close();
    droppedAtClose.forEach(RouterMetrics::logDroppedAtClose);
    metrics.close();
    worth.close();
    locals.lost(incarnation);
    if (parting) {
      locals.ended();
    }
  }

  private void begin() {
    begun = true;
    locals.rated.forEach((peer, score) -> driver.command(new GossipsubCommand.SetAppScore(peer, score)));
    locals.publications.begin();
    locals.topics.takeChanged();
    locals.topics.names().forEach(this::tell);
    wake();
  }

  private void wake() {
    locals.awake();
    if (locals.expecting != (company == Company.NETWORK)) {
      expect();
    }
    locals.topics.takeChanged().forEach(this::tell);
    if (!moving.isEmpty() && moves == null) {
      long waitMs = movedAtMs + GATHER_MS - tools.clock().nowMs();
      if (waitMs <= 0) {
        move();
      } else {
        moves = tools.alarms().in(waitMs, () -> self.tell(new Move()));
      }
    }
    publish();
    if (locals.draining && !locals.publications.isWaiting()) {
      leaveTopics();
    }
  }

  private void expect() {
    Company now = Company.NETWORK;
    if (!locals.expecting) {
      now = context.swarm().peers().isEmpty() ? Company.NOBODY : Company.SOMEBODY;
    }
    if (now != company) {
      company = now;
      driver.command(new GossipsubCommand.Expect(now));
    }
  }

  /** Has the router publish what waits, as far as the peers of its topics take more. */
  private void publish() {
    blocked = false;
    Map<String, Boolean> room = new HashMap<>();
    Predicate<String> hasRoom = topic -> room.computeIfAbsent(topic, this::hasRoom);
    for (int i = 0; i < PUBLISH_BATCH; i++) {
      GossipsubCommand next = locals.publications.next(hasRoom);
      if (next == null) {
        blocked = locals.publications.isWaiting();
        if (blocked) {
          retryLater();
        }
        return;
      }
      // Rules that were set just before this publish must reach the router first.
      locals.topics.takeChanged().forEach(this::tell);
      driver.command(next);
      if (next instanceof GossipsubCommand.Publish one
          && one.message().data().size() > SMALL_BYTES) {
        room.clear();
      }
    }
    self.tell(new Wake());
  }

  private boolean hasRoom(String topic) {
    List<PeerId> peers = router.firstHopOf(topic);
    if (peers.isEmpty()) {
      expect();
    }
    return carrier.hasRoom(peers);
  }

  /** Peers that take nothing any more say so by no event. */
  private void retryLater() {
    if (!retrying) {
      retrying = true;
      Runnable retry =
          () -> {
            retrying = false;
            self.tell(new Wake());
          };
      var unused = tools.alarms().in(RETRY_MS, retry);
    }
  }

  /** Tells the router the rules of a topic, which hold until it is left. */
  private void tell(String topic) {
    Wanted wanted = wanted(topic);
    boolean joined = told.getOrDefault(topic, Wanted.NOTHING).joined();
    if (joined == wanted.joined()) {
      moving.remove(topic);
    } else {
      moving.add(topic);
    }
    if (!joined || wanted.joined()) {
      tell(topic, new Wanted(wanted.config(), joined));
    }
    show(topic);
  }

  private void tell(String topic, Wanted wanted) {
    Wanted known = told.getOrDefault(topic, Wanted.NOTHING);
    TopicConfig config = Objects.requireNonNullElse(wanted.config(), defaults);
    if (config.maxDataBytes() > maxRpcBytes - GossipsubSettings.ENVELOPE_BYTES) {
      maxRpcBytes = config.maxDataBytes() + GossipsubSettings.ENVELOPE_BYTES;
      carrier.resize(LinkConfig.of(Gossipsub.PROTOCOLS, maxRpcBytes));
    }
    if (wanted.joined()) {
      sieve.sift(
          topic,
          config,
          Objects.requireNonNullElse(config.score(), scoring.topic()).expectsDeliveries());
    } else {
      sieve.leave(topic);
    }
    if (!Objects.equals(wanted.config(), known.config())) {
      driver.command(
          wanted.equals(Wanted.NOTHING)
              ? new GossipsubCommand.Release(topic)
              : new GossipsubCommand.Configure(topic, config));
    }
    if (!config.validated() || !wanted.joined()) {
      judging.leave(topic);
    }
    if (wanted.equals(Wanted.NOTHING)) {
      told.remove(topic);
    } else {
      told.put(topic, wanted);
    }
  }

  /** Joins and leaves what was asked for since the last time. */
  private void move() {
    moves = null;
    movedAtMs = tools.clock().nowMs();
    List<String> topics = List.copyOf(moving);
    moving.clear();
    Predicate<String> joins = topic -> wanted(topic).joined();
    driver.command(
        new GossipsubCommand.Unsubscribe(topics.stream().filter(joins.negate()).toList()));
    topics.forEach(topic -> tell(topic, wanted(topic)));
    driver.command(new GossipsubCommand.Subscribe(topics.stream().filter(joins).toList()));
    topics.forEach(this::show);
  }

  private void show(String topic) {
    locals.topics.told(stateOf(topic));
  }

  /** May be called on any thread; waits for one step of the router at most. */
  private TopicState stateOf(String topic) {
    synchronized (router) {
      return new TopicState(
          topic,
          router.hasJoined(topic),
          router.peersOf(topic),
          router.meshOf(topic),
          router.partialPeersOf(topic));
    }
  }

  /** No more messages come; those that wait for subscribers are still theirs. */
  private void leaveTopics() {
    if (!left) {
      left = true;
      told.keySet().stream()
          .filter(locals.topics::hasSubscribers)
          .forEach(topic -> droppedAtClose.put(topic, 0L));
      moving.clear();
      driver.command(new GossipsubCommand.UnsubscribeAll());
      told.replaceAll((topic, known) -> new Wanted(known.config(), false));
      locals.complete();
    }
  }

  private Wanted wanted(String topic) {
    Wanted wanted = locals.topics.wanted(topic);
    return left ? new Wanted(wanted.config(), false) : wanted;
  }

  /** What is asked for already is published and written, and nothing more is heard. */
  private void sayFarewell(Runnable flushed) {
    parting = true;
    locals.publications.stop();
    locals.topics.takeChanged().forEach(this::tell);
    for (var next = locals.publications.next(topic -> true);
        next != null;
        next = locals.publications.next(topic -> true)) {
      driver.command(next);
    }
    leaveTopics();
    HighWaterMarkStore.write(tools.notes(), router.replays());
    carrier.flush(flushed);
  }
}
