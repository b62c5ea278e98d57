package io.kaiku.streams.bus;

import io.kaiku.consumer.HandlerRunner;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.queue.Job;
import io.kaiku.kernel.queue.Outcome;
import io.kaiku.kernel.queue.Task;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;

/** The implementation of {@link AcknowledgeableMessage}, for any source. */
record PendingMessage<T, J extends Job<J>>(
    Message<T> message,
    Task<J> task,
    HandlerRunner<J> runner,
    ConsumerObserver.Settlement settlement)
    implements AcknowledgeableMessage<T> {

  @Override
  public boolean acknowledge() {
    return settle("acknowledge", Outcome.SUCCEEDED);
  }

  @Override
  public boolean retry(String reason) {
    return settle("retry", new Outcome.Failed(Objects.requireNonNull(reason, "reason")));
  }

  @Override
  public boolean retryAfter(Duration delay, String reason) {
    return settle(
        "retryAfter",
        new Outcome.Failed(
            Objects.requireNonNull(reason, "reason"),
            ConsumerOptions.toMillis("retryAfter", delay, 0)));
  }

  @Override
  public boolean giveUp(String reason) {
    return settle("giveUp", new Outcome.Rejected(Objects.requireNonNull(reason, "reason")));
  }

  @Override
  public boolean release() {
    return settle("release", Outcome.RELEASED);
  }

  private boolean settle(String method, Outcome outcome) {
    boolean isFailure = outcome instanceof Outcome.Failed || outcome instanceof Outcome.Rejected;
    return settlement.record(method, isFailure, runner.settle(task, outcome));
  }

  @Override
  public <R> R inContext(Supplier<R> work) {
    return message.inContext(work);
  }

  @Override
  public boolean extendDeadline(Duration fromNow) {
    return runner.extend(task, ConsumerOptions.toMillis("extendDeadline", fromNow, 1));
  }

  @Override
  public T value() {
    return message.value();
  }

  @Override
  public boolean isTombstone() {
    return message.isTombstone();
  }

  @Override
  public String topic() {
    return message.topic();
  }

  @Override
  public String service() {
    return message.service();
  }

  @Override
  public String from() {
    return message.from();
  }

  @Override
  public String dataCentre() {
    return message.dataCentre();
  }

  @Override
  public String site() {
    return message.site();
  }

  @Override
  public Bytes id() {
    return message.id();
  }

  @Override
  public String key() {
    return message.key();
  }

  @Override
  public String subject() {
    return message.subject();
  }

  @Override
  public Map<String, String> headers() {
    return message.headers();
  }

  @Override
  public boolean ordered() {
    return message.ordered();
  }

  @Override
  public String epoch() {
    return message.epoch();
  }

  @Override
  public long sequence() {
    return message.sequence();
  }

  @Override
  public long offset() {
    return message.offset();
  }

  @Override
  public Optional<Version> version() {
    return message.version();
  }

  @Override
  public Optional<Instant> publishedAt() {
    return message.publishedAt();
  }

  @Override
  public Instant receivedAt() {
    return message.receivedAt();
  }

  @Override
  public long missed() {
    return message.missed();
  }

  @Override
  public int attempt() {
    return message.attempt();
  }

  @Override
  public long token() {
    return message.token();
  }

  @Override
  public String toString() {
    return message.toString();
  }
}
