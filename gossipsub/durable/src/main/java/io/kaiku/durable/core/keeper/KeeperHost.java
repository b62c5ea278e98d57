package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.DurableMessage.Renew;
import io.kaiku.durable.core.rpc.DurableMessage.Renewed;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the {@link Keeper}s of all topics in a store, which only one thread may use. A sealed topic
 * has a timer of its own. The ordered topics can be thousands, so {@link OrderedTopics} chooses
 * which of them to tick.
 */
public final class KeeperHost {
  /** The time between two ticks. */
  public static final long TICK_MS = 250;

  /**
   * How long a topic is in use after a request. Only the read of a quiescent member waits longer.
   */
  static final long ACTIVE_MS = 12_000;

  private static final KeeperEvent ABANDONED =
      new KeeperEvent.Warning(
          "the topic is in the store but no longer kept, so its events cannot be read and never"
              + " expire; keep it again, or remove it from the stopped store");

  final QuiescentMembers quiescent = new QuiescentMembers();
  final EventStore store;
  final Outbox<Envelope, KeeperTimer, TaggedEvent> out;

  /** The topics that are stored but not kept, without those of their dead letters. */
  final Set<String> abandoned = new TreeSet<>();

  /** No topic is in both maps between two steps. */
  final Map<String, Keeper> sealed = new LinkedHashMap<>();

  final NavigableMap<String, Keeper> byTopic = new TreeMap<>();

  /** The ordered topics that are in use. */
  final Map<String, Long> activeUntilMs = new LinkedHashMap<>();

  /** The ordered topics by their last change. The retention clock does not count. */
  final ChangeLog<String> changes = new ChangeLog<>();

  /** Those that have changed since {@link OrderedTopics#syncAll}. */
  final Set<String> unsynced = new LinkedHashSet<>();

  long nowMs;
  private final Bytes storeId;
  private final Keeper.Shared shared;
  private boolean hasStarted;

  /** Creates a host whose topics are yet to be opened. */
  public KeeperHost(
      EventStore store,
      RandomGenerator random,
      long nowMs,
      Outbox<Envelope, KeeperTimer, TaggedEvent> out) {
    this.nowMs = nowMs;
    this.out = out;
    this.storeId = store.id();
    this.shared =
        new Keeper.Shared(random, new PageSizer<>(), quiescent, activeUntilMs::size, this::find);
    this.store = store;
    store.topics().stream()
        .filter(
            topic ->
                !topic.equals(Envelope.GROUP)
                    && store.topic(topic).stateBytes() + store.topic(topic).bytes() > 0)
        .map(DeadLetterRecord::originOf)
        .forEach(abandoned::add);
  }

  /** Creates the keeper of a topic, from what the store has of it. */
  Keeper load(KeeperConfig config, GroupView group, TopicOrder.State state) {
    var context =
        new KeeperContext(
            config,
            group,
            state,
            store.topic(config.topic()),
            storeId,
            new TopicOutbox(config.topic(), out),
            nowMs);
    return new Keeper(config, context, shared);
  }

  void addSealed(String topic, Keeper keeper) {
    sealed.put(topic, keeper);
    abandoned.remove(topic);
    if (hasStarted) {
      tick(topic);
      out.emit(new TaggedEvent(topic, new KeeperEvent.Changed()));
    }
  }

  public void beginStep(long stepMs) {
    nowMs = stepMs;
  }

  /** Handles an input. Any command starts the timers. */
  public void handle(In<?, Envelope, KeeperTimer> in) {
    switch (in) {
      case In.Received(PeerId from, Envelope(String topic, DurableMessage message)) -> {
        if (byTopic.containsKey(topic)) {
          activeUntilMs.put(topic, nowMs + ACTIVE_MS);
        }
        if (keeps(topic)) {
          step(topic, in);
        } else if (message instanceof Describe request) {
          out.send(
              from,
              new Envelope(
                  topic,
                  Description.ofRefusal(
                      request.client(), request.sentMs(), 0, storeId, Refusal.NOT_KEPT)));
        }
      }
      case In.Fired(KeeperTimer timer)
          when timer.kind() != KeeperTimer.Kind.TICK && keeps(timer.topic()) ->
          step(timer.topic(), in);
      case In.Fired(KeeperTimer timer) when sealed.containsKey(timer.topic()) ->
          tick(timer.topic());
      case In.Do(var start) -> {
        hasStarted = true;
        abandoned.forEach(topic -> out.emit(new TaggedEvent(topic, ABANDONED)));
        sealed.keySet().forEach(this::tick);
      }
      case In.PeerUp(PeerId peer, PeerLink link) -> {
        sealed.keySet().forEach(topic -> step(topic, in));
        activeUntilMs.keySet().stream()
            .filter(topic -> manifest(topic).isKeeper(peer))
            .forEach(topic -> step(topic, in));
      }
      case In.PeerDown(PeerId peer) ->
          Stream.concat(sealed.keySet().stream(), activeUntilMs.keySet().stream())
              .forEach(topic -> step(topic, in));
      default -> {}
    }
  }

  /**
   * Renews quiescent members; see {@link QuiescentMembers#onRenew}.
   *
   * @param isServing returns whether the peer responds to the requests of a topic
   */
  public Renewed onRenew(PeerId from, Renew request, Predicate<String> isServing) {
    return quiescent.onRenew(
        from, request, topic -> isServing.test(topic) && !begin(topic).isHalted(), nowMs);
  }

  /** Forgets, from time to time, the quiescent members that have left or changed. */
  public void sweep() {
    quiescent.sweep(nowMs);
  }

  void tick(String topic) {
    var timer = new KeeperTimer(topic, KeeperTimer.Kind.TICK);
    if (sealed.containsKey(topic) && !keeperOf(topic).isHalted()) {
      out.after(TICK_MS, timer);
    }
    step(topic, new In.Fired<>(timer));
  }

  private void step(String topic, In<?, Envelope, KeeperTimer> in) {
    run(topic, keeper -> keeper.handle(in));
  }

  /** Runs an action that may change what the other keepers copy. */
  void run(String topic, Consumer<Keeper> action) {
    Keeper keeper = begin(topic);
    long before = keeper.context.changes.latest();
    try {
      action.accept(keeper);
    } finally {
      if (keeper.context.changes.latest() != before && byTopic.containsKey(topic)) {
        changes.touch(topic);
        unsynced.add(topic);
      }
    }
  }

  Keeper begin(String topic) {
    Keeper keeper = keeperOf(topic);
    keeper.beginStep(nowMs);
    return keeper;
  }

  Keeper keeperOf(String topic) {
    return Objects.requireNonNull(find(topic));
  }

  private @Nullable Keeper find(String topic) {
    Keeper ordered = byTopic.get(topic);
    return ordered != null ? ordered : sealed.get(topic);
  }

  void remove(String topic) {
    sealed.remove(topic);
    byTopic.remove(topic);
    quiescent.removeAllOf(topic);
    activeUntilMs.remove(topic);
    unsynced.remove(topic);
    changes.remove(topic);
    out.emit(new TaggedEvent(topic, new KeeperEvent.Changed()));
  }

  public boolean keeps(String topic) {
    return byTopic.containsKey(topic) || sealed.containsKey(topic);
  }

  /**
   * Returns the state of a topic that it keeps, as of its last step. It reads the index of each
   * stream.
   */
  public KeeperStatus status(String topic) {
    return keeperOf(topic).status();
  }

  public Manifest manifest(String topic) {
    return keeperOf(topic).context.manifest;
  }

  /** Returns the {@linkplain TopicOrder sealed} topics, including those of their dead letters. */
  public Set<String> sealedTopics() {
    return Collections.unmodifiableSet(sealed.keySet());
  }

  /**
   * Returns the names that no ordered topic can have: those that it keeps, and those that it has
   * kept.
   */
  public List<String> takenNames() {
    return Stream.concat(
            sealed.keySet().stream().map(DeadLetterRecord::originOf), abandoned.stream())
        .distinct()
        .toList();
  }

  /**
   * Returns the ends of a topic's streams, or null until some keepers have exchanged all that they
   * held at a time.
   */
  public @Nullable List<StreamEnd> commonEnds(
      String topic, Collection<PeerId> members, long sinceMs) {
    Keeper keeper = sealed.get(topic);
    return keeper != null && keeper.replicator.isUpToDateSince(sinceMs, members::contains)
        ? keeper.streams.commonEnds(members)
        : null;
  }
}
