package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubConfig.PeerLimits;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.Score;
import io.kaiku.gossipsub.core.SeenMessages;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRef;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The topics of one peer. Everything that is asked for holds until it is taken back, whether the
 * router is restarted meanwhile or not. Thread-safe; nothing blocks.
 *
 * <p>Topics are named by 1 to {@code kaiku.gossipsub.limits.peer.max-topic-bytes} bytes of UTF-8;
 * other names are refused with {@link IllegalArgumentException}.
 *
 * <p>It stands between local users and the router of the moment, which is woken when they want
 * something else. Nothing depends on a message to an actor that may be restarting: a router that
 * begins finds everything here.
 */
public final class PubSub {
  /**
   * The topic in which peers may tell of themselves: it is none of those that users have, and takes
   * the place of none.
   */
  public static final String OVERLAY_TOPIC = "kaiku.overlay";

  private static final Logger LOG = LoggerFactory.getLogger(PubSub.class);

  private static final long NANOS_PER_MILLI = 1_000_000;

  /** Partial messages that wait for the router. */
  private static final int MAX_PARTS = 1_024;

  private final GossipsubSettings settings;
  private final MessageAuthor author;
  private final Tools tools;
  final Executor executor;
  final TopicTable topics;
  final PublishQueue publications;
  final DataCentreAcks beyond;
  final LongAdder duplicates = new LongAdder();

  /** What the application thinks of peers, and what the router did at its last heartbeat. */
  final Map<PeerId, Double> rated = new ConcurrentHashMap<>();

  volatile Map<PeerId, Score> scores = Map.of();

  /** Reads the state of any topic from the current router. */
  volatile Function<String, TopicState> routerView = TopicState::alone;

  /** Passed from each router to its successor; null until the first one has started. */
  volatile @Nullable SeenMessages seen;

  private final Map<String, BiConsumer<PeerId, Extension.Partial>> partTakers =
      new ConcurrentHashMap<>();
  private volatile Semaphore partRoom = new Semaphore(MAX_PARTS);

  /** Whether publishes that nobody hears wait for peers. */
  volatile boolean expecting;

  /** Whether topics are to be left as soon as everything is published. */
  volatile boolean draining;

  private final AtomicBoolean woken = new AtomicBoolean();
  private final AtomicLong incarnations = new AtomicLong();
  private final Set<Runnable> atEnd = ConcurrentHashMap.newKeySet();
  private volatile @Nullable ActorRef<GossipsubModule.Request> router;
  private volatile boolean stopped;

  /**
   * Takes the messages of a topic, in the order in which the router delivers them. Called in the
   * actor of the router: it must neither block nor throw.
   */
  public interface Sink {
    /**
     * Takes a message.
     *
     * @param own whether this peer published it
     * @return how many messages are lost by it, because there is no room for them
     */
    long deliver(GossipsubEvent.Delivered message, boolean own, long nowMs);

    /** Reports that messages were dropped at this position before they could be validated. */
    void missed(long count);

    /** No more messages come. */
    void complete();
  }

  /**
   * Judges the messages of a topic before they are delivered and forwarded (gossipsub v1.1,
   * "Extended Validators"); signatures are verified before.
   */
  @FunctionalInterface
  public interface TopicValidator {
    /**
     * Judges one message; run on a thread of its own, so it may block. Several are judged at a time
     * ({@code kaiku.gossipsub.validation.max-concurrent}), and the messages of each author are
     * delivered in arrival order. A failure counts as {@link ValidationResult#IGNORE}; a verdict
     * that takes more than 30 s comes too late.
     */
    CompletionStage<ValidationResult> validate(GossipsubEvent.Validate message);
  }

  /**
   * Sees every message but those of topics that name their subscribers, in the actor of the router:
   * it must be quick, and not throw.
   */
  public interface Tracer {
    /**
     * Whether whoever gets the next message of ours in a topic is asked to note its way; called by
     * who publishes.
     *
     * @param wished whether its publisher wishes it
     */
    boolean shouldTrace(String topic, boolean wished);

    /**
     * A message has come, or was published.
     *
     * @param own whether this peer published it
     * @param missed how many messages our subscribers lost by it
     */
    void onDelivered(GossipsubEvent.Delivered message, boolean own, long missed);
  }

  PubSub(GossipsubSettings settings, Identity identity, Tools tools, Executor executor) {
    this.author = MessageAuthor.of(identity, tools.clock().nowMs() * NANOS_PER_MILLI);
    this.beyond = new DataCentreAcks(tools.clock()::nowMs, settings.minAckTimeoutMs());
    this.settings = settings;
    this.tools = tools;
    this.executor = executor;
    this.topics = new TopicTable(settings, executor, this::wake);
    this.publications =
        new PublishQueue(
            settings.maxWaiting(), settings.maxWaitingBytes(), tools, executor, this::wake);
  }

  /**
   * Sets the rules of a topic, which all its peers must agree on; without it {@code
   * kaiku.gossipsub.topic} holds. Best done before it is joined: it counts for messages that come
   * from now on. {@link TopicConfig#validated} follows from {@link #registerValidator}.
   *
   * @throws IllegalArgumentException if messages may be larger than what the peer reads
   */
  public void configure(String topic, TopicConfig config) {
    if (config.maxDataBytes() > settings.rpcCeilingBytes() - GossipsubSettings.ENVELOPE_BYTES) {
      throw new IllegalArgumentException(
          "messages of "
              + config.maxDataBytes()
              + " bytes do not fit: lower maxDataBytes, or raise"
              + " kaiku.gossipsub.limits.max-rpc-bytes (at its default, max-pending-bytes)");
    }
    GossipsubSettings.requireSafePolicy(config, settings.privateNetwork());
    if (config.policy() == SignaturePolicy.HOP_BY_HOP) {
      LOG.info(
          "events of {} are not signed: any member can publish in the name of any other", topic);
    }
    topics.configure(checkName(topic), config);
  }

  /** Releases the rules of a topic; the defaults apply to its next use. */
  public void unconfigure(String topic) {
    topics.unconfigure(topic);
  }

  /** How it is configured. */
  public GossipsubSettings settings() {
    return settings;
  }

  /** The rules that hold for a topic. */
  public TopicConfig topicConfig(String topic) {
    return Objects.requireNonNullElse(topics.wanted(topic).config(), defaults());
  }

  /** The connected peers whose score was not zero at the last heartbeat. */
  public Map<PeerId, Score> scores() {
    return scores;
  }

  /** How many copies have come of messages that were here already. */
  public long duplicates() {
    return duplicates.sum();
  }

  /** Adds to the score of a peer, connected or not, until it is rated anew (P5). */
  public synchronized void setAppScore(PeerId peer, double score) {
    if (!Double.isFinite(score)) {
      throw new IllegalArgumentException("a score is a finite number, not " + score);
    }
    rated.compute(peer, (same, before) -> score == 0 ? null : score);
    var now = router;
    if (now != null) {
      now.tell(new GossipsubModule.Pass(new GossipsubCommand.SetAppScore(peer, score), () -> {}));
    }
  }

  /** Says how to find the other data centres of the network, and whether each is connected. */
  public void setDataCentres(Supplier<Map<String, Boolean>> known) {
    beyond.known = known;
  }

  /**
   * Joins a topic and exchanges partial messages in it, until the registration is closed.
   *
   * @param taker called in the actor of the router: it must neither block nor throw
   */
  public Registration exchangeParts(String topic, BiConsumer<PeerId, Extension.Partial> taker) {
    configure(topic, topicConfig(topic).withPartial(true));
    if (partTakers.putIfAbsent(topic, taker) != null) {
      throw new IllegalStateException("its parts are taken already: close that exchange first");
    }
    Registration joined = join(topic, null);
    return () -> {
      if (partTakers.remove(topic, taker)) {
        joined.close();
        configure(topic, topicConfig(topic).withPartial(false));
      }
    };
  }

  /** Sends a partial message; false if too many wait for the router, or there is none. */
  public boolean sendPart(PeerId to, Extension.Partial part) {
    var now = router;
    Semaphore room = partRoom;
    if (now == null || !room.tryAcquire()) {
      return false;
    }
    now.tell(new GossipsubModule.Pass(new GossipsubCommand.SendPartial(to, part), room::release));
    return true;
  }

  /** The rules of topics that are not configured. */
  public TopicConfig defaults() {
    return settings.router().topicDefaults();
  }

  /**
   * Sets the validator of a topic, until the registration is closed.
   *
   * @throws IllegalStateException if it has one
   */
  public Registration registerValidator(String topic, TopicValidator validator) {
    return topics.validate(checkName(topic), validator);
  }

  /**
   * Joins a topic, whose messages are forwarded to others, until the registration is closed.
   *
   * @param sink takes them; null: nobody here does
   */
  public Registration join(String topic, @Nullable Sink sink) {
    return topics.join(checkName(topic), sink);
  }

  /**
   * Publishes to a topic, joined or not: to its subscribers here, and to the peers that subscribe
   * to it. Where there is none, the message is kept for 10 s for the first that comes.
   *
   * @param maxBlockMs for how long the caller may be blocked while {@code kaiku.gossipsub.publish}
   *     has no room for more; negative: it is not, and the message waits for its turn
   * @return who has it, as soon as every peer has confirmed it that does not lag behind; fails with
   *     {@link io.kaiku.gossipsub.actor.PublishException}
   */
  public CompletionStage<PublishResult> publish(String topic, Bytes data, long maxBlockMs) {
    return publications.publish(write(topic, data, false), maxBlockMs);
  }

  /** {@link #publish} that does not block, of messages that the router is handed together. */
  public List<CompletionStage<PublishResult>> publishAll(String topic, List<Bytes> all) {
    return publications.publishAll(all.stream().map(data -> write(topic, data, false)).toList());
  }

  /** {@link #publish} that does not block, of a message that the {@link Tracer} is to trace. */
  public CompletionStage<PublishResult> publishTraced(String topic, Bytes data) {
    return publications.publish(write(topic, data, true), -1);
  }

  /**
   * Says whether further peers are expected, as while a peer looks for its network: then a publish
   * that nobody hears waits for them, up to 10 s, instead of being answered at once.
   */
  public void expectPeers(boolean expected) {
    expecting = expected;
    wake();
  }

  /**
   * Ends in order: publishes what waits, then leaves every topic. Publishing goes on.
   *
   * @return completes when nothing waits to be sent; never fails
   */
  public CompletionStage<Void> drain() {
    draining = true;
    wake();
    return publications.idle();
  }

  /** Sets who sees every message; there is one at most. */
  public void setTracer(Tracer witness) {
    topics.witness = witness;
  }

  /**
   * The topics that we take part in, but for {@link #OVERLAY_TOPIC} and those that name their
   * subscribers.
   */
  public List<String> joinedTopics() {
    return topics.joined();
  }

  /** Returns the current state of a topic, whether or not this peer uses it. */
  public TopicState state(String topic) {
    TopicState tracked = topics.tracked(checkName(topic));
    return tracked != null ? tracked : routerView.apply(topic);
  }

  /**
   * Tells of the state of a topic, the present one first, until the registration is closed; runs on
   * a thread that the observer may block, and skips states that are outdated then.
   */
  public Registration watch(String topic, Consumer<TopicState> observer) {
    return topics.watch(state(topic), observer);
  }

  /**
   * Completes when at least so many connected peers subscribe to a topic and, if we joined it, our
   * mesh has as many of them as it needs: it does not grow to all peers of a topic.
   *
   * @return fails with {@link TimeoutException} after {@code deadlineMs}, and with {@link
   *     java.util.concurrent.CancellationException} when the peer stops
   */
  public CompletionStage<TopicState> ready(String topic, int peers, long deadlineMs) {
    CompletableFuture<TopicState> ready = new CompletableFuture<>();
    Runnable end =
        () -> ready.completeExceptionally(new CancellationException("the peer has stopped"));
    atEnd.add(end);
    if (stopped) {
      atEnd.remove(end);
      end.run();
      return ready.minimalCompletionStage();
    }
    Registration watching =
        watch(
            topic,
            state -> {
              if (isReady(state, peers)) {
                ready.complete(state);
              }
            });
    Registration alarm =
        tools
            .alarms()
            .in(
                deadlineMs,
                () -> executor.execute(() -> ready.completeExceptionally(late(topic, peers))));
    return ready
        .whenComplete(
            (state, late) -> {
              atEnd.remove(end);
              alarm.close();
              watching.close();
            })
        .minimalCompletionStage();
  }

  /** The router may not have heard yet that we join the topic. */
  private boolean isReady(TopicState state, int peers) {
    long direct = settings.router().direct().stream().filter(state.peers()::contains).count();
    long mesh = Math.min(peers - direct, settings.router().mesh().dLow());
    boolean joined = state.joined() || topics.wanted(state.topic()).joined();
    return state.peers().size() >= peers && (!joined || state.meshPeers().size() >= mesh);
  }

  private TimeoutException late(String topic, int peers) {
    TopicState state = state(topic);
    String mesh =
        state.joined() ? state.meshPeers().size() + " are in its mesh" : "it is not joined";
    String subscribers = state.peers().size() + " connected peers subscribe to " + topic;
    return new TimeoutException(subscribers + ", of " + peers + " wanted, and " + mesh);
  }

  /** Whether these are the tools of the same peer. */
  @SuppressWarnings("ReferenceEquality") // every peer has a clock of its own
  boolean areOf(Tools other) {
    return tools.clock() == other.clock();
  }

  /** A router begins, of several that follow one another; which one it is. */
  long begin(ActorRef<GossipsubModule.Request> self) {
    partRoom = new Semaphore(MAX_PARTS);
    router = self;
    return incarnations.incrementAndGet();
  }

  /** A router has ended: until the next one begins nobody is known. */
  void lost(long incarnation) {
    if (incarnation == incarnations.get()) {
      router = null;
      routerView = TopicState::alone;
      topics.routerLost();
    }
  }

  /** The router has seen that it was woken: a later change wakes it again. */
  void awake() {
    woken.set(false);
  }

  /** No more messages come, and nobody else. */
  void complete() {
    stopped = true;
    topics.complete();
    atEnd.forEach(executor::execute);
  }

  /** The peer is gone. */
  void ended() {
    int unsent = publications.end();
    if (unsent > 0) {
      tools.counters().count("close.unsent", unsent);
      LOG.warn("the peer has stopped before {} published events were sent", unsent);
    }
    complete();
  }

  void partReceived(PeerId from, Extension.Partial part) {
    partTakers.getOrDefault(part.topic(), (peer, late) -> {}).accept(from, part);
  }

  /** Who publishes signs, beside the router. */
  private GossipMessage write(String topic, Bytes data, boolean wished) {
    return author.create(
        checkName(topic), data, topicConfig(topic).policy(), topics.traces(topic, wished));
  }

  private void wake() {
    if (woken.compareAndSet(false, true)) {
      ActorRef<GossipsubModule.Request> now = router;
      if (now != null) {
        now.tell(new GossipsubModule.Wake());
      }
    }
  }

  /**
   * Returns the name if it is a valid topic name.
   *
   * @throws IllegalArgumentException if it is not
   */
  public String checkName(String topic) {
    PeerLimits limits = settings.router().limits().peer();
    if (!limits.isTopicName(topic)) {
      throw new IllegalArgumentException(
          "a topic is named by 1 to "
              + limits.maxTopicBytes()
              + " bytes of UTF-8: choose another name, or change"
              + " kaiku.gossipsub.limits.peer.max-topic-bytes");
    }
    return topic;
  }
}
