package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.SubscriptionChange.Kind;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.manage.Intervention;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.DurableHistoryChecker;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SiteHistoryChecker;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A simulated durable topic with its keepers, publishers and members. */
final class DurableWorld {
  static final String TOPIC = "orders";
  static final long EPOCH_MS = 1_800_000_000_000L;
  static final long DAY_MS = 86_400_000;
  static final StartPoint BEGINNING = StartPoint.atTime(SubscriptionChange.BEGINNING);
  static final List<String> DATA_CENTRES = List.of("eu", "us", "ap");
  static final Manifest.Retention WEEK = new Manifest.Retention(7 * DAY_MS, Long.MAX_VALUE, false);
  static final TopicSpec SPEC = specOf(WEEK, Manifest.Access.OPEN);

  final SimNetwork<Object, Envelope, Object, Object> net;
  final RandomGenerator random;
  final DurableHistoryChecker checker = new DurableHistoryChecker();
  final SiteHistoryChecker siteChecker = new SiteHistoryChecker();
  final List<SimProcess<?, ?, ?>> processes = new ArrayList<>();
  final List<SimKeeper> keepers = new ArrayList<>();

  /** The sites of whose keepers the clients have not heard yet. */
  final List<String> unannouncedSites = new ArrayList<>();

  final List<SimPublisher> publishers = new ArrayList<>();
  final List<SimMember> members = new ArrayList<>();

  /** The memory that each client can borrow. */
  int maxBorrowedBytes = 16 << 20;

  /** The limits with which keepers start. Checkpoints are frequent. */
  CatalogueConfig.Limits limits =
      new CatalogueConfig.Limits(64 << 10, 5_000, 4_096, 100_000, 10_000);

  long leaseDelayMs = DurableMessage.Leases.DURATION_MS;

  /** Whether the logs lose, delay and repeat some proposals. */
  boolean disturbsProposals;

  long extraLogDelayMs;

  /** Receives the size of each entry that a leader proposes. */
  IntConsumer onProposed = bytes -> {};

  boolean encodesMessages = true;

  /** Whether the topic's events are passed to the checker of sites. */
  boolean hasSites;

  private final Map<String, DurableHistoryChecker> otherCheckers = new HashMap<>();
  private @Nullable SimOperator operator;

  /** Creates a world without processes. */
  DurableWorld(long seed) {
    this.random = new SplittableRandom(seed);
    this.net = SimNetwork.seeded(seed, (id, own) -> processOf(id).spawn(own));
    net.latency((from, to, own) -> latencyMs(processes.get(from), processes.get(to), own));
  }

  /** Starts a lone keeper or a group whose settings have the topic. */
  DurableWorld(long seed, int keeperCount, Manifest.Retention retention, Manifest.Access access) {
    this(seed);
    startKeepers(keeperCount, SimKeeper.Order.TOPIC, retention, access);
    if (keeperCount > 1) {
      operator().found(keepers);
      runUntil(
          "all keepers have the topic",
          () -> keepers.stream().allMatch(keeper -> keeper.machine().keeps(TOPIC)));
    }
    checker.requireTopicOrder();
  }

  DurableWorld(long seed, int keeperCount) {
    this(seed, keeperCount, WEEK, Manifest.Access.OPEN);
  }

  /** Starts a lone keeper or a group with an ordered topic. The keepers grant leases at once. */
  static DurableWorld ordered(long seed, int keeperCount) {
    var world = new DurableWorld(seed);
    world.leaseDelayMs = 0;
    return world.startOrdered(keeperCount, SPEC);
  }

  /** Starts a lone keeper or a group, and creates the topic at run time. */
  DurableWorld startOrdered(int keeperCount, TopicSpec spec) {
    startKeepers(keeperCount, SimKeeper.Order.UNLISTED, WEEK, Manifest.Access.OPEN);
    if (keeperCount > 1) {
      operator().found(keepers);
    }
    operator().declare(TOPIC, spec);
    checker.requireTopicOrder();
    return this;
  }

  /**
   * Starts keepers in different data centres. Several of them need two copies in two data centres.
   */
  void startKeepers(
      int count, SimKeeper.Order order, Manifest.Retention retention, Manifest.Access access) {
    for (int i = 0; i < count; i++) {
      keepers.add(new SimKeeper(this, DATA_CENTRES.get(i % 3)));
    }
    int copies = Math.min(2, count);
    var manifest = new Manifest(1, placesOf(keepers), List.of(), copies, copies, retention, access);
    for (SimKeeper keeper : keepers) {
      keeper.manifest = manifest;
      keeper.order = order;
      keeper.start();
    }
  }

  static SequencedMap<PeerId, String> placesOf(List<SimKeeper> keepers) {
    SequencedMap<PeerId, String> places = new LinkedHashMap<>();
    keepers.forEach(keeper -> places.put(keeper.id, keeper.dataCentre));
    return places;
  }

  static long latencyMs(SimProcess<?, ?, ?> from, SimProcess<?, ?, ?> to, RandomGenerator random) {
    return from.dataCentre.equals(to.dataCentre) ? random.nextInt(1, 3) : random.nextInt(20, 60);
  }

  static TopicSpec specOf(Manifest.Retention retention, Manifest.Access access) {
    return new TopicSpec(retention, access, 0, 0, Math.min(retention.maxAgeMs(), 600_000), 0);
  }

  SimProcess<?, ?, ?> processOf(PeerId id) {
    for (SimProcess<?, ?, ?> process : processes) {
      if (process.id.equals(id)) {
        return process;
      }
    }
    throw new AssertionError("unknown peer " + id);
  }

  DurableHistoryChecker checkerOf(String topic) {
    return topic.equals(TOPIC)
        ? checker
        : otherCheckers.computeIfAbsent(topic, same -> new DurableHistoryChecker());
  }

  /** Returns the only manager of the catalogue. */
  SimOperator operator() {
    operator = operator == null ? new SimOperator(this) : operator;
    return operator;
  }

  <T> T any(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  List<SimKeeper> running() {
    return keepers.stream().filter(SimKeeper::isAlive).toList();
  }

  /** Returns the running member that leads in the highest term. */
  Optional<SimKeeper> leader() {
    return running().stream()
        .filter(
            keeper ->
                keeper.log != null && keeper.log.leads() && keeper.groupStatus().roster() != null)
        .max(Comparator.comparingLong(keeper -> keeper.logFiles.term));
  }

  SimKeeper awaitLeader() {
    runUntil("there is a leader", () -> leader().isPresent());
    return leader().orElseThrow();
  }

  List<SimKeeper> followers() {
    SimKeeper leader = awaitLeader();
    return keepers.stream().filter(keeper -> !keeper.equals(leader)).toList();
  }

  /**
   * Starts a keeper that waits to be added to a group. The settings of all keepers then list it.
   */
  SimKeeper addKeeper(String dataCentre) {
    var added = new SimKeeper(this, dataCentre);
    keepers.add(added);
    added.order = SimKeeper.Order.UNLISTED;
    var manifest = new Manifest(1, placesOf(keepers), List.of(), 1, 1, WEEK, Manifest.Access.OPEN);
    keepers.forEach(keeper -> keeper.manifest = manifest);
    added.start();
    return added;
  }

  List<PeerId> seeds() {
    return keepers.stream()
        .filter(keeper -> !unannouncedSites.contains(keeper.dataCentre))
        .map(keeper -> keeper.id)
        .toList();
  }

  SimKeeper keeper(int index) {
    return keepers.get(index);
  }

  SimPublisher addPublisher() {
    return addPublisher(publisher -> {});
  }

  SimPublisher addPublisher(Consumer<SimPublisher> setUp) {
    publishers.add(new SimPublisher(this, DATA_CENTRES.get(publishers.size() % 3)));
    setUp.accept(publishers.getLast());
    publishers.getLast().start();
    return publishers.getLast();
  }

  SimMember addMember() {
    return addMember(member -> {});
  }

  SimMember addMember(Consumer<SimMember> setUp) {
    members.add(new SimMember(this, DATA_CENTRES.get(members.size() % 3)));
    setUp.accept(members.getLast());
    members.getLast().start();
    return members.getLast();
  }

  DurableWorld run(long durationMs) {
    net.runForMs(durationMs);
    return this;
  }

  /** Lets time pass in which all processes are suspended, and then a minute in which they run. */
  DurableWorld skip(long durationMs) {
    processes.forEach(process -> process.suspend(durationMs));
    return run(durationMs + 60_000);
  }

  DurableWorld skipDays(int days) {
    return skip(days * DAY_MS);
  }

  /** Runs while each publisher publishes about ten events a second. */
  DurableWorld publishFor(long durationMs) {
    for (long ms = 0; ms < durationMs; ms += 200) {
      publishers.forEach(publisher -> publisher.publish(random.nextInt(5)));
      run(200);
    }
    return this;
  }

  /** Runs until a condition holds, for at most two minutes, and returns how long that took. */
  long runUntil(String description, BooleanSupplier condition) {
    long startMs = net.nowMs();
    while (!condition.getAsBoolean()) {
      if (net.nowMs() - startMs > 120_000) {
        throw new AssertionError(
            "timed out until "
                + description
                + ": "
                + checker.verdict()
                + running().stream()
                    .map(
                        keeper ->
                            "\n"
                                + keeper.name()
                                + " "
                                + keeper.status()
                                + " "
                                + keeper.groupStatus())
                    .toList());
      }
      run(50);
    }
    return net.nowMs() - startMs;
  }

  /**
   * Runs until all events have a result, the running keepers agree and the subscription has no lag.
   */
  Verdict settle() {
    runUntil(
        "all events have a result",
        () ->
            publishers.stream()
                .allMatch(publisher -> !publisher.isAlive() || publisher.open.isEmpty()));
    run(4_000);
    runUntil(
        "the keepers agree and there is no lag",
        () ->
            keepers.stream()
                .filter(SimKeeper::isAlive)
                .map(SimKeeper::status)
                .allMatch(
                    status ->
                        status.report().getBehind() == 0
                            && status.report().getSubscriptionsList().stream()
                                .allMatch(subscription -> subscription.getLag() == 0)));
    return checker.verdict();
  }

  /** Checks the members, which must all belong to one subscription. */
  void assertNoBucketHasTwoOwners() {
    long leased = 0;
    for (SimMember member : members) {
      long own = member.leased();
      if ((leased & own) != 0) {
        throw new AssertionError(member.name() + " owns a bucket together with another member");
      }
      leased |= own;
    }
  }

  void partition(SimProcess<?, ?, ?>... side) {
    List<PeerId> ids = Stream.of(side).map(process -> process.id).toList();
    net.partition(peer -> ids.contains(peer.id()));
  }

  RequestEvent<Definition> change(Kind kind, long startMs) {
    return change(kind, StartPoint.atTime(startMs));
  }

  RequestEvent<Definition> change(Kind kind, StartPoint start) {
    return change(new SubscriptionChange.Request(kind, "billing", List.of(), start));
  }

  RequestEvent<Definition> change(SubscriptionChange.Request request) {
    var client = new SimClient<>(this, SubscriptionChange::new, request);
    runUntil("a change has a result", () -> !client.events.isEmpty());
    client.kill();
    return client.events.getFirst();
  }

  /** Skips an event, or else retries dead letters. */
  List<InterventionState> intervene(EventRef skip, List<FailureState.Retry> retries) {
    return intervene(new Intervention.Request("billing", true, skip, retries));
  }

  List<InterventionState> intervene(Intervention.Request request) {
    var client = new SimClient<>(this, (config, own) -> new Intervention(config), request);
    runUntil("an intervention has a result", () -> !client.events.isEmpty());
    client.kill();
    assertThat(client.events.getFirst()).isInstanceOf(RequestEvent.Done.class);
    return ((RequestEvent.Done<List<InterventionState>>) client.events.getFirst()).result();
  }

  /** Replays until nothing more arrives. */
  List<Event> replay(long startMs) {
    var client =
        new SimClient<>(
            this,
            (config, own) -> new Replay(config, StartPoint.atTime(startMs), true),
            new Replay.Demand(Long.MAX_VALUE));
    for (int seen = -1; seen < client.events.size(); run(1_500)) {
      seen = client.events.size();
    }
    client.kill();
    return read(client.events);
  }

  /** Starts a replay that ends. */
  SimClient<Replay.Demand, Tick, Replay.Event> startReplay(String topic, StartPoint start) {
    return new SimClient<>(
        this,
        topic,
        (config, own) -> new Replay(config, start, false),
        new Replay.Demand(Long.MAX_VALUE));
  }

  /** Runs until a replay has completed or failed, and returns all its output. */
  List<Replay.Event> finish(SimClient<?, ?, Replay.Event> replay) {
    runUntil(
        "a replay has ended",
        () ->
            !replay.events.isEmpty()
                && (replay.events.getLast() instanceof Replay.Completed
                    || replay.events.getLast() instanceof Replay.Failed));
    replay.kill();
    return replay.events;
  }

  /** Replays up to the end, which it must reach. */
  List<Event> replayToEnd(String topic, StartPoint start) {
    return complete(startReplay(topic, start));
  }

  /** Replays a whole topic from one keeper. */
  List<Event> replayAt(SimKeeper keeper, String topic) {
    var replay = startReplay(topic, BEGINNING);
    replay.mutedTo = peer -> !peer.equals(keeper.id);
    return complete(replay);
  }

  private List<Event> complete(SimClient<?, ?, Replay.Event> replay) {
    List<Replay.Event> events = finish(replay);
    assertThat(events.getLast()).isEqualTo(new Replay.Completed());
    return read(events);
  }

  /** Checks that a keeper alone serves every event of the topic once and in order. */
  void assertComplete(SimKeeper keeper) {
    assertThat(checker.verdictOf(replayAt(keeper, TOPIC)))
        .as("replay from %s", keeper.name())
        .matches(Verdict::isExactlyOnce);
  }

  Verdict verdictOfReplay() {
    return checker.verdictOf(replayToEnd(TOPIC, BEGINNING));
  }

  /** Returns the events of a replay, and passes their places to the checker. */
  List<Event> read(List<Replay.Event> replay) {
    for (Replay.Event event : replay) {
      if (event instanceof Replay.Events(KeptBatch batch, int from)) {
        String stream = batch.stream().toString();
        for (int index = from; index < batch.count(); index++) {
          checkerOf(batch.stream().topic())
              .read(
                  SimPublisher.eventAt(batch.signed(), index),
                  stream,
                  LogStream.offsetOf(batch.stream(), batch.first() + index));
        }
      }
    }
    return eventsOf(replay);
  }

  static List<Event> eventsOf(List<Replay.Event> replay) {
    List<Event> replayed = new ArrayList<>();
    for (Replay.Event event : replay) {
      if (event instanceof Replay.Events(KeptBatch batch, int from)) {
        IntStream.range(from, batch.count())
            .filter(index -> !batch.isSkipped(index))
            .forEach(index -> replayed.add(SimPublisher.eventAt(batch.signed(), index)));
      }
    }
    return replayed;
  }

  /** Cuts all power, and then checks a replay from each keeper. */
  void assertEachKeeperHasEverything() {
    List<SimKeeper> running = running();
    run(2_000);
    Stream.concat(publishers.stream(), members.stream()).forEach(SimProcess::kill);
    running.forEach(SimKeeper::cutPower);
    running.forEach(SimKeeper::start);
    run(10_000);
    running.forEach(this::assertComplete);
  }

  /** A stand-in for a signature, because real ones would dominate the run time. */
  static Bytes sign(Bytes author, Bytes signed) {
    return Sha256.of(author.concat(signed));
  }

  static boolean isSigned(GossipMessage message) {
    return sign(Objects.requireNonNull(message.from()), message.signedBytes())
        .equals(message.signature());
  }
}
