package io.kaiku.streams.bus;

import static io.kaiku.streams.internal.spi.ConsumerDefaults.MAX_COUNT;
import static io.kaiku.streams.internal.spi.ConsumerDefaults.MAX_DURATION;

import io.kaiku.consumer.DeclinedException;
import io.kaiku.consumer.OutageException;
import io.kaiku.consumer.PermanentException;
import io.kaiku.gossipsub.core.rpc.SubjectFilter;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.streams.KaikuException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The options that the kinds of consumers share, with their checks. A running consumer has its own
 * {@link #copy}. Not thread-safe.
 */
final class ConsumerOptions {
  private List<String> subjects = List.of();
  private Predicate<String> filter = SubjectPattern.filterOf(subjects);
  private int concurrency = 1;
  private int maxAttempts;
  private long backoffMs;
  private long timeoutMs;
  private Predicate<Exception> isPermanent = failure -> false;
  private LongConsumer onMissed = count -> {};

  /** Creates the options with the defaults of one kind of consumer; see {@link QueuePolicy}. */
  ConsumerOptions(int maxAttempts, long backoffMs, long timeoutMs) {
    this.maxAttempts = maxAttempts;
    this.backoffMs = backoffMs;
    this.timeoutMs = timeoutMs;
  }

  /** Creates options with one attempt and no timeout. */
  ConsumerOptions() {
    this(1, 0, 0);
  }

  ConsumerOptions copy() {
    var copy = new ConsumerOptions(maxAttempts, backoffMs, timeoutMs);
    copy.subjects = subjects;
    copy.filter = filter;
    copy.concurrency = concurrency;
    copy.isPermanent = isPermanent;
    copy.onMissed = onMissed;
    return copy;
  }

  void addSubject(String pattern) {
    SubjectPattern.check(pattern);
    subjects = Stream.concat(subjects.stream(), Stream.of(pattern)).distinct().toList();
    filter = new SubjectFilter(subjects);
  }

  void setConcurrency(int handlers) {
    concurrency = checkCount("concurrency", "the concurrency", handlers);
  }

  void setRetry(int attempts, Duration backoff) {
    if (attempts < 1) {
      throw new KaikuException.Misconfigured(
          "retry", "the number of attempts is " + attempts, "use at least 1");
    }
    backoffMs = toMillis("retry", backoff, 0);
    maxAttempts = attempts;
  }

  void setPermanent(Predicate<Exception> permanent) {
    isPermanent = Objects.requireNonNull(permanent, "permanent");
  }

  void neverGiveUp() {
    maxAttempts = QueuePolicy.UNLIMITED;
    isPermanent = failure -> false;
  }

  void setTimeout(Duration limit) {
    timeoutMs = toMillis("timeout", limit, 1);
  }

  void setOnMissed(LongConsumer callback) {
    onMissed = Objects.requireNonNull(callback, "callback");
  }

  List<String> subjects() {
    return subjects;
  }

  boolean matches(String subject) {
    return filter.test(subject);
  }

  /** Returns whether a plain loop over the events cannot provide these options. */
  boolean needsQueue() {
    return concurrency > 1 || maxAttempts > 1 || timeoutMs > 0;
  }

  /** Returns whether the program has limited the attempts, and so accepts dead letters. */
  boolean limitsAttempts() {
    return maxAttempts != QueuePolicy.UNLIMITED;
  }

  int concurrency() {
    return concurrency;
  }

  long timeoutMs() {
    return timeoutMs;
  }

  LongConsumer onMissed() {
    return onMissed;
  }

  /** Returns an exception of the handler as the runner must see it. */
  Exception classify(Exception failure) {
    return failure instanceof OutageException
            || failure instanceof PermanentException
            || failure instanceof DeclinedException
            || !isPermanent.test(failure)
        ? failure
        : new PermanentException(failure.toString());
  }

  QueuePolicy policy(int maxBatch, int maxUnacknowledged) {
    return policy(maxBatch, maxUnacknowledged, false);
  }

  QueuePolicy policy(int maxBatch, int maxUnacknowledged, boolean countsFailed) {
    return new QueuePolicy(
        concurrency,
        checkCount("startBatch", "the size of a batch", maxBatch),
        maxUnacknowledged,
        maxAttempts,
        backoffMs,
        timeoutMs,
        countsFailed);
  }

  static int checkCount(String setting, String description, int count) {
    if (count < 1 || count > MAX_COUNT) {
      throw new KaikuException.Misconfigured(
          setting, description + " is " + count, "use 1 to " + MAX_COUNT);
    }
    return count;
  }

  static long toMillis(String setting, Duration duration, long minMs) {
    if (duration.compareTo(Duration.ofMillis(minMs)) < 0 || duration.compareTo(MAX_DURATION) > 0) {
      throw new KaikuException.Misconfigured(
          setting, "the duration is " + duration, "use " + minMs + " ms to a day");
    }
    return duration.toMillis();
  }
}
