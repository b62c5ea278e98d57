package io.kaiku.streams.topic;

import com.typesafe.config.ConfigException;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.actor.PublishException;
import io.kaiku.gossipsub.actor.TopicRejectedException;
import io.kaiku.gossipsub.actor.TopicState;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.ObservedFuture;
import io.kaiku.streams.internal.flow.PublisherSource;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Source;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A gossipsub topic with raw byte payloads. For typed events, use {@code EventTopic}.
 *
 * <pre>{@code
 * Topic topic = peer.topic("news");
 * topic.source(Buffer.spilling()).runForeach(System.out::println, peer.system());
 * topic.publish(Bytes.utf8("hello"));
 * }</pre>
 *
 * <p>Messages that are published here are plain gossipsub messages, and their delivery is best
 * effort. Those of one author are delivered in the order in which they arrived at this peer, which
 * may differ from the order of publication if they took different paths. Subscribers also receive
 * the events that an {@code EventTopic} publishes, with its guarantees.
 *
 * <p>This class is thread-safe, and only {@link #publish} blocks. Methods that join the topic throw
 * {@link KaikuException.TopicRefused} if the peer is at its limit of topics.
 */
public final class Topic {
  private static final Logger LOG = LoggerFactory.getLogger(Topic.class);

  /** The number of messages that a source prefetches from its buffer. */
  private static final int PREFETCH = 4;

  /** The timeout value that makes {@link PubSub#publish} queue a message instead of blocking. */
  private static final long NEVER_BLOCK = -1;

  private final String name;
  private final TopicManager manager;
  private final TopicRegistry registry;
  private final PubSub pubSub;
  private final long maxBlockMs;
  private final LogThrottle failureLog = new LogThrottle();

  /** The rules of the topic; null if the defaults of {@code kaiku.gossipsub.topic} apply. */
  private final @Nullable TopicRules rules;

  private final boolean isLiveOnly;

  // The revisions of the peer's Durability at which the topic was last found to be live or durable.
  volatile long liveRevision;
  volatile long durableRevision;

  Topic(String name, TopicManager manager, @Nullable TopicRules rules) {
    this(name, manager, rules, false);
  }

  private Topic(String name, TopicManager manager, @Nullable TopicRules rules, boolean isLiveOnly) {
    this.isLiveOnly = isLiveOnly;
    this.name = name;
    this.manager = manager;
    this.registry = manager.registry();
    this.pubSub = manager.pubSub();
    this.maxBlockMs = manager.maxBlockMs();
    this.rules = rules;
    manager.exportMetrics(checked(() -> pubSub.checkName(name)));
  }

  /** Returns the name of the topic. */
  public String name() {
    return name;
  }

  /**
   * Returns a view of this topic that publishes only to the running subscribers, even if the topic
   * is durable.
   */
  public Topic live() {
    return isLiveOnly ? this : new Topic(name, manager, rules, true);
  }

  /**
   * Publishes a message to the local and remote subscribers. This peer need not have joined the
   * topic. If no remote peer subscribes, the stage succeeds and the message is kept for 10 seconds
   * for the first that does. Keepers cannot store a plain message, so a durable topic refuses it
   * unless it is published through {@link #live}.
   *
   * <p>While the publish queue is full, this method blocks for up to {@code
   * kaiku.streams.publish.max-block}. A failure is logged if the caller ignores the stage.
   *
   * @return a stage that completes with the recipients once every responsive peer has acknowledged
   *     the message. It fails with {@link KaikuException.PublishRefused}, {@link
   *     KaikuException.Stopped}, {@link KaikuException.Unreachable} if this peer has seeds but no
   *     connection for 10 seconds, or {@link KaikuException.BacklogFull}. The last also reports a
   *     message that was dropped from the send queue of every remote peer; local subscribers have
   *     received it in that case. With an {@linkplain io.kaiku.streams.PeerBuilder#uplink uplink},
   *     the only recipient is the uplink server that has confirmed the message, and the stage fails
   *     with {@link KaikuException.Unanswered} if none does.
   */
  public CompletionStage<Handed> publish(Bytes data) {
    return ifLive(
        data.size(),
        true,
        blocking -> publish(() -> pubSub.publish(name, data, blocking ? maxBlockMs : NEVER_BLOCK)));
  }

  /**
   * Publishes like {@link #publish}, but never blocks. If the publish queue is full, the message
   * waits outside it, so the caller must limit the number of incomplete stages.
   */
  public CompletionStage<Handed> publishInTurn(Bytes data) {
    return ifLive(
        data.size(), false, blocking -> publish(() -> pubSub.publish(name, data, NEVER_BLOCK)));
  }

  /**
   * Publishes like {@link #publishInTurn}, and requests a trace. If the overlay is being watched,
   * the path of the message appears in {@code Overlay.events()}. Unsigned messages are not traced.
   */
  public CompletionStage<Handed> publishTraced(Bytes data) {
    return ifLive(data.size(), false, blocking -> publish(() -> pubSub.publishTraced(name, data)));
  }

  /**
   * Publishes several messages like {@link #publishInTurn}. They are passed to the router together
   * and in order, but each is signed and delivered separately.
   *
   * @return a stage with the result of each message. It fails if any message fails, which does not
   *     stop the others.
   */
  public CompletionStage<List<Handed>> publishAll(List<Bytes> batch) {
    List<Bytes> messages = List.copyOf(batch);
    Supplier<CompletionStage<List<Handed>>> publishBatch =
        () -> {
          var results =
              pubSub.publishAll(name, messages).stream()
                  .map(CompletionStage::toCompletableFuture)
                  .toList();
          return CompletableFuture.allOf(results.toArray(CompletableFuture[]::new))
              .thenApply(done -> results.stream().map(result -> toHanded(result.join())).toList());
        };
    int size = Math.clamp(messages.stream().mapToLong(Bytes::size).sum(), 0, Integer.MAX_VALUE);
    return ifLive(size, false, blocking -> publish(publishBatch, Function.identity()));
  }

  /**
   * Runs a publish once the topic is known not to be durable, and tells it whether it may block.
   */
  private <R> CompletionStage<R> ifLive(
      int size, boolean blocking, Function<Boolean, CompletionStage<R>> publish) {
    return PublishGate.isKnownLive(this)
        ? publish.apply(blocking)
        : PublishGate.publish(
            this,
            size,
            blocking,
            (isDurable, mayBlock) -> isDurable ? refuse() : publish.apply(mayBlock));
  }

  private <R> CompletionStage<R> refuse() {
    var failed = new ObservedFuture<R>();
    failed.fail(
        new KaikuException.PublishRefused(
            name,
            "the topic is durable, and its keepers cannot store a plain message: publish through"
                + " EventBus.topic to store it, or through live() to reach only the running"
                + " subscribers"),
        this::complain);
    return failed;
  }

  private CompletionStage<Handed> publish(Supplier<CompletionStage<PublishResult>> operation) {
    return publish(operation, Topic::toHanded);
  }

  /** The router completes its stage on a new virtual thread, where user callbacks may run. */
  private <T, R> CompletionStage<R> publish(
      Supplier<CompletionStage<T>> operation, Function<T, R> convert) {
    ObservedFuture<R> result = new ObservedFuture<>();
    whileInUse(
        true,
        operation,
        (value, failure) -> {
          if (failure == null) {
            result.complete(convert.apply(value));
          } else {
            result.fail(publishFailure(name, ApiFutures.cause(failure)), this::complain);
          }
        });
    return result;
  }

  /**
   * Logs a publish failure that the caller has ignored, at most once a minute. Kaiku calls this
   * method itself; applications have no need to.
   */
  public void complain(Throwable cause) {
    long count = failureLog.record(1, System.nanoTime() / 1_000_000);
    if (count > 0) {
      LOG.atWarn()
          .addKeyValue("topic", name)
          .log(
              "{} events of topic {} were not published, and the caller ignored the result. The"
                  + " latest failure: {}",
              count,
              name,
              Causes.describe(cause));
    }
  }

  /**
   * Joins the topic, and delivers its messages to a subscriber according to its demand. Signals are
   * delivered one at a time on virtual threads, so the subscriber may block. If it throws, its
   * subscription ends.
   *
   * @param buffer the capacity and overflow policy for messages that await demand
   */
  public Subscription subscribe(Buffer buffer, Flow.Subscriber<? super Received> subscriber) {
    return FlowReceiver.raw(subscriber).subscribeTo(this, buffer);
  }

  /** Returns a publisher that {@linkplain #subscribe subscribes} anew for each subscriber. */
  public Flow.Publisher<Received> publisher(Buffer buffer) {
    return subscriber -> {
      var unused = subscribe(buffer, subscriber);
    };
  }

  /** Returns a source that {@linkplain #subscribe subscribes} anew each time it is run. */
  public Source<Received, NotUsed> source(Buffer buffer) {
    return Source.fromGraph(
        new PublisherSource<>(publisher(buffer), PREFETCH, received -> received));
  }

  /**
   * Joins the topic without a subscriber, until the registration is closed. The peer then takes
   * part in the mesh and forwards messages.
   */
  public Registration join() {
    return checked(() -> joinWith(null));
  }

  /**
   * Joins the topic, and exchanges partial messages with the peers that do so too. Whole messages
   * are no longer exchanged with those peers.
   *
   * @param handler receives one part at a time, on a virtual thread
   * @throws KaikuException.TopicRefused if an exchange is already open for this topic
   */
  public Parts exchangeParts(BiConsumer<PeerId, Parts.Part> handler) {
    return checked(
        () ->
            new Parts(
                name,
                pubSub,
                handler,
                receiver -> keepInUse(() -> pubSub.exchangeParts(name, receiver)::close)));
  }

  /** Returns the current peers of the topic, whether or not this peer uses it. */
  public TopicPeers peers() {
    return checked(() -> toTopicPeers(pubSub.state(name)));
  }

  /**
   * Passes the peers of the topic to a listener, now and after each change, until the registration
   * is closed. The listener runs on a virtual thread and may block; it then skips outdated states.
   */
  public Registration onPeers(Consumer<TopicPeers> listener) {
    return checked(
        () ->
            keepInUse(
                () -> pubSub.watch(name, state -> listener.accept(toTopicPeers(state)))::close));
  }

  /**
   * Waits until at least this many connected peers subscribe to the topic. If this peer has joined
   * the topic, it also waits until that many are in its mesh, up to the mesh's lower bound. On a
   * peer with an uplink, the uplink servers that have accepted it count as the subscribers.
   *
   * @return a stage that fails with {@link KaikuException.NotReady} after the timeout, or with
   *     {@link KaikuException.Stopped} if the peer stops first
   */
  public CompletionStage<TopicPeers> ready(int peers, Duration timeout) {
    CompletableFuture<TopicPeers> ready = new CompletableFuture<>();
    whileInUse(
        false,
        () ->
            checked(
                () ->
                    pubSub.ready(name, peers, Math.max(1, TimeUnit.MILLISECONDS.convert(timeout)))),
        (state, failure) -> {
          if (failure == null) {
            ready.complete(toTopicPeers(state));
          } else {
            ready.completeExceptionally(failure);
          }
        });
    return ApiFutures.translated(
        ready,
        cause ->
            cause instanceof TimeoutException expired
                ? notReady(timeout, expired)
                : new KaikuException.Stopped("waiting for peers of " + name));
  }

  /**
   * Returns how messages are authenticated: {@code strict-sign}, {@code strict-no-sign} or {@code
   * hop-by-hop}.
   */
  public String signaturePolicy() {
    var unused = registry.register(this);
    return pubSub.topicConfig(name).policy().toString();
  }

  private KaikuException notReady(Duration timeout, TimeoutException expired) {
    long waitedMs = TimeUnit.MILLISECONDS.convert(timeout);
    return pubSub.outlet().isPresent()
        ? new KaikuException.NotReady(
            name, waitedMs, expired, "check the uplink servers, or wait longer")
        : new KaikuException.NotReady(name, waitedMs, expired);
  }

  /** Returns a topic that may be passed to any caller, and so is not live only. */
  Topic withoutView() {
    return isLiveOnly ? new Topic(name, manager, rules) : this;
  }

  boolean isLiveOnly() {
    return isLiveOnly;
  }

  TopicManager manager() {
    return manager;
  }

  @Nullable TopicRules rules() {
    return rules;
  }

  Registration joinWith(PubSub.@Nullable Sink sink) {
    return keepInUse(() -> pubSub.join(name, sink)::close);
  }

  /** Internal: returns the validator, which this or another handle of the topic was given. */
  public Optional<Validator> validator() {
    return Optional.ofNullable(registry.register(this).rules).flatMap(TopicRules::validator);
  }

  /** Internal: returns whether this is the view of {@link #live}. */
  public boolean isLiveView() {
    return isLiveOnly;
  }

  /** Installs the validator of this topic's rules, if there is one. */
  Registration installValidator() {
    Validator validator = rules == null ? null : rules.validator().orElse(null);
    if (validator == null) {
      return () -> {};
    }
    return pubSub.registerValidator(
            name,
            request ->
                validator
                    .judge(
                        TopicMessage.of(
                            request.id(),
                            request.message(),
                            request.from(),
                            System.currentTimeMillis()))
                    .thenApply(Topic::toValidationResult))
        ::close;
  }

  /**
   * Runs an action, and translates the router's rejections to {@link KaikuException.TopicRefused}.
   */
  <T> T checked(Supplier<T> action) {
    try {
      return action.get();
    } catch (TopicRejectedException e) {
      throw Causes.attach(new KaikuException.TopicRefused(name, e.problem(), e.remedy()), e);
    } catch (IllegalArgumentException | ConfigException e) {
      throw Causes.attach(
          new KaikuException.TopicRefused(name, Causes.describe(e), "change its rules"), e);
    }
  }

  /**
   * Keeps the topic in use, and so its rules applied, until the operation completes. A conflict
   * with the topic's current rules is passed to the callback as a failure.
   */
  @SuppressWarnings("NullAway") // As in whenComplete, a failure has a null value.
  private <T> void whileInUse(
      boolean publishing,
      Supplier<CompletionStage<T>> operation,
      BiConsumer<T, @Nullable Throwable> onComplete) {
    Registration use;
    try {
      use = registry.use(this, publishing);
    } catch (KaikuException.TopicRefused conflict) {
      onComplete.accept(null, conflict);
      return;
    }
    try {
      var unused =
          operation
              .get()
              .handle(
                  (value, failure) -> {
                    use.close();
                    onComplete.accept(value, failure);
                    return value;
                  });
    } catch (RuntimeException e) {
      use.close();
      throw e;
    }
  }

  /** Keeps the topic in use until the registration that {@code open} returns is closed. */
  private Registration keepInUse(Supplier<Registration> open) {
    Registration use = registry.use(this, false);
    try {
      Registration opened = open.get();
      return () -> {
        opened.close();
        use.close();
      };
    } catch (RuntimeException e) {
      use.close();
      throw e;
    }
  }

  /** Translates the failure of a publish to the topic {@code name} into an API exception. */
  static KaikuException publishFailure(String name, Throwable cause) {
    String reason = Causes.describe(cause);
    return switch (cause) {
      case KaikuException known -> known;
      case PublishException.QueueFull full -> new KaikuException.BacklogFull(name, reason);
      case PublishException.Lost lost ->
          new KaikuException.BacklogFull(
              name,
              reason,
              "check the subscribers and the network for overload, and publish it again");
      case PublishException.Isolated isolated ->
          new KaikuException.Unreachable(name, "has not left this peer", isolated.reason());
      case PublishException.Unconfirmed unconfirmed ->
          new KaikuException.Unanswered(
              "kaiku.uplink.timeout", "publishing to " + name, unconfirmed);
      case PublishException.Stopping stopping ->
          new KaikuException.Stopped("publishing to " + name);
      case PublishException refused -> new KaikuException.PublishRefused(name, reason);
      default -> Causes.attach(new KaikuException.PublishRefused(name, reason), cause);
    };
  }

  static Handed toHanded(PublishResult result) {
    return new Handed(
        result.id(), result.acknowledged(), result.sent(), result.remoteDataCentres());
  }

  private static TopicPeers toTopicPeers(TopicState state) {
    return new TopicPeers(state.joined(), state.peers(), state.meshPeers());
  }

  private static GossipsubCommand.ValidationResult toValidationResult(Verdict verdict) {
    return switch (verdict) {
      case ACCEPT -> GossipsubCommand.ValidationResult.ACCEPT;
      case REJECT -> GossipsubCommand.ValidationResult.REJECT;
      case IGNORE -> GossipsubCommand.ValidationResult.IGNORE;
    };
  }
}
