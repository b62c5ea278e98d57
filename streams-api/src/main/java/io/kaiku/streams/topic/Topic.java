package io.kaiku.streams.topic;

import com.typesafe.config.ConfigException;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.actor.PublishException;
import io.kaiku.gossipsub.actor.TopicState;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.ObservedFuture;
import io.kaiku.streams.internal.flow.PublisherSource;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Source;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A topic as a peer sees it: raw bytes, to and from PeerIds. Delivery is best effort; messages of
 * one author come in the order in which they came to us. Thread-safe; nothing blocks but {@link
 * #publish}.
 */
public final class Topic {

  /** Messages that a source reads ahead of its buffer. */
  private static final int AHEAD = 4;

  private static final Logger LOG = LoggerFactory.getLogger(Topic.class);

  private final String name;
  private final Topics topics;
  private final PubSub pubSub;
  private final LogThrottle complaints = new LogThrottle();
  private final TopicMetrics tally;
  private final @Nullable TopicRules rules;

  /**
   * A topic of a peer.
   *
   * @param rules null: as {@code kaiku.gossipsub.topic} says
   */
  Topic(String name, Topics topics, @Nullable TopicRules rules) {
    this.name = name;
    this.topics = topics;
    this.pubSub = topics.pubSub();
    this.rules = rules;
    this.tally = topics.tally(checked(() -> pubSub.checkName(name)));
  }

  @Nullable TopicRules rules() {
    return rules;
  }

  /** Its name. */
  public String name() {
    return name;
  }

  /**
   * Publishes, joined or not: to the subscribers of this peer that want its own messages, and to
   * all peers that subscribe. While too much is under way it blocks, up to {@code
   * kaiku.streams.publish.max-block}.
   *
   * @return who has it; fails with {@link KaikuException.BacklogFull}, {@link
   *     KaikuException.PublishRefused} or {@link KaikuException.Stopped}. A failure that nobody
   *     looks at is logged. {@code BacklogFull} also reports a message that was dropped from the
   *     send queue of every remote peer; local subscribers have received it in that case.
   */
  public CompletionStage<Handed> publish(Bytes data) {
    return publish(data, topics.maxBlockMs());
  }

  /** {@link #publish} that never blocks: callers bound how many messages they have under way. */
  public CompletionStage<Handed> publishInTurn(Bytes data) {
    return publish(data, -1);
  }

  /**
   * {@link #publishInTurn} of an event whose way is to be seen in {@link
   * io.kaiku.streams.overlay.Overlay#events}, if somebody watches the overlay.
   */
  public CompletionStage<Handed> publishTraced(Bytes data) {
    return handed(inUse(true, () -> pubSub.publishTraced(name, data)));
  }

  /**
   * {@link #publishInTurn} of several messages, which leave together and in their order.
   *
   * @return who has each; fails if one of them does, which does not stop the others
   */
  public CompletionStage<List<Handed>> publishAll(List<Bytes> batch) {
    Supplier<CompletionStage<List<Handed>>> publish =
        () -> {
          var each =
              pubSub.publishAll(name, batch).stream()
                  .map(one -> handed(one).toCompletableFuture())
                  .toList();
          return CompletableFuture.allOf(each.toArray(CompletableFuture[]::new))
              .thenApply(done -> each.stream().map(CompletableFuture::join).toList());
        };
    return ObservedFuture.of(inUse(true, publish), this::complain);
  }

  /**
   * Joins the topic and exchanges partial messages with the peers that do so, too. Between them and
   * us no whole messages go any more.
   *
   * @param handler called on a virtual thread, one part at a time
   */
  public Parts exchangeParts(BiConsumer<PeerId, Parts.Part> handler) {
    return checked(
        () ->
            new Parts(
                name, pubSub, handler, taker -> holding(() -> pubSub.exchangeParts(name, taker))));
  }

  /**
   * How its messages are authenticated: {@code strict-sign}, {@code strict-no-sign} or {@code
   * hop-by-hop}.
   */
  public String signaturePolicy() {
    var unused = topics.registry().register(this);
    return pubSub.topicConfig(name).policy().toString();
  }

  private CompletionStage<Handed> publish(Bytes data, long maxBlockMs) {
    return handed(inUse(true, () -> pubSub.publish(name, data, maxBlockMs)));
  }

  /** Keeps the topic in use, and so its rules applied, until the operation completes. */
  private <T> CompletionStage<T> inUse(boolean publishing, Supplier<CompletionStage<T>> operation) {
    Registration use;
    try {
      use = topics.registry().use(this, publishing);
    } catch (KaikuException.TopicRefused otherRules) {
      return CompletableFuture.failedStage(otherRules);
    }
    try {
      return operation.get().whenComplete((result, failure) -> use.close());
    } catch (RuntimeException e) {
      use.close();
      throw e;
    }
  }

  /** Keeps the topic in use until the registration that {@code open} returns is closed. */
  private io.kaiku.node.protocol.Registration holding(
      Supplier<io.kaiku.node.protocol.Registration> open) {
    Registration use = topics.registry().use(this, false);
    try {
      var opened = open.get();
      return () -> {
        opened.close();
        use.close();
      };
    } catch (RuntimeException e) {
      use.close();
      throw e;
    }
  }

  io.kaiku.node.protocol.Registration joinWith(PubSub.@Nullable Sink sink) {
    return holding(() -> pubSub.join(name, sink));
  }

  private CompletionStage<Handed> handed(CompletionStage<PublishResult> published) {
    return ObservedFuture.of(
        ApiFutures.mapped(
            published.thenApply(
                done -> {
                  tally.published();
                  return new Handed(
                      done.id(), done.acknowledged(), done.sent(), done.remoteDataCentres());
                }),
            this::refused),
        this::complain);
  }

  /** Tells of a failure that nobody looks at, once a minute. */
  public void complain(Throwable cause) {
    long count = complaints.record(1, System.nanoTime() / 1_000_000);
    if (count > 0) {
      LOG.atWarn()
          .addKeyValue("topic", name)
          .log(
              "{} events of topic {} were not published, and nobody looked at the stage that says"
                  + " so. The last one: {}",
              count,
              name,
              cause.getMessage());
    }
  }

  /**
   * Joins the topic and gives its messages to a subscriber, under its demand, on virtual threads
   * and one signal at a time, so it may block.
   */
  public Subscription subscribe(Buffer buffer, Flow.Subscriber<? super Received> subscriber) {
    Objects.requireNonNull(subscriber, "subscriber");
    return checked(() -> topics.subscribe(this, tally, buffer, subscriber));
  }

  /** A subscription of its own for each subscriber. */
  public Flow.Publisher<Received> publisher(Buffer buffer) {
    return subscriber -> {
      var unused = subscribe(buffer, subscriber);
    };
  }

  /** A subscription of its own for each stream that is run. */
  public Source<Received, NotUsed> source(Buffer buffer) {
    return Source.fromGraph(new PublisherSource<>(publisher(buffer), AHEAD, received -> received));
  }

  /** Takes part in the topic without a subscriber, until the registration is closed. */
  public Registration join() {
    return checked(() -> joinWith(null)::close);
  }

  /** Returns the current peers of the topic, whether or not this peer uses it. */
  public TopicPeers peers() {
    return checked(() -> peers(pubSub.state(name)));
  }

  /**
   * Tells who takes part, now and after each change, until the registration is closed; on a virtual
   * thread, skipping states that are outdated by then.
   */
  public Registration onPeers(Consumer<TopicPeers> observer) {
    return checked(
        () -> holding(() -> pubSub.watch(name, state -> observer.accept(peers(state))))::close);
  }

  /**
   * Completes when so many connected peers subscribe to the topic and, if we joined it, our mesh
   * has as many of them as it needs; fails with {@link KaikuException.NotReady}, or {@link
   * KaikuException.Stopped} when the peer stops before.
   */
  public CompletionStage<TopicPeers> ready(int peers, Duration atMost) {
    return ApiFutures.translated(
        checked(() -> inUse(false, () -> pubSub.ready(name, peers, Math.max(1, atMost.toMillis()))))
            .thenApply(Topic::peers),
        cause ->
            cause instanceof TimeoutException late
                ? new KaikuException.NotReady(name, atMost.toMillis(), late)
                : new KaikuException.Stopped("waiting for peers of " + name));
  }

  /** Installs the validator of this topic's rules, if there is one. */
  Registration installValidator() {
    Validator validator = rules == null ? null : rules.validator().orElse(null);
    if (validator == null) {
      return () -> {};
    }
    return pubSub.registerValidator(
            name,
            asked ->
                validator
                    .judge(
                        TopicMessage.of(
                            asked.id(), asked.message(), asked.from(), System.currentTimeMillis()))
                    .thenApply(Topic::verdict))
        ::close;
  }

  /** What the layer below refuses is a setting of the topic; it says the remedy after a colon. */
  <T> T checked(Supplier<T> action) {
    try {
      return action.get();
    } catch (IllegalArgumentException | IllegalStateException | ConfigException e) {
      String why = String.valueOf(e.getMessage());
      int colon = why.lastIndexOf(": ");
      throw new KaikuException.TopicRefused(
          name,
          colon < 0 ? why : why.substring(0, colon),
          colon < 0 ? "change its rules or the buffer" : why.substring(colon + 2));
    }
  }

  private KaikuException refused(Throwable cause) {
    String why = String.valueOf(cause.getMessage());
    return switch (cause) {
      case PublishException.QueueFull many -> new KaikuException.BacklogFull(name, why);
      case PublishException.Lost lost ->
          new KaikuException.BacklogFull(
              name,
              why,
              "find out what keeps the subscribers or their network busy, and publish it again");
      case PublishException.Stopping stop -> new KaikuException.Stopped("a publish to " + name);
      default -> new KaikuException.PublishRefused(name, why);
    };
  }

  private static TopicPeers peers(TopicState state) {
    return new TopicPeers(state.joined(), state.peers(), state.meshPeers());
  }

  private static GossipsubCommand.ValidationResult verdict(Verdict verdict) {
    return switch (verdict) {
      case ACCEPT -> GossipsubCommand.ValidationResult.ACCEPT;
      case REJECT -> GossipsubCommand.ValidationResult.REJECT;
      case IGNORE -> GossipsubCommand.ValidationResult.IGNORE;
    };
  }
}
