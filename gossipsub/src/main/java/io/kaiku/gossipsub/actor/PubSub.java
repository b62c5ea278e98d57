package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.Gossipsub.RetainedState;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubCommand.SendOutcome;
import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.Score;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.concurrent.ActorThreads;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The publish-subscribe API of one peer. Subscriptions, configuration, validators and publishes are
 * kept here and survive a restart of the router: a new router reads them, so nothing depends on a
 * message to an actor that may be restarting. Thread-safe; only {@link #publish} blocks.
 *
 * <p>A topic name has 1 to {@code kaiku.gossipsub.limits.peer.max-topic-bytes} bytes of UTF-8.
 * Other names are rejected with {@link IllegalArgumentException}.
 */
public final class PubSub {
  /** The topic of the overlay monitor. It is not listed, and does not count towards limits. */
  public static final String OVERLAY_TOPIC = TopicAccess.OVERLAY_TOPIC;

  private static final Logger LOG = LoggerFactory.getLogger(PubSub.class);

  /** The most partial messages that may wait in the router's mailbox. */
  private static final int MAX_QUEUED_PARTIALS = 1_024;

  // The following fields are shared with the running router.
  final PeerId self;
  final Tools tools;
  final Executor executor;
  final TopicTable topics;
  final TopicWatchers watchers;
  final PublishQueue publishQueue;
  final BatchPublisher batches;
  final EventDispatcher events;
  final Rebroadcasts rebroadcasts;
  final LongAdder duplicates = new LongAdder();
  final Map<PeerId, Double> appScores = new ConcurrentHashMap<>();
  final Map<PeerId, String> remoteDataCentres = new ConcurrentHashMap<>();
  volatile Map<PeerId, Score> scores = Map.of();
  volatile Supplier<Map<String, Boolean>> dataCentres = Map::of;
  volatile @Nullable RetainedState retained;
  volatile @Nullable Tracer tracer;
  volatile boolean expectingPeers;
  volatile boolean draining;

  private final GossipsubSettings settings;

  private final Supplier<Authorizer> authorizer;
  private final MessageAuthor author;
  private final LogThrottle unlistedLog = new LogThrottle();
  private final TopicCounters counters = new TopicCounters();
  private final Map<String, BiConsumer<PeerId, Extension.Partial>> partialHandlers =
      new ConcurrentHashMap<>();

  private final CompletableFuture<Void> subscribersCompleted = new CompletableFuture<>();
  private final AtomicBoolean wakePending = new AtomicBoolean();
  private final AtomicBoolean terminated = new AtomicBoolean();
  private final AtomicReference<@Nullable GossipsubActorAdapter> router = new AtomicReference<>();
  private final TopicUsage usage = new TopicUsage(router::get);
  private volatile Semaphore partialPermits = new Semaphore(MAX_QUEUED_PARTIALS);
  private volatile @Nullable Outlet outlet;
  private volatile @Nullable Isolation isolation;

  /** The event loop that last had input for the router, and so probably writes its output. */
  private volatile @Nullable Executor lastLoop;

  /** Whether the router calls an ID function of the application, which might block. */
  private volatile boolean hasCustomIds;

  /**
   * Receives the messages of a topic in delivery order. It is called in the router's actor, so it
   * must neither block nor throw.
   */
  public interface Sink {
    /**
     * Receives a message.
     *
     * @param local whether this peer published the message
     * @return the number of messages that the sink dropped because it was full
     */
    long deliver(Delivered message, boolean local, long nowMs);

    /**
     * Receives the next events of an event stream. It may be called on a validator's thread instead
     * of the actor. By default, each event is received as a message of its own.
     *
     * @return the number of events that the sink dropped because it was full
     */
    default long deliver(OrderingEvent.Deliver events, boolean local, long nowMs) {
      long dropped = 0;
      for (int i = events.next(0); i >= 0; i = events.next(i + 1)) {
        GossipMessage message = events.batch().unpack(i);
        dropped +=
            deliver(
                new Delivered(message.id(MessageIdFunction.ORIGIN), message, events.from()),
                local,
                nowMs);
      }
      return dropped;
    }

    /**
     * Reports that messages are missing at this position: they could not be recovered, or were
     * dropped before they could be validated.
     */
    void missed(long count);

    /** Returns whether the sink discards all plain messages, because it filters by subject. */
    default boolean ignoresPlainMessages() {
      return false;
    }

    /** Signals that no more messages follow. */
    void complete();
  }

  /**
   * Validates the messages of a topic after signature verification, before they are delivered and
   * forwarded (gossipsub v1.1, "Extended Validators").
   */
  @FunctionalInterface
  public interface TopicValidator {
    /**
     * Validates one message. Each call has its own thread and may block; up to {@code
     * kaiku.gossipsub.validation.max-concurrent} calls run at a time. The messages of each author
     * are still delivered in arrival order. A failure counts as {@link ValidationResult#IGNORE},
     * and the validation times out after 30 s.
     */
    CompletionStage<ValidationResult> validate(Validate message);
  }

  /** Selects and observes traced messages, except under a policy or a subscriber allow-list. */
  public interface Tracer {
    /**
     * Returns whether to mark the next local message as traced. Called on the publishing thread.
     *
     * @param requested whether the publisher has asked for a trace
     */
    boolean shouldTrace(String topic, boolean requested);

    /**
     * Observes a traced message, whether received or published. Called in the router's actor, so it
     * must neither block nor throw.
     */
    void onDelivered(Delivered message);
  }

  PubSub(
      GossipsubSettings settings,
      Identity identity,
      Supplier<Authorizer> authorizer,
      Tools tools,
      Executor executor) {
    this.authorizer = authorizer;
    this.settings = settings;
    this.tools = tools;
    this.self = identity.peerId();

    this.executor = executor;
    this.author = MessageAuthor.of(identity, TimeUnit.MILLISECONDS.toNanos(tools.clock().nowMs()));
    // The name outlasts a lapse of the credential, because keepers refuse a batch without it.
    var service = new AtomicReference<@Nullable String>();
    author.setService(
        () ->
            service.updateAndGet(
                known -> known != null ? known : authorizer.get().serviceOf(identity.peerId())));
    this.topics = new TopicTable(settings, this::wakeRouter);
    this.watchers = new TopicWatchers(executor);
    this.publishQueue =
        new PublishQueue(
            new PublishWindow(settings.maxWaiting(), settings.maxWaitingBytes(), executor),
            executor,
            () -> wakeRouter(hasCustomIds ? null : lastLoop));
    this.rebroadcasts = new Rebroadcasts(settings.maxWaiting());
    this.batches = new BatchPublisher(this, identity.peerId(), author, tools);
    this.events = new EventDispatcher(this, tools);
  }

  /** Returns the outlet that replaces the router, or empty if the peer runs a router. */
  public Optional<Outlet> outlet() {
    return Optional.ofNullable(outlet);
  }

  void replaceRouter() {
    outlet = new Outlet(this);
  }

  public GossipsubSettings settings() {
    return settings;
  }

  /**
   * Returns the current policy and service names. A device leaves the decisions to its uplink
   * server.
   */
  public Authorizer authorizer() {
    return outlet == null ? authorizer.get() : Authorizer.LISTS_ONLY;
  }

  /** Returns the configuration of topics that have none of their own. */
  public TopicConfig defaults() {
    return settings.router().topicDefaults();
  }

  /**
   * Sets the configuration of a topic, on which all its peers must agree. It applies to messages
   * that arrive from now on, so set it before joining. {@link TopicConfig#validated} is derived
   * from {@link #registerValidator}.
   *
   * @throws TopicRejectedException if the messages could exceed the RPC size limit, or if the
   *     signature policy is unsafe in this network
   */
  public void configure(String topic, TopicConfig config) {
    if (config.maxDataBytes() > settings.rpcCeilingBytes() - GossipsubSettings.ENVELOPE_BYTES) {
      throw new TopicRejectedException(
          "a payload of "
              + config.maxDataBytes()
              + " bytes does not fit into an RPC of "
              + settings.rpcCeilingBytes()
              + " bytes",
          "lower maxDataBytes, or raise max-rpc-bytes and max-pending-bytes in"
              + " kaiku.gossipsub.limits");
    }
    GossipsubSettings.requireSafePolicy(config, settings.privateNetwork());
    if (!config.hasKnownAuthors(authorizer(), topic)) {
      throw new TopicRejectedException(TopicConfig.NEEDS_SIGNATURES, TopicConfig.USE_SIGNATURES);
    }
    if (config.policy() == SignaturePolicy.HOP_BY_HOP) {
      LOG.info(
          "events of {} are not signed: any member can publish in the name of any other", topic);
    }
    if (!config.hasBuiltInIds()) {
      hasCustomIds = true;
    }
    topics.configure(checkName(topic), config);
  }

  /** Releases the configuration of a topic; the defaults apply to its next use. */
  public void unconfigure(String topic) {
    topics.unconfigure(topic);
  }

  /** Returns the configuration that applies to a topic. */
  public TopicConfig topicConfig(String topic) {
    return orDefaults(topics.desired(topic).config());
  }

  /**
   * Sets the validator of a topic until the registration is closed.
   *
   * @throws TopicRejectedException if the topic already has one
   */
  public Registration registerValidator(String topic, TopicValidator validator) {
    return topics.registerValidator(
        checkName(topic), validator, events.newValidation(topic, validator));
  }

  /**
   * Joins a topic until the registration is closed.
   *
   * @param sink receives the messages; if null, they are only forwarded
   * @throws TopicRejectedException if too many topics are joined, or the peer runs no router
   */
  public Registration join(String topic, @Nullable Sink sink) {
    if (outlet != null) {
      throw new TopicRejectedException(
          "this peer publishes through an uplink and joins no mesh, so it cannot subscribe",
          "subscribe on a peer without an uplink");
    }
    // The authorizer reports a missing right.
    Denial denial = publishConfig(topic).access().checkSubscriber(authorizer(), topic, self);
    if (denial != null
        && denial.kind() == Denial.Kind.UNLISTED
        && unlistedLog.record(1, tools.clock().nowMs()) > 0) {
      LOG.warn(
          "this peer joins the topic {} but is not among its subscribers, so peers with the same"
              + " list send it nothing; add {} to the list",
          topic,
          self);
    }
    return topics.join(checkName(topic), sink);
  }

  /**
   * Signs a message on the calling thread, and publishes it to the local and remote subscribers of
   * a topic, which need not be joined. Without remote subscribers, it is kept for 10 s for the
   * first one.
   *
   * @param maxBlockMs how long to block while the limits of {@code kaiku.gossipsub.publish} are
   *     reached. If negative, the message is queued regardless, and the caller must bound the
   *     number of its outstanding publishes.
   * @return completes when every peer that does not lag behind has acknowledged the message; fails
   *     with {@link PublishException}
   */
  public CompletionStage<PublishResult> publish(String topic, Bytes data, long maxBlockMs) {
    return publishQueue.publish(createMessage(topic, data, false), maxBlockMs);
  }

  /** Returns the publisher of this peer's event streams. */
  public BatchPublisher batches() {
    return batches;
  }

  /** Publishes messages consecutively, without blocking. */
  public List<CompletionStage<PublishResult>> publishAll(String topic, List<Bytes> payloads) {
    return publishQueue.publishAll(
        payloads.stream().map(data -> createMessage(topic, data, false)).toList());
  }

  /** Publishes a message without blocking, and asks the {@link Tracer} to trace it. */
  public CompletionStage<PublishResult> publishTraced(String topic, Bytes data) {
    return publishQueue.publish(createMessage(topic, data, true), PublishWindow.NEVER_BLOCK);
  }

  /**
   * Sets whether more peers are expected, as during bootstrapping. While they are, a publish to a
   * topic without remote subscribers waits up to 10 s for one instead of completing at once.
   */
  public void expectPeers(boolean expected) {
    expectingPeers = expected;
    wakeRouter();
  }

  /** Whether the peer is cut off from the network that it is meant to join. No method blocks. */
  public interface Isolation {
    boolean isIsolated();

    /** Returns the latest reason for which the peer could not join. */
    Throwable cause();
  }

  /** Makes a publish fail if the peer is isolated for as long as its message is held. */
  public void setIsolation(Isolation source) {
    isolation = source;
  }

  public boolean isIsolated() {
    Isolation source = isolation;
    return source != null && source.isIsolated();
  }

  public boolean isExpectingPeers() {
    return expectingPeers;
  }

  /** Returns the data centre of a neighbour if it is another than the local one, or else null. */
  public @Nullable String remoteDataCentreOf(PeerId peer) {
    return remoteDataCentres.get(peer);
  }

  /** Returns whether the events of a topic may be compressed. Any name is allowed. */
  public boolean compresses(String topic) {
    return orDefaults(topics.get(topic).config).compressed();
  }

  /** Sets the source of the other data centres, and of whether each has a connected peer. */
  public void setDataCentres(Supplier<Map<String, Boolean>> source) {
    dataCentres = source;
  }

  /**
   * Sends the queued publishes, gives event streams up to 5 s to close their gaps, and then leaves
   * every topic. Publishing remains possible.
   *
   * @return completes when no publish is in progress; never fails
   */
  public CompletionStage<Void> drain() {
    batches.flush();
    draining = true;
    wakeRouter();
    if (outlet != null) {
      completeSubscribers();
    }
    return subscribersCompleted
        .thenCompose(left -> batches.whenIdle())
        .thenCompose(idle -> publishQueue.whenIdle());
  }

  /**
   * Joins a topic and exchanges partial messages in it until the registration is closed.
   *
   * @param handler called in the router's actor, so it must neither block nor throw
   */
  public Registration exchangeParts(String topic, BiConsumer<PeerId, Extension.Partial> handler) {
    configure(topic, topicConfig(topic).withPartial(true));
    if (partialHandlers.putIfAbsent(topic, handler) != null) {
      throw new TopicRejectedException(
          "the topic already has a handler for partial messages", "close that exchange first");
    }
    Registration joined = join(topic, null);
    return () -> {
      if (partialHandlers.remove(topic, handler)) {
        joined.close();
        configure(topic, topicConfig(topic).withPartial(false));
      }
    };
  }

  /** Sends a partial message. Returns false if too many are queued, or no router is running. */
  public boolean sendPart(PeerId to, Extension.Partial part) {
    Semaphore permits = partialPermits;
    return permits.tryAcquire()
        && execute(new GossipsubCommand.SendPartial(to, part), permits::release);
  }

  /** Returns the scores of connected peers at the last heartbeat, without those that were zero. */
  public Map<PeerId, Score> scores() {
    return scores;
  }

  /** Sets the application-specific score (P5) of a peer, which need not be connected. */
  public synchronized void setAppScore(PeerId peer, double score) {
    if (!Double.isFinite(score)) {
      throw new IllegalArgumentException("a score must be a finite number, not " + score);
    }
    appScores.compute(peer, (same, previous) -> score == 0 ? null : score);
    execute(new GossipsubCommand.SetAppScore(peer, score), () -> {});
  }

  /** Returns the number of duplicate messages received since the peer started. */
  public long duplicates() {
    return duplicates.sum();
  }

  public TopicUsage usage() {
    return usage;
  }

  public TopicCounters counters() {
    return counters;
  }

  /** Returns the number of this peer's subscriptions of a topic. */
  public int countSinks(String topic) {
    return topics.get(topic).sinks.size();
  }

  /** Records events that their publisher has never sealed, because no subscriber has come. */
  public void recordUnclaimed(String topic, int count) {
    GossipsubActorAdapter current = router.get();
    if (current != null) {
      counters.of(topic).succeeded.add(count);
      current.metrics.onDelivered(topic, count, true, isPublic(topic));
      current.metrics.onUnclaimed(topic, count);
    }
  }

  /** Records events that local subscribers have lost. */
  public void recordMissed(String topic, long count) {
    if (count > 0) {
      counters.of(topic).addMissed(count);
      tools.counters().count("subscriber.missed", count);
    }
  }

  /** Replaces the tracer; null turns tracing off. */
  public void setTracer(@Nullable Tracer tracer) {
    this.tracer = tracer;
  }

  /** Returns the joined topics, except {@link #OVERLAY_TOPIC} and those with an allow-list. */
  public List<String> joinedTopics() {
    return topics.publicNames().stream()
        .filter(topic -> !topic.equals(OVERLAY_TOPIC) && state(topic).joined())
        .toList();
  }

  /** Returns whether a topic has no subscriber allow-list, so that reports may name it. */
  public boolean isPublic(String topic) {
    return topics.get(topic).isPublic();
  }

  /** Returns the current authorizer of a topic's live events, which applies its access lists. */
  public Authorizer authorizerOf(String topic) {
    return topicConfig(topic).access().authorizer(authorizer(), topic);
  }

  /** Returns the current state of a topic, whether or not this peer uses it. */
  public TopicState state(String topic) {
    TopicState cached = watchers.get(checkName(topic));
    if (cached != null) {
      return cached;
    }
    Outlet uplink = outlet;
    if (uplink != null) {
      return uplink.stateOf(topic);
    }
    GossipsubActorAdapter current = router.get();
    return current == null ? TopicState.empty(topic) : current.stateOf(topic);
  }

  /**
   * Reports the current state of a topic and each change, until the registration is closed. The
   * observer may block; it then skips the states that were superseded meanwhile.
   */
  public Registration watch(String topic, Consumer<TopicState> observer) {
    Registration watching = watchers.watch(state(topic), observer);
    topics.markChanged(topic); // the state may have changed before the observer was registered
    return watching;
  }

  /**
   * Waits until a topic has at least {@code peers} connected subscribers and, if it is joined,
   * until its mesh has that many or D_low of them.
   *
   * @return fails with {@link TimeoutException} after {@code timeoutMs}, and with {@link
   *     CancellationException} when the peer stops
   */
  public CompletionStage<TopicState> ready(String topic, int peers, long timeoutMs) {
    CompletableFuture<TopicState> ready =
        watchers.await(state(topic), state -> isReady(state, peers));
    topics.markChanged(topic); // the state may have changed before the wait began
    Runnable timeOut = () -> ready.completeExceptionally(notReady(topic, peers));
    Registration timer = tools.alarms().in(timeoutMs, () -> executor.execute(timeOut));
    return ready.whenComplete((state, failure) -> timer.close()).minimalCompletionStage();
  }

  private boolean isReady(TopicState state, int peers) {
    long direct = settings.router().direct().stream().filter(state.peers()::contains).count();
    long mesh = Math.min(peers - direct, settings.router().mesh().dLow());
    // The router may not have applied a join yet.
    boolean joined = state.joined() || topics.desired(state.topic()).joined();
    return state.peers().size() >= peers
        && (!joined || (state.joined() && state.meshPeers().size() >= mesh));
  }

  private TimeoutException notReady(String topic, int peers) {
    Outlet uplink = outlet;
    if (uplink != null) {
      return new TimeoutException(uplink.describe(peers));
    }
    TopicState state = state(topic);
    String mesh =
        state.joined()
            ? state.meshPeers().size() + " are in its mesh"
            : "this peer has not joined it";
    String subscribers = state.peers().size() + " connected peers subscribe to " + topic;
    return new TimeoutException(subscribers + ", of " + peers + " wanted, and " + mesh);
  }

  /**
   * Returns the name if it is a valid topic name.
   *
   * @throws IllegalArgumentException if it is not
   */
  public String checkName(String topic) {
    var limits = settings.router().limits().peer();
    if (!limits.isTopicName(topic)) {
      throw new TopicRejectedException(
          "a topic name must have 1 to " + limits.maxTopicBytes() + " bytes of UTF-8",
          "choose another name, or change" + " kaiku.gossipsub.limits.peer.max-topic-bytes");
    }
    return topic;
  }

  @SuppressWarnings("ReferenceEquality") // every peer has its own clock instance
  boolean belongsTo(Tools peer) {
    return tools.clock() == peer.clock();
  }

  void attach(GossipsubActorAdapter shell) {
    partialPermits = new Semaphore(MAX_QUEUED_PARTIALS);
    remoteDataCentres.clear();
    router.set(shell);
  }

  void detach(GossipsubActorAdapter shell) {
    if (router.compareAndSet(shell, null)) {
      watchers.reset();
    }
  }

  /**
   * Clears the flag that coalesces wake-ups, so that the next change sends another {@link
   * GossipsubModule.Wake}.
   */
  void clearWakeFlag() {
    wakePending.set(false);
  }

  /** Completes the future of a publish with the router's result, unless it is already complete. */
  void completePublish(GossipsubEvent result) {
    switch (result) {
      case GossipsubEvent.Published(long token, PublishResult published) -> {
        TopicCounters.Counts counts = counters.of(published.topic());
        publishQueue.complete(token, published, counts.succeeded::add);
      }
      case GossipsubEvent.PublishRejected(long token, String reason) ->
          publishQueue.fail(token, topic -> new PublishException.Rejected(topic, reason));
      case GossipsubEvent.PublishIsolated(long token) ->
          publishQueue.fail(
              token,
              topic -> new PublishException.Isolated(Objects.requireNonNull(isolation).cause()));
      case GossipsubEvent.PublishLost(long token, SendOutcome cause) ->
          publishQueue.fail(token, topic -> lost(topic, cause));
      default -> throw new IllegalArgumentException("not the result of a publish: " + result);
    }
  }

  /**
   * Counts a lost message, and returns the exception for its publish. A disconnect is the cause
   * only while the local peer is stopping; at other times the message is resent.
   */
  private PublishException lost(String topic, SendOutcome cause) {
    tools.counters().count("publish.lost");
    return cause == SendOutcome.DISCONNECTED
        ? new PublishException.Stopping(topic)
        : new PublishException.Lost(cause == SendOutcome.EXPIRED);
  }

  void onPartial(PeerId from, Extension.Partial part) {
    partialHandlers.getOrDefault(part.topic(), (peer, ignored) -> {}).accept(from, part);
  }

  /** Completes all sinks, and cancels the pending {@link #ready} calls. */
  void completeSubscribers() {
    topics.completeSinks();
    watchers.cancelWaits();
    subscribersCompleted.complete(null);
  }

  /** Ends everything that is still in progress after the last router has stopped. Idempotent. */
  void terminate() {
    if (terminated.getAndSet(true)) {
      return;
    }
    batches.close();
    events.abandon();
    RetainedState state = retained;
    if (state != null) {
      state.publishes().abort().forEach(this::completePublish);
    }
    int unsent = publishQueue.abort();
    if (unsent > 0) {
      tools.counters().count("close.unsent", unsent);
      LOG.warn("the peer has stopped before {} published events were sent", unsent);
    }
    completeSubscribers();
  }

  GossipMessage createMessage(String topic, Bytes data, boolean traceRequested) {
    return author.create(
        topic, data, publishConfig(topic).policy(), shouldTrace(topic, traceRequested));
  }

  /** Returns the configuration that applies to a publish. */
  public TopicConfig publishConfig(String topic) {
    return orDefaults(topics.get(checkName(topic)).config);
  }

  /**
   * An uplink carries no batches, because only their author could repair them, and sign their
   * copies for other implementations.
   */
  private TopicConfig orDefaults(@Nullable TopicConfig configured) {
    TopicConfig config = Objects.requireNonNullElse(configured, defaults());
    return outlet == null ? config : config.withOrdered(false);
  }

  /** A trace shows the key and the subject of an event to every peer. */
  boolean mayTrace(String topic) {
    return authorizerOf(topic).allowsEveryone(new Permission(Right.SUBSCRIBE, topic));
  }

  boolean shouldTrace(String topic, boolean requested) {
    Tracer current = tracer;
    return current != null && mayTrace(topic) && current.shouldTrace(topic, requested);
  }

  /** Sends a command to the router. If none is running, calls {@code onDequeued} and fails. */
  boolean execute(GossipsubCommand command, Runnable onDequeued) {
    GossipsubActorAdapter current = router.get();
    if (current == null) {
      onDequeued.run();
      return false;
    }
    current.self.tell(new GossipsubModule.Execute(command, onDequeued));
    return true;
  }

  boolean mayRunOn(Executor loop) {
    lastLoop = loop;
    return !hasCustomIds;
  }

  void wakeRouter() {
    wakeRouter(null);
  }

  private void wakeRouter(@Nullable Executor preferred) {
    if (wakePending.compareAndSet(false, true)) {
      GossipsubActorAdapter current = router.get();
      if (current != null) {
        ActorThreads.send(preferred, () -> current.self.tell(new GossipsubModule.Wake()));
      }
      outlet().ifPresent(Outlet::wake);
    }
  }
}
