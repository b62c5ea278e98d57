package io.kaiku.lab.sim.gossip;

import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubConfig;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.GossipsubTimer;
import io.kaiku.gossipsub.core.NetworkStatus;
import io.kaiku.gossipsub.core.PeerExchangeBudget;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.lab.sim.gossip.ScenarioCounters.Counter;
import io.kaiku.lab.sim.gossip.ScenarioEvent.Frame;
import io.kaiku.lab.sim.gossip.ScenarioEvent.Input;
import io.kaiku.lab.sim.gossip.ScenarioEvent.Signal;
import io.kaiku.lab.sim.gossip.ScenarioEvent.Task;
import io.kaiku.simkit.HistoryChecker;
import io.kaiku.simkit.PartitionEventQueue.Envelope;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * One peer of a gossipsub scenario. It runs the production router with a model of its host: a CPU
 * that verifies one signature at a time, and an uplink that sends one message at a time. It also
 * checks the router's invariants. A process holds up to a million peers, so state that few of them
 * need is created on first use.
 */
final class ScenarioPeer implements NetworkStatus {
  /** A placeholder of the size of a signed peer record. */
  static final Bytes RECORD = Bytes.wrap(new byte[200]);

  private static final Bytes KEY = Bytes.wrap(new byte[36]);
  private static final Bytes SIGNATURE = Bytes.wrap(new byte[64]);

  /** The modelled throughput of SHA-512. */
  private static final int HASHED_BYTES_PER_MICRO = 500;

  private final Scenario scenario;
  private final Shard shard;
  private final ScenarioCounters counters;
  private final int self;
  private final boolean honest;
  private final SplittableRandom random;
  private final PeerSet connected = new PeerSet();
  private final Deque<Queued> uplink = new ArrayDeque<>(0);

  /** For each message: 0 until it is received, then its hop count plus one. */
  private final byte[] hops;

  private final BitSet delivered = new BitSet();
  private @Nullable Gossipsub router;
  private @Nullable MessageAuthor author;
  private @Nullable StreamWriter writer;
  private @Nullable PeerExchangeBudget budget;

  /** What the current router has delivered; null without event streams, and after a crash. */
  private HistoryChecker.@Nullable Subscriber history;

  private Bytes lastId = Bytes.EMPTY;
  private long nowMicros;
  private long sequence;
  private long verifyingUntilMicros;
  private boolean sending;
  private boolean offline;
  private long outageEndMicros;

  private record Queued(int to, Frame frame, long sinceMicros) {}

  ScenarioPeer(Scenario scenario, int self, Shard shard) {
    this.scenario = scenario;
    this.self = self;
    this.shard = shard;
    this.counters = shard.counters;
    this.honest = self < scenario.honest;
    this.random =
        new SplittableRandom(
            (long) scenario.draw(Scenario.Purpose.MACHINE, self, 0, Integer.MAX_VALUE) << 32
                | self);
    this.hops = new byte[scenario.messages];
    schedule();
  }

  private void schedule() {
    atMs(0, this::start);
    atMs(
        (honest ? scenario.connectMs : scenario.attack.connectMs()) + random.nextInt(1_000),
        this::dialContacts);
    if (scenario.attack.sybils() > 0) {
      atMs(scenario.attack.connectMs(), () -> scenario.lures(self).forEach(this::dial));
    }
    atMs(scenario.faultTimeMs(self), scenario.hasOutage(self) ? this::loseNetwork : this::crash);
    if (scenario.partitionStartMs < scenario.partitionEndMs) {
      atMs(
          scenario.partitionStartMs,
          () ->
              connected
                  .snapshot()
                  .filter(other -> scenario.isPartitioned(self, other, nowMs()))
                  .forEach(this::down));
      atMs(scenario.partitionEndMs, this::dialContacts);
    }
    for (int i = 0; i < scenario.messages; i++) {
      int message = i;
      counters.add(Counter.EXPECTED, 0, scenario.isExpected(self, message) ? 1 : 0);
      if (message % scenario.publishers == self) {
        post(self, scenario.publishedMicros(message), new Task(() -> publish(message)));
      }
    }
  }

  void onEvent(Envelope<ScenarioEvent> letter) {
    nowMicros = letter.atMicros();
    int from = letter.from();
    switch (letter.body()) {
      case Frame frame -> received(from, frame);
      case Input input -> {
        if (input.router() == router) {
          handle(input.in());
          if (input.in() instanceof In.Fired(var timer) && timer == GossipsubTimer.HEARTBEAT) {
            heartbeat(input.router());
          }
        }
      }
      case Task schedule -> schedule.action().run();
      case Signal.DIALED -> up(from, Direction.INBOUND);
      case Signal.ACCEPTED -> up(from, Direction.OUTBOUND);
      case Signal.CLOSED -> down(from);
    }
  }

  /** Counts the history of this peer's subscription at the end of the run. */
  void finish() {
    if (history != null) {
      shard.audit.onFinished(history);
    }
  }

  @Override
  public long roundTripMs(PeerId peer) {
    return 2 * scenario.latencyMicros(self, Scenario.numberOf(peer.bytes())) / 1_000;
  }

  @Override
  public boolean isSlow(PeerId peer) {
    return scenario.isSlow(peer);
  }

  @Override
  public Bytes signedRecord(PeerId peer) {
    return RECORD;
  }

  // Life cycle and connections

  private void start() {
    GossipsubConfig config =
        scenario.dataCentres == 0
            ? scenario.router
            : scenario.router.withDataCentre(scenario.dataCentre(self));
    router =
        new Gossipsub(
            scenario.id(self), honest ? config : SybilAttack.routerConfig(config), this, random);
    history = scenario.ordered ? shard.audit.subscribe(nowMicros) : null;
    boolean farmed = honest && scenario.attack.spam() == SybilAttack.Spam.LAUNDER;
    handle(
        new In.Do<>(
            new GossipsubCommand.Subscribe(
                farmed
                    ? List.of(Scenario.TOPIC, Scenario.FARMING_TOPIC)
                    : List.of(Scenario.TOPIC))));
  }

  private void crash() {
    counters.add(Counter.CRASHES, 0, 1);
    goOffline();
    connected.clear();
    router = null;
    if (history != null) {
      shard.audit.onCrashed(history);
      history = null;
    }
    atMs(
        nowMs() + scenario.downtimeMs,
        () -> {
          start();
          goOnline();
        });
  }

  private void loseNetwork() {
    counters.add(Counter.OUTAGES, 0, 1);
    goOffline();
    outageEndMicros = nowMicros + 1_000 * scenario.downtimeMs;
    atMs(nowMs() + scenario.detectionMs, () -> connected.snapshot().forEach(this::down));
    atMs(outageEndMicros / 1_000, this::goOnline);
  }

  /** Stops all traffic. The neighbours keep sending to this peer until they detect that. */
  private void goOffline() {
    offline = true;
    uplink.clear();
    connected
        .snapshot()
        .forEach(other -> post(other, nowMicros + 1_000 * scenario.detectionMs, Signal.CLOSED));
  }

  private void goOnline() {
    offline = false;
    dialContacts();
  }

  private void dialContacts() {
    scenario.contacts(self).forEach(this::dial);
  }

  private void dial(int other) {
    if (other != self && !offline && !connected.contains(other)) {
      transmit(other, Signal.DIALED);
    }
  }

  private void up(int other, Direction direction) {
    if (offline && direction == Direction.OUTBOUND) {
      // The other side has the connection, and would ignore later dials until it is closed.
      post(other, nowMicros + 1_000 * scenario.detectionMs, Signal.CLOSED);
    }
    if (offline || scenario.isPartitioned(self, other, nowMs()) || !connected.add(other)) {
      return;
    }
    if (direction == Direction.INBOUND) {
      transmit(other, Signal.ACCEPTED);
    }
    scenario.hello(self).ifPresent(hello -> send(other, hello));
    handle(
        new In.PeerUp<>(
            scenario.id(other),
            new PeerLink(direction, scenario.protocol, false, scenario.address(other))));
  }

  private void down(int other) {
    if (connected.remove(other)) {
      handle(new In.PeerDown<>(scenario.id(other)));
    }
  }

  private void heartbeat(Gossipsub current) {
    if (!honest) {
      for (Rpc rpc : scenario.attack.spam(scenario, author(), lastId, nowMs(), random)) {
        connected.snapshot().forEach(victim -> transmit(victim, new Frame(rpc, 0)));
      }
      return;
    }
    List<PeerId> mesh = current.meshOf(Scenario.TOPIC);
    check(
        mesh.size() <= scenario.router.mesh().dHigh() + scenario.router.mesh().d(),
        "the mesh is too large after a heartbeat");
    for (PeerId member : mesh) {
      int other = Scenario.numberOf(member.bytes());
      check(connected.contains(other), "a mesh peer is not connected");
      if (scenario.attack.sybils() > 0 && self < scenario.attack.victims()) {
        counters.add(Counter.MESH, (int) (nowMs() / 1_000), 1);
        counters.add(
            Counter.SYBILS_IN_MESH, (int) (nowMs() / 1_000), other < scenario.honest ? 0 : 1);
      }
    }
  }

  // Messages

  private void publish(int number) {
    Bytes data = Bytes.wrap(ByteBuffer.allocate(scenario.size(number)).putInt(number).array());
    hops[number] = 1;
    SignaturePolicy policy = scenario.router.topicDefaults().policy();
    GossipMessage message;
    if (scenario.ordered) {
      writer = writer == null ? new StreamWriter(Scenario.TOPIC, author(), random) : writer;
      writer.add(new Batch.Entry(Bytes.EMPTY, data));
      message = writer.seal(policy, false, nowMs());
    } else {
      message = author().create(Scenario.TOPIC, data, policy, false).detached();
    }
    afterSignature(message, new GossipsubCommand.Publish(number, message));
  }

  private MessageAuthor author() {
    if (author == null) {
      author = new MessageAuthor(scenario.id(self).bytes(), KEY, signed -> SIGNATURE, 1L << 60);
    }
    return author;
  }

  private void received(int from, Frame frame) {
    if (offline) {
      return;
    }
    for (GossipMessage message : frame.rpc().messages()) {
      if (isEvent(message)) {
        int number = numberOf(message);
        if (hops[number] == 0) {
          hops[number] = (byte) Math.min(Byte.MAX_VALUE, frame.hops() + 1);
          counters.add(Counter.FIRST_COPIES, 0, honest ? 1 : 0);
        }
        counters.add(Counter.COPIES, 0, honest ? 1 : 0);
        int dataCentres = scenario.dataCentres;
        if (dataCentres > 0) {
          counters.add(Counter.CROSSINGS, from % dataCentres * dataCentres + self % dataCentres, 1);
        }
      }
    }
    handle(new In.Received<>(scenario.id(from), frame.rpc()));
  }

  private void handle(In<GossipsubCommand, Rpc, GossipsubTimer> in) {
    Objects.requireNonNull(router).handle(in, nowMs(), shard.outbox);
    shard.outbox.drain(this::perform);
  }

  private void perform(Out<Rpc, GossipsubTimer, GossipsubEvent> effect) {
    switch (effect) {
      case Out.Send(PeerId to, Rpc rpc) -> send(Scenario.numberOf(to.bytes()), rpc);
      case Out.Emit(GossipsubEvent event) -> onRouterEvent(event);
      case Out.After(long delayMs, GossipsubTimer timer) ->
          post(
              self,
              nowMicros + 1_000 * delayMs,
              new Input(Objects.requireNonNull(router), new In.Fired<>(timer)));
      case Out.Dial(PeerId publisher) -> dial(Scenario.numberOf(publisher.bytes()));
      default -> check(false, "unexpected effect " + effect);
    }
  }

  @SuppressWarnings("EnumOrdinal")
  private void onRouterEvent(GossipsubEvent event) {
    switch (event) {
      case GossipsubEvent.Validate request ->
          afterSignature(
              request.message(),
              new GossipsubCommand.CompleteValidation(
                  request.ticket(),
                  isForged(request.message()) ? ValidationResult.FORGED : ValidationResult.ACCEPT));
      case GossipsubEvent.Delivered(Bytes id, GossipMessage message, PeerId from) ->
          deliver(id, message);
      case GossipsubEvent.Ordering(OrderingEvent output) -> onOrderingEvent(output);
      case GossipsubEvent.Dropped refused ->
          counters.add(Counter.REJECTED, refused.reason().ordinal(), honest ? refused.count() : 0);
      case GossipsubEvent.IDontWantReceived(PeerId by, Bytes id) -> {
        if (sending) {
          uplink.removeIf(
              queued ->
                  queued.to == Scenario.numberOf(by.bytes())
                      && id.equals(queued.frame.rpc().messageId()));
        }
      }
      case GossipsubEvent.PeersExchanged exchanged ->
          exchanged
              .peers()
              .forEach(
                  exchangedPeer -> dialExchangedPeer(Scenario.numberOf(exchangedPeer.peerId())));
      case GossipsubEvent.PublishRejected refused -> check(false, refused.reason());
      default -> {}
    }
  }

  private void onOrderingEvent(OrderingEvent event) {
    switch (event) {
      case OrderingEvent.Deliver events -> {
        for (int i = events.next(0); i >= 0; i = events.next(i + 1)) {
          deliverNumbered(events.batch().entry(i).payload());
        }
      }
      case OrderingEvent.Missed missed -> Objects.requireNonNull(history).missed(missed.count());
      case OrderingEvent.Verify(long ticket, List<Batch> batches) ->
          afterSignature(
              batches.getLast().message(), new GossipsubCommand.CompleteRepair(ticket, true));
      case OrderingEvent.Counted(String topic, OrderingEvent.Counter counter, long count) ->
          counters.add(Counter.REPAIRED, 0, counter == OrderingEvent.Counter.REPAIRED ? count : 0);
      default -> check(false, "unexpected event " + event);
    }
  }

  private void deliverNumbered(Bytes payload) {
    shard.audit.onDelivered(Objects.requireNonNull(history), payload);
    int number = payload.beInt(0);
    if (scenario.publishedMicros(number) < outageEndMicros && nowMicros > outageEndMicros) {
      counters.add(Counter.CATCH_UP_MS, 0, (nowMicros - outageEndMicros) / 1_000);
    }
    if (!delivered.get(number)) {
      countDelivery(number);
    }
  }

  private void deliver(Bytes id, GossipMessage message) {
    check(!isForged(message), "a forged message was delivered");
    if (!isEvent(message)) {
      return;
    }
    int number = numberOf(message);
    check(!delivered.get(number), "a message was delivered twice");
    lastId = id;
    countDelivery(number);
  }

  private void countDelivery(int number) {
    delivered.set(number);
    if (scenario.isExpected(self, number)) {
      long publishedMicros = scenario.publishedMicros(number);
      int ms = (int) ((nowMicros - publishedMicros) / 1_000);
      counters.add(Counter.LATENCY, ms, 1);
      counters.add(Counter.DELIVERIES, (int) (publishedMicros / 1_000_000), 1);
      counters.add(Counter.DELAY, (int) (publishedMicros / 1_000_000), ms);
      counters.add(Counter.LAST_DELIVERY, number, ms);
      if (hops[number] > 0) { // A repaired event has no hop count.
        counters.add(Counter.HOPS, hops[number] - 1, 1);
      }
    }
  }

  private void dialExchangedPeer(int exchangedPeer) {
    budget = budget == null ? new PeerExchangeBudget(0) : budget;
    if (honest
        && !connected.contains(exchangedPeer)
        && budget.tryVerify(nowMs())
        && budget.tryDial(List.of(scenario.address(exchangedPeer)), nowMs())) {
      counters.add(Counter.EXCHANGE_DIALS, 0, 1);
      dial(exchangedPeer);
    }
  }

  private void afterSignature(GossipMessage message, GossipsubCommand then) {
    long micros =
        message.signature() == null
            ? 0
            : scenario.verifyMicros + message.data().size() / HASHED_BYTES_PER_MICRO;
    verifyingUntilMicros = Math.max(nowMicros, verifyingUntilMicros) + micros;
    post(self, verifyingUntilMicros, new Input(Objects.requireNonNull(router), new In.Do<>(then)));
  }

  /**
   * Sends an RPC. Only RPCs with messages or repairs queue for the uplink, and control RPCs that
   * change the state of a link are never lost.
   */
  private void send(int to, Rpc rpc) {
    boolean isRepair = rpc.priority() == Rpc.Priority.REPAIR;
    int controlBytes = isRepair ? 0 : rpc.size();
    int hopCount = 0;
    for (GossipMessage message : rpc.messages()) {
      controlBytes -= message.encodedSize();
      if (isEvent(message)) {
        int number = numberOf(message);
        hopCount = Math.max(hopCount, hops[number]);
        if (!honest && scenario.attack.drops(number % scenario.publishers, nowMs(), random)) {
          return;
        }
      }
    }
    check(controlBytes <= 16 << 10, "the control part of an RPC exceeds the limit of rust-libp2p");
    counters.add(Counter.CONTROL_BYTES, 0, honest ? controlBytes : 0);
    if (scenario.loss > 0
        && rpc.priority() != Rpc.Priority.CONTROL
        && random.nextDouble() < scenario.loss) {
      return;
    }
    if (scenario.megabits(self) == 0 || (rpc.messages().isEmpty() && !isRepair)) {
      transmit(to, new Frame(rpc, hopCount));
    } else {
      uplink.add(new Queued(to, new Frame(rpc, hopCount), nowMicros));
      if (!sending) {
        sendNext();
      }
    }
  }

  private void sendNext() {
    uplink.removeIf(
        queued -> nowMicros - queued.sinceMicros > 1_000 * queued.frame.rpc().priority().ttlMs);
    Queued next = uplink.poll();
    sending = next != null;
    if (next != null) {
      post(
          self,
          nowMicros + 8L * next.frame.rpc().size() / scenario.megabits(self),
          new Task(
              () -> {
                transmit(next.to, next.frame);
                sendNext();
              }));
    }
  }

  private void transmit(int to, ScenarioEvent body) {
    if (!offline) {
      post(to, nowMicros + scenario.latencyMicros(self, to), body);
    }
  }

  private void atMs(long atMs, Runnable action) {
    if (atMs <= scenario.endMs()) {
      post(self, 1_000 * atMs, new Task(action));
    }
  }

  private void post(int to, long atMicros, ScenarioEvent body) {
    shard.queue.send(new Envelope<>(atMicros, self, sequence++, to, body));
  }

  private long nowMs() {
    return nowMicros / 1_000;
  }

  /**
   * Returns whether this is a message of the scenario, whose payload starts with its sequence
   * number.
   */
  private static boolean isEvent(GossipMessage message) {
    return !message.data().isEmpty();
  }

  private static int numberOf(GossipMessage event) {
    return (event.isBatch() ? event.validBatch().entry(0).payload() : event.data()).beInt(0);
  }

  private static boolean isForged(GossipMessage message) {
    return !isEvent(message) && message.topic().equals(Scenario.TOPIC);
  }

  private void check(boolean invariant, String violation) {
    if (!invariant) {
      throw new IllegalStateException(
          "peer "
              + self
              + " violated an invariant at "
              + nowMs()
              + " ms with seed "
              + scenario.seed
              + ": "
              + violation);
    }
  }
}
