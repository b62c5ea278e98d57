package io.kaiku.streams.bus;

import io.kaiku.consumer.HandlerRunner;
import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.MemberHost;
import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.kernel.queue.Task;
import io.kaiku.streams.internal.flow.PublisherSource;
import io.kaiku.streams.internal.jdbc.EffectLog;
import io.kaiku.streams.internal.jdbc.EventIdentity;
import io.kaiku.streams.internal.peer.DurableRuntime;
import io.kaiku.streams.internal.spi.ConsumerDefaults;
import io.kaiku.streams.internal.spi.GatewayHandler;
import io.kaiku.streams.internal.spi.HandlerRole;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Source;

/**
 * A builder for a consumer of a named subscription, created by {@link EventLog#consumer}. Not
 * thread-safe.
 *
 * <pre>{@code
 * DurableConsumer billing =
 *     orders
 *         .consumer("billing")
 *         .concurrency(16)
 *         .start(message -> charge(message.value()));
 * }</pre>
 *
 * <p>A handler that returns has acknowledged its event. An event that fails or cannot be decoded is
 * tried again until it succeeds or an operator skips it. Later events of its key wait, and other
 * keys go on. With {@link #retry} or {@link #giveUpOn}, it becomes a {@link DeadLetter} instead. A
 * crash repeats the events of the last quarter second or so, so handlers should be idempotent or
 * use {@link JdbcPositions}.
 *
 * <p>Consumers with the same name divide the keys among them. They work only while they reach a
 * majority of the keepers. When one crashes, the others take over its keys after ten seconds. One
 * that is cut off interrupts its running calls a second before that.
 *
 * @param <T> the event type
 */
public final class DurableConsumerBuilder<T> {
  private static final int DEFAULT_UNACKNOWLEDGED = 256;

  private final EventLog<T> log;
  private final String name;
  private final ConsumerOptions options =
      new ConsumerOptions(
          ConsumerDefaults.ATTEMPTS, ConsumerDefaults.BACKOFF_MS, ConsumerDefaults.TIMEOUT_MS);
  private Start start = Start.beginning();
  private OriginFilter origins = OriginFilter.UNSTATED;
  private int maxUnacknowledged;

  DurableConsumerBuilder(EventLog<T> log, String name) {
    this.log = log;
    this.name = name;
  }

  /**
   * Sets where the subscription starts if this consumer creates it. The default is the beginning.
   * It has no effect on a subscription that exists; see {@link EventLog#resetSubscription}.
   */
  public DurableConsumerBuilder<T> from(Start first) {
    start = Objects.requireNonNull(first, "start");
    return this;
  }

  /**
   * Restricts the subscription to the events whose subject matches a pattern, like {@link
   * ConsumerBuilder#subject}. The patterns are stored with the subscription.
   *
   * <p>A consumer with all stored patterns and further ones adds those, and the subscription keeps
   * its position. It gets every such event that is published once that consumer is {@linkplain
   * DurableConsumer#ready ready}. A consumer with only some of the stored patterns skips no event
   * of the others: such an event holds back its key until a consumer that takes it gets the key.
   * Any other difference fails the consumer. See also {@link EventLog#removeSubjects}.
   */
  public DurableConsumerBuilder<T> subject(String pattern) {
    options.addSubject(pattern);
    return this;
  }

  /**
   * Sets the sites whose events the subscription handles. A new subscription of a {@linkplain
   * TopicDefinition#withSites replicated topic} is refused without them. They are stored with the
   * subscription: a consumer with other ones fails, and one without any takes the stored ones. A
   * subscription that has none handles the events of its own site. They can be set before the topic
   * gets sites.
   */
  public DurableConsumerBuilder<T> origins(Origins sites) {
    origins = log.filterOf(sites);
    return this;
  }

  /**
   * Lets the handler run for several events at a time, like {@link ConsumerBuilder#concurrency}.
   * The default is 1.
   *
   * @param handlers 1 to 4,096
   */
  public DurableConsumerBuilder<T> concurrency(int handlers) {
    options.setConcurrency(handlers);
    return this;
  }

  /**
   * Sets how often the handler is called for an event before that becomes a dead letter, which the
   * later events of its key then overtake. By default, the attempts are unlimited, and the first
   * delay is one second. If they are limited, an event that cannot be decoded is given up at once.
   *
   * <p>The keepers store the attempts. An event that crashes the process also uses them up, but is
   * given up no earlier than after its fourth crash, because the first ones serve to find it.
   *
   * @param maxAttempts at least 1; {@link Integer#MAX_VALUE} never gives up
   * @param backoff the delay after the first failure, of up to a day. It doubles after each further
   *     one, up to a minute, or up to 15 s if the attempts are unlimited.
   */
  public DurableConsumerBuilder<T> retry(int maxAttempts, Duration backoff) {
    options.setRetry(maxAttempts, backoff);
    return this;
  }

  /**
   * Sets which exceptions of the handler make their event a dead letter without a further attempt.
   * With unlimited {@linkplain #retry attempts}, a consumer thus waits out an outage but not an
   * invalid event. The predicate then also gets the {@link
   * io.kaiku.streams.KaikuException.CodecFailed} of an event that cannot be decoded. A consumer of
   * dead letters never gives up.
   */
  public DurableConsumerBuilder<T> giveUpOn(Predicate<Exception> permanent) {
    options.setPermanent(permanent);
    return this;
  }

  /**
   * Sets the time after which a call of the handler is interrupted, of up to a day. The default is
   * 30 s. The call has failed only if it then throws. If the attempts are limited, and it has not
   * returned in the time of all of them together, its event becomes a dead letter. A consumer whose
   * calls all hang passes its keys on to the others, except those that share a bucket with a
   * hanging call.
   *
   * <p>This is also the time in which an {@link AcknowledgeableMessage} must be settled. It begins
   * anew whenever the application settles or extends an earlier message, so it does not include the
   * wait in a buffer that keeps their order.
   */
  public DurableConsumerBuilder<T> timeout(Duration limit) {
    options.setTimeout(limit);
    return this;
  }

  /**
   * Sets how many {@link AcknowledgeableMessage}s may be unsettled at a time. The default is 256,
   * or the concurrency if that is higher. A consumer whose messages wait for longer than the {@link
   * #timeout} gets fewer.
   *
   * @param messages 1 to 4,096
   */
  public DurableConsumerBuilder<T> maxUnacknowledged(int messages) {
    maxUnacknowledged =
        ConsumerOptions.checkCount("maxUnacknowledged", "the number of messages", messages);
    return this;
  }

  /**
   * Sets a callback for events that the subscription will never receive, because they have expired
   * or were given up. Their number includes all subjects, and each consumer of the subscription may
   * report it. The loss is also logged. If the callback throws, it is called again.
   */
  public DurableConsumerBuilder<T> onMissed(LongConsumer callback) {
    options.setOnMissed(callback);
    return this;
  }

  /**
   * Starts a consumer, and creates the subscription if it does not exist. It waits for the keepers
   * for as long as that takes. The handler runs on virtual threads.
   */
  public DurableConsumer start(MessageHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    ConsumerObserver observer = observerOf(handler);
    return join(
        handler,
        1,
        0,
        (messages, task, runner) -> observer.handle(messages.getFirst(), handler::on));
  }

  /**
   * Starts a consumer like {@link #start(MessageHandler)}, whose effects on a database happen
   * exactly once. It uses up to one connection for each of its concurrent calls.
   */
  public DurableConsumer start(JdbcPositions positions, JdbcHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    var effects =
        new EffectLog(
            positions.dataSource,
            log.name(),
            name,
            options.timeoutMs(),
            log.runtime.tools().counters());
    return join(handler, 1, 0, new JdbcTarget<>(effects, handler, observerOf(handler)));
  }

  /**
   * Starts a consumer like {@link #start(MessageHandler)}, whose handler takes several messages at
   * once. The concurrency and the timeout apply to its calls.
   *
   * @param maxMessages the largest batch, 1 to 4,096
   */
  public DurableConsumer startBatch(int maxMessages, BatchHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    ConsumerObserver observer = observerOf(handler);
    return join(
        handler,
        maxMessages,
        0,
        (messages, task, runner) -> observer.handleBatch(messages, handler));
  }

  /**
   * Starts a consumer like {@link #start(MessageHandler)}, for which the return of the handler is
   * no acknowledgement.
   */
  public DurableConsumer startAcknowledging(AcknowledgingHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    ConsumerObserver observer = observerOf(handler);
    return join(
        handler,
        1,
        unacknowledgedLimit(),
        (messages, task, runner) -> observer.offer(messages.getFirst(), task, runner, handler));
  }

  /**
   * Returns a publisher that starts a consumer with the current options for each subscriber, and
   * stops it when that cancels. A consumer that has had no demand for longer than the timeout
   * passes its keys on until it has demand again.
   *
   * <p>A message has failed if it passes its deadline, or if the subscriber cancels and leaves it
   * unsettled. Either counts as an {@linkplain #retry attempt} only while other events succeed, so
   * a stream that is restarted throughout an outage of its database makes no dead letters. The
   * stream completes when the bus stops, and fails as {@link DurableConsumer#ended} does.
   */
  public Flow.Publisher<AcknowledgeableMessage<T>> publisher() {
    ConsumerOptions fixed = currentOptions();
    fixed.setConcurrency(1); // The signals of a stream are serial.
    SubscriptionMember.Options member =
        memberOptions(fixed, fixed.policy(1, unacknowledgedLimit()), "", false);
    return subscriber -> {
      var target = new DemandTarget<T>(subscriber, observerOf(subscriber));
      target.subscribe(() -> join(member, fixed, target));
    };
  }

  /** Returns a source that subscribes to a {@link #publisher} each time it is run. */
  public Source<AcknowledgeableMessage<T>, NotUsed> source() {
    return Source.fromGraph(PublisherSource.withoutPrefetch(publisher()));
  }

  private ConsumerObserver observerOf(Object handler) {
    return new ConsumerObserver(log.peer, log.name(), name, handler);
  }

  private int unacknowledgedLimit() {
    return maxUnacknowledged > 0
        ? maxUnacknowledged
        : Math.max(DEFAULT_UNACKNOWLEDGED, options.concurrency());
  }

  private ConsumerOptions currentOptions() {
    ConsumerOptions fixed = options.copy();
    if (!(log instanceof DurableTopic)) {
      fixed.neverGiveUp();
    }
    return fixed;
  }

  private SubscriptionMember.Options memberOptions(
      ConsumerOptions fixed, QueuePolicy policy, String role, boolean follows) {
    return new SubscriptionMember.Options(
        name,
        EventLog.checkSubjects(fixed.subjects()),
        fixed::matches,
        SubjectPattern::filterOf,
        start.point,
        policy,
        role,
        origins,
        follows);
  }

  private DurableConsumer join(
      Object handler, int maxBatch, int unacknowledged, DurableApplication.Target<T> target) {
    ConsumerOptions fixed = currentOptions();
    return join(
        memberOptions(
            fixed,
            fixed.policy(maxBatch, unacknowledged, handler instanceof GatewayHandler),
            HandlerRole.of(handler),
            handler instanceof GatewayHandler),
        fixed,
        target);
  }

  private DurableConsumer join(
      SubscriptionMember.Options member,
      ConsumerOptions fixed,
      DurableApplication.Target<T> target) {
    DurableRuntime runtime = log.runtime;
    var environment =
        new MemberHost.Environment(
            runtime.pubSub(), runtime.tools(), runtime.config().closeTimeoutMs());
    String operation = "consuming the subscription " + name;
    try {
      MemberHost host =
          log.backend.join(
              log.name(), member, new DurableApplication<>(log, fixed, target), environment);
      if (runtime.isShuttingDown()) {
        host.stop(); // A stream that was in its back-off would otherwise outlast the other
        // consumers.
      }
      return new DurableConsumer(log, operation, host);
    } catch (DurableFailure e) {
      throw log.failureOf(operation, e);
    }
  }

  private record JdbcTarget<T>(EffectLog effects, JdbcHandler<T> handler, ConsumerObserver observer)
      implements DurableApplication.Target<T> {
    @Override
    public void on(List<Message<T>> messages, Task<MemberJob> task, HandlerRunner<MemberJob> runner)
        throws Exception {
      MemberJob job = task.jobs().getFirst();
      observer.handle(
          messages.getFirst(),
          message ->
              effects.apply(
                  EventIdentity.of(job),
                  job.expiredMs(),
                  connection -> handler.on(message, connection)));
    }

    @Override
    public boolean giveUp(MemberJob job) {
      return effects.giveUp(EventIdentity.of(job));
    }
  }
}
