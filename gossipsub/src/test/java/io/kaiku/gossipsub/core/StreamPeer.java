package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.ordering.SealScheduler;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.HistoryChecker;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A simulated process: the real router, and the part of its actor that event streams need.
 * Signatures are hashes, which are cheap and still expose a modified batch.
 */
final class StreamPeer implements Machine<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> {

  /** What a peer announces to its neighbours. */
  enum Kind {
    CURRENT,
    /** A Kaiku release with event streams, but without digests of their heads. */
    NO_DIGESTS,
    /** A Kaiku release without event streams. */
    OLD,
    FOREIGN;

    boolean hasStreams() {
      return this == CURRENT || this == NO_DIGESTS;
    }
  }

  final PeerId id;
  final String dataCentre;
  final Kind kind;
  final Map<OrderingEvent.Counter, Long> counts = new EnumMap<>(OrderingEvent.Counter.class);
  final MessageAuthor author;
  final TestNetworkStatus network = new TestNetworkStatus();
  Gossipsub router;
  HistoryChecker.@Nullable Subscriber history;
  long received;
  boolean flushed;
  int unconfirmed;

  /** Replaces or, by returning null, drops what this peer sends. */
  Function<Rpc, @Nullable Rpc> tamper = rpc -> rpc;

  /** Replaces what the router passes to the subscriber, in order to plant a bug. */
  Function<OrderingEvent, List<OrderingEvent>> bug = List::of;

  /** What the validator returns for every event; null if the topic has no validator. */
  @Nullable ValidationResult verdict;

  /** Whether the peer receives only subscriptions and mesh changes. */
  boolean deaf;

  private final StreamNetwork world;
  private final GossipsubConfig config;
  private final RandomGenerator random;
  private final Deque<In<GossipsubCommand, Rpc, GossipsubTimer>> inputs = new ArrayDeque<>();
  private final Outbox<Rpc, GossipsubTimer, GossipsubEvent> effects = new Outbox<>();
  private final List<Map.Entry<PeerId, Rpc>> injected = new ArrayList<>();

  /** The neighbours whose announcement of extensions is outstanding. */
  private final Set<PeerId> awaitingHello = new HashSet<>();

  private final List<ValidationScheduler.Call> calls = new ArrayList<>();
  private final ValidationScheduler validation =
      new ValidationScheduler(3, this::nowMs, calls::add, new Validated());
  private final String name;
  private final StreamWriter writer;

  /** The difference between this peer's clock and the simulator's. */
  private final long clockOffsetMs;

  private final SealScheduler<StreamPeer> sealing = new SealScheduler<>();
  private final SealScheduler.Slot<StreamPeer> slot = new SealScheduler.Slot<>(this);
  private int openEvents;
  int sealedBatches;
  private long tokens;
  private boolean frozen;

  StreamPeer(
      StreamNetwork world,
      PeerId id,
      String name,
      String dataCentre,
      Kind kind,
      RandomGenerator random) {
    this.world = world;
    this.id = id;
    this.name = name;
    this.dataCentre = dataCentre;
    this.kind = kind;
    this.random = random;
    this.config = world.config.withDataCentre(dataCentre);
    this.clockOffsetMs = 1_800_000_000_000L + random.nextLong(world.clockSpreadMs);
    this.router = new Gossipsub(id, config, network, random);
    long firstSeqno = (1L << 60) + world.nowMs() * 1_000_000;
    this.author =
        new MessageAuthor(id.bytes(), Bytes.EMPTY, signed -> sign(id.bytes(), signed), firstSeqno);
    this.writer = new StreamWriter(StreamNetwork.TOPIC, author, random);
  }

  long count(OrderingEvent.Counter counter) {
    return counts.getOrDefault(counter, 0L);
  }

  /** Returns the name of this process in the history. */
  String name() {
    return name;
  }

  long nowMs() {
    return world.nowMs() + clockOffsetMs;
  }

  /** Returns the command that publishes the next events, in one batch if this peer has streams. */
  GossipsubCommand publish(int events) {
    List<GossipMessage> messages = new ArrayList<>();
    HistoryChecker.Publisher publisher = world.checker.publisher(name);
    for (int i = 0; i < events; i++) {
      Bytes payload = Bytes.utf8(name + " " + (publisher.count() + 1) + " " + "x".repeat(100));
      publisher.published(payload.hashCode());
      if (kind.hasStreams()) {
        writer.add(new Batch.Entry(Bytes.EMPTY, payload));
      } else {
        messages.add(
            author.create(StreamNetwork.TOPIC, payload, SignaturePolicy.STRICT_SIGN, false));
      }
    }
    if (kind.hasStreams()) {
      messages.add(writer.seal(SignaturePolicy.STRICT_SIGN, false, nowMs()));
    }
    return commandFor(messages);
  }

  /**
   * Publishes an event as the sealing rule decides. The caller must cause a step each millisecond.
   */
  void offer() {
    if (openEvents++ == 0 && sealing.onOpened(slot, nowNanos())) {
      seal();
    }
  }

  private void seal() {
    command(publish(openEvents));
    sealedBatches++;
    sealing.onSealed(slot, openEvents, nowNanos());
    openEvents = 0;
  }

  private long nowNanos() {
    return world.nowMs() * 1_000_000;
  }

  /** Sends an RPC with the next step, whatever the router does. */
  void inject(PeerId to, Rpc rpc) {
    injected.add(Map.entry(to, rpc));
  }

  /** Stops or resumes the handling of inputs; the backlog is handled with the next input. */
  void setFrozen(boolean isFrozen) {
    frozen = isFrozen;
  }

  /** Replaces the router as its supervisor would. The caller must repeat the connections. */
  void crashRouter() {
    inputs.removeIf(in -> !(in instanceof In.Do));
    router = new Gossipsub(id, config, network, random, router.retained());
    command(
        new GossipsubCommand.Subscribe(history == null ? List.of() : List.of(StreamNetwork.TOPIC)));
    command(new GossipsubCommand.ResumePublishing());
  }

  @Override
  public void handle(
      In<GossipsubCommand, Rpc, GossipsubTimer> in,
      long simulatedMs,
      Outbox<Rpc, GossipsubTimer, GossipsubEvent> out) {
    if (in instanceof In.Received(var from, Rpc rpc)
        && deaf
        && rpc.priority() != Rpc.Priority.CONTROL) {
      return;
    }
    inputs.add(in);
    if (sealing.poll(nowNanos()) != null) {
      seal();
    }
    injected.forEach(message -> out.send(message.getKey(), message.getValue()));
    injected.clear();
    while (!frozen && !inputs.isEmpty()) {
      In<GossipsubCommand, Rpc, GossipsubTimer> next = inputs.remove();
      if (next instanceof In.PeerUp(var peer, var link) && kind != Kind.FOREIGN) {
        var hello =
            new Extension.Hello(true, false, dataCentre, kind.hasStreams(), kind == Kind.CURRENT);
        out.send(peer, Rpc.ofExtensions(Rpc.Priority.CONTROL, List.of(hello)));
      }
      if (next instanceof In.PeerUp(var peer, var link) && world.sendsHello(peer)) {
        awaitingHello.add(peer);
      }
      if (next instanceof In.Received(var from, Rpc rpc)) {
        // The announcement opens each substream, so an earlier RPC belongs to one that was reset.
        if (rpc.extensions().stream().anyMatch(Extension.Hello.class::isInstance)) {
          awaitingHello.remove(from);
        } else if (awaitingHello.contains(from)) {
          continue;
        }
        world.onReceived(from, this, rpc);
      }
      router.handle(kind == Kind.NO_DIGESTS ? withoutDigests(next) : next, nowMs(), effects);
      effects.drain(effect -> perform(effect, out));
    }
  }

  /** Hides a neighbour's support for digests, so that this peer acts like one without them. */
  private static In<GossipsubCommand, Rpc, GossipsubTimer> withoutDigests(
      In<GossipsubCommand, Rpc, GossipsubTimer> in) {
    if (in instanceof In.Received(var from, Rpc rpc)
        && !rpc.extensions().isEmpty()
        && rpc.extensions().getFirst() instanceof Extension.Hello hello) {
      var older = new Extension.Hello(true, false, hello.dataCentre(), hello.streams(), false);
      return new In.Received<>(from, Rpc.ofExtensions(Rpc.Priority.CONTROL, List.of(older)));
    }
    return in;
  }

  private void perform(
      Out<Rpc, GossipsubTimer, GossipsubEvent> effect,
      Outbox<Rpc, GossipsubTimer, GossipsubEvent> out) {
    switch (effect) {
      case Out.Send(var to, Rpc rpc) -> {
        boolean isControl = rpc.extensions().stream().anyMatch(StreamControl.class::isInstance);
        Rpc sent = isControl && !kind.hasStreams() ? null : tamper.apply(rpc);
        if (sent != null) {
          out.send(to, sent);
        }
      }
      case Out.After(long delayMs, var timer) -> out.after(delayMs, timer);
      case Out.Dial(var peer) -> {
        if (world.dialing) {
          out.dial(peer);
        }
      }
      case Out.Emit(var event) -> onEvent(event);
      default -> throw new AssertionError(effect);
    }
  }

  private void onEvent(GossipsubEvent event) {
    switch (event) {
      case GossipsubEvent.Validate request ->
          command(
              new GossipsubCommand.CompleteValidation(
                  request.ticket(),
                  isSigned(request.message()) ? ValidationResult.ACCEPT : ValidationResult.FORGED));
      case GossipsubEvent.Delivered delivered -> record(delivered.message().data());
      case GossipsubEvent.Ordering(var output) -> bug.apply(output).forEach(this::onOrdering);
      case GossipsubEvent.Dispatched batch when !slot.isIdle() -> sealing.onDispatched(slot);
      case GossipsubEvent.Published result when !slot.isIdle() ->
          sealing.onFinished(slot, nowNanos());
      case GossipsubEvent.Flushed() -> flushed = true;
      case GossipsubEvent.PublishRejected rejected -> throw new AssertionError(rejected);
      default -> {}
    }
  }

  private void onOrdering(OrderingEvent event) {
    switch (event) {
      case OrderingEvent.Deliver events when verdict != null -> validate(events);
      case OrderingEvent.Deliver events -> record(events);
      case OrderingEvent.Missed(var stream, long count) -> {
        if (history != null) {
          history.missed(count);
        }
      }
      case OrderingEvent.Verify(long ticket, var batches) ->
          command(
              new GossipsubCommand.CompleteRepair(
                  ticket, Batch.areAuthentic(batches, StreamPeer::isSigned)));
      case OrderingEvent.SendCopies(var batch) ->
          command(
              commandFor(
                  IntStream.range(0, batch.count())
                      .mapToObj(i -> author.createCopy(batch, i))
                      .toList()));
      case OrderingEvent.Counted(var topic, var counter, long count) ->
          counts.merge(counter, count, Long::sum);
      case OrderingEvent.Unconfirmed late -> unconfirmed++;
      case OrderingEvent.CopiesStarted started -> {}
    }
  }

  /** Runs the real scheduler, whose concurrent calls end in any order. */
  private void validate(OrderingEvent.Deliver events) {
    validation.add(events);
    while (!calls.isEmpty()) {
      validation.onResult(calls.remove(random.nextInt(calls.size())), verdict);
    }
  }

  private final class Validated implements ValidationScheduler.Output {
    @Override
    public void accepted(OrderingEvent.Deliver events) {
      record(events);
    }

    @Override
    public void batchAccepted(Batch batch) {
      command(new GossipsubCommand.AcceptBatch(batch));
    }

    @Override
    public void batchRejected(Batch batch) {
      command(new GossipsubCommand.RejectBatch(batch));
    }

    @Override
    public void missed(long count) {
      throw new AssertionError("no validation waits");
    }

    @Override
    public void timedOut(boolean isEvent) {
      throw new AssertionError("no validation waits");
    }

    @Override
    public void rejected(PeerId author) {}

    @Override
    public void ignored() {}
  }

  private void record(OrderingEvent.Deliver events) {
    for (int i = events.next(0); i >= 0 && !events.repeated(); i = events.next(i + 1)) {
      record(events.batch().entry(i).payload());
    }
  }

  private void record(Bytes payload) {
    String text = payload.utf8();
    int first = text.indexOf(' ');
    if (history != null && first > 0) { // A hostile author's events have no number.
      received++;
      long number = Long.parseLong(text.substring(first + 1, text.indexOf(' ', first + 1)));
      history.delivered(text.substring(0, first), number, payload.hashCode());
    }
  }

  private GossipsubCommand commandFor(List<GossipMessage> messages) {
    tokens += messages.size();
    return new GossipsubCommand.Publish(tokens - messages.size(), messages);
  }

  private void command(GossipsubCommand command) {
    inputs.add(new In.Do<>(command));
  }

  static Bytes sign(Bytes author, Bytes signed) {
    return Sha256.of(author.concat(signed));
  }

  static boolean isSigned(GossipMessage message) {
    return sign(Objects.requireNonNull(message.from()), message.signedBytes())
        .equals(message.signature());
  }
}
