package io.kaiku.streams.bus;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.HandlerRunner;
import io.kaiku.durable.core.client.MemberEvent;
import io.kaiku.durable.core.client.SubscriptionMember;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.HandlerRole;
import io.kaiku.streams.internal.jdbc.EffectLog;
import io.kaiku.streams.internal.jdbc.EventIdentity;
import io.kaiku.streams.internal.peer.DurableRuntime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.Predicate;

/**
 * A builder for a consumer of a named subscription, created by {@link EventLog#consumer}. Not
 * thread-safe.
 *
 * <pre>{@code
 * DurableConsumer billing =
 *     orders
 *         .consumer("billing")
 *         .concurrency(16)
 *         .retry(5, Duration.ofSeconds(1))
 *         .start(message -> charge(message.value()));
 * }</pre>
 *
 * <p>A handler that returns has acknowledged its event. One that throws is called again, while
 * later events of the same key wait. After the last attempt, or at once if it cannot be decoded,
 * the event becomes a {@link DeadLetter}. A crash repeats the events of the last quarter second or
 * so, so handlers should be idempotent or use {@link JdbcPositions}.
 *
 * <p>Consumers with the same name divide the keys among them. They work only while they reach a
 * majority of the keepers. When one crashes, the others take over its keys after ten seconds.
 *
 * @param <T> the event type
 */
public final class DurableConsumerBuilder<T> {
  private static final Duration MAX_DURATION = Duration.ofDays(1);

  private final EventLog<T> log;
  private final String name;
  private final List<String> subjects = new ArrayList<>();
  private Start start = Start.beginning();
  private int concurrency = 1;
  private int attempts = 5;
  private long backoffMs = 1_000;
  private long timeoutMs = 30_000;
  private Predicate<Exception> isPermanent = failure -> false;
  private LongConsumer onMissed = count -> {};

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
   * ConsumerBuilder#subject}. The patterns are stored with the subscription, and a consumer with
   * other ones fails.
   */
  public DurableConsumerBuilder<T> subject(String pattern) {
    var unused = SubjectPattern.of(pattern);
    subjects.add(pattern);
    return this;
  }

  /**
   * Lets the handler run for several events at a time, like {@link ConsumerBuilder#concurrency}.
   * The default is 1.
   *
   * @param handlers 1 to 64
   */
  public DurableConsumerBuilder<T> concurrency(int handlers) {
    if (handlers < 1 || handlers > BucketOffsets.BUCKETS) {
      throw new KaikuException.Misconfigured(
          "concurrency", "the concurrency is " + handlers, "use 1 to " + BucketOffsets.BUCKETS);
    }
    concurrency = handlers;
    return this;
  }

  /**
   * Sets how often the handler is called for an event before that becomes a dead letter. The
   * default is 5 attempts and one second.
   *
   * @param maxAttempts at least 1; {@link Integer#MAX_VALUE} never gives up
   * @param backoff the delay after the first failure, of up to a day. It doubles after each further
   *     one, up to a minute, and is rounded up to a quarter second when the consumer is idle.
   */
  public DurableConsumerBuilder<T> retry(int maxAttempts, Duration backoff) {
    if (maxAttempts < 1) {
      throw new KaikuException.Misconfigured(
          "retry", "the number of attempts is " + maxAttempts, "use at least 1");
    }
    backoffMs = toMillis("retry", backoff, 0);
    attempts = maxAttempts;
    return this;
  }

  /**
   * Sets which exceptions of the handler make their event a dead letter without a further attempt.
   * With unlimited {@linkplain #retry attempts}, a consumer thus waits out an outage but not an
   * invalid event. A consumer of dead letters never gives up.
   */
  public DurableConsumerBuilder<T> giveUpOn(Predicate<Exception> permanent) {
    isPermanent = Objects.requireNonNull(permanent, "permanent");
    return this;
  }

  /**
   * Sets the time after which a call of the handler is interrupted, of up to a day. The default is
   * 30 s. The call has failed only if it then throws.
   */
  public DurableConsumerBuilder<T> timeout(Duration limit) {
    timeoutMs = toMillis("timeout", limit, 1);
    return this;
  }

  /**
   * Sets a callback for events that the subscription will never receive, because they have expired
   * or were given up. Their number includes all subjects, and each consumer of the subscription may
   * report it. The loss is also logged. If the callback throws, it is called again.
   */
  public DurableConsumerBuilder<T> onMissed(LongConsumer callback) {
    onMissed = Objects.requireNonNull(callback, "callback");
    return this;
  }

  /**
   * Starts a consumer, and creates the subscription if it does not exist. It waits for the keepers
   * for as long as that takes. The handler runs on virtual threads.
   */
  public DurableConsumer start(MessageHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    return join(
        HandlerRole.of(handler), (message, call, expiredMs) -> handler.on(message), task -> true);
  }

  /**
   * Starts a consumer like {@link #start(MessageHandler)}, whose effects on a database happen
   * exactly once. It uses up to one connection for each of its concurrent calls.
   */
  public DurableConsumer start(JdbcPositions positions, JdbcHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    var effects =
        new EffectLog(
            positions.dataSource, log.name(), name, timeoutMs, log.runtime.tools().counters());
    return join(
        HandlerRole.of(handler),
        (message, call, expiredMs) ->
            effects.apply(
                EventIdentity.of(call.batch(), call.index()),
                expiredMs,
                connection -> handler.on(message, connection)),
        task -> effects.giveUp(EventIdentity.of(task.batch(), task.index())));
  }

  private DurableConsumer join(
      String role, Target<T> target, Predicate<MemberEvent.DeadLetter> giveUp) {
    List<String> stored = EventLog.checkSubjects(subjects);
    List<SubjectPattern> patterns = stored.stream().map(SubjectPattern::of).toList();
    boolean hasDeadLetters = log instanceof DurableTopic;
    var options =
        new SubscriptionMember.Options(
            name,
            stored,
            subject -> SubjectPattern.matchesAny(patterns, subject),
            start.timeMs,
            concurrency,
            hasDeadLetters ? attempts : Integer.MAX_VALUE,
            backoffMs,
            role);
    DurableRuntime runtime = log.runtime;
    var runner =
        new HandlerRunner(
            "the subscription " + name + " of topic " + log.name(),
            new Application<>(
                log, target, giveUp, hasDeadLetters ? isPermanent : failure -> false, onMissed),
            timeoutMs,
            runtime.tools());
    String operation = "consuming the subscription " + name;
    try {
      return new DurableConsumer(
          log, operation, runtime.module().join(log.name(), options, runner, runtime.pubSub()));
    } catch (DurableFailure e) {
      throw log.failureOf(operation, e);
    }
  }

  private static long toMillis(String setting, Duration duration, long minMs) {
    if (duration.compareTo(Duration.ofMillis(minMs)) < 0 || duration.compareTo(MAX_DURATION) > 0) {
      throw new KaikuException.Misconfigured(
          setting, "the duration is " + duration, "use " + minMs + " ms to a day");
    }
    return duration.toMillis();
  }

  /** Takes the decoded events. See {@link HandlerRunner.Application}. */
  private interface Target<T> {
    void on(Message<T> message, MemberEvent.Call call, long expiredMs) throws Exception;
  }

  /** Decodes the events for the application's handler. */
  private static final class Application<T> implements HandlerRunner.Application {
    private final EventLog<T> log;
    private final Target<T> target;
    private final Predicate<MemberEvent.DeadLetter> giveUp;
    private final Predicate<Exception> isPermanent;
    private final LongConsumer onMissed;
    private final AtomicLong missed = new AtomicLong();

    Application(
        EventLog<T> log,
        Target<T> target,
        Predicate<MemberEvent.DeadLetter> giveUp,
        Predicate<Exception> isPermanent,
        LongConsumer onMissed) {
      this.log = log;
      this.target = target;
      this.giveUp = giveUp;
      this.isPermanent = isPermanent;
      this.onMissed = onMissed;
    }

    @Override
    public HandlerRunner.Handler newHandler(long expiredMs) {
      StoredEventDecoder<T> decoder = log.newDecoder();
      return call -> {
        long gap = missed.get() == 0 ? 0 : missed.getAndSet(0);
        decoder.onMissed(gap);
        try {
          handle(call, decoder, expiredMs);
        } catch (Exception | Error e) {
          missed.addAndGet(gap); // The next call reports it again.
          throw e;
        }
      };
    }

    private void handle(MemberEvent.Call call, StoredEventDecoder<T> decoder, long expiredMs)
        throws Exception {
      var turn = new ReceivedMessage.Turn(call.bucket(), call.attempt(), call.token());
      Message<T> message =
          decoder.decode(call.batch(), call.index(), call.attributes(), turn, Application::reject);
      try {
        target.on(Objects.requireNonNull(message), call, expiredMs);
      } catch (HandlerRunner.OutageException | HandlerRunner.PermanentException e) {
        throw e;
      } catch (Exception e) {
        throw isPermanent.test(e) ? new HandlerRunner.PermanentException(e.toString()) : e;
      }
    }

    @Override
    public boolean giveUp(MemberEvent.DeadLetter task) {
      return giveUp.test(task);
    }

    private static void reject(Delivery.Unreadable<?> event) {
      Throwable cause = Objects.requireNonNull(event.why().getCause());
      throw new HandlerRunner.PermanentException(
          (cause instanceof DurableException ? "" : "the codec cannot decode it: ")
              + cause.getMessage());
    }

    @Override
    public void onMissed(long count) {
      onMissed.accept(count);
      missed.addAndGet(count);
    }
  }
}
