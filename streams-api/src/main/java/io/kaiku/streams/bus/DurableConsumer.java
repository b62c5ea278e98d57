package io.kaiku.streams.bus;

import io.kaiku.durable.actor.MemberHost;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.topic.ConsumerHandle;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.Done;

/**
 * A running consumer of a named subscription. Stopping it does not delete the subscription.
 * Thread-safe.
 */
public final class DurableConsumer implements ConsumerHandle {
  private final EventLog<?> log;
  private final String operation;
  private final MemberHost member;

  DurableConsumer(EventLog<?> log, String operation, MemberHost member) {
    this.log = log;
    this.operation = operation;
    this.member = member;
  }

  /**
   * Returns a stage that completes once the subscription exists, so that it receives every event
   * that is published afterwards. If the subscription has just gained a subject and has other
   * consumers, that takes ten seconds. It fails if the consumer ends first.
   */
  @Override
  public CompletionStage<Done> ready() {
    return log.translated(operation, member.ready().thenApply(none -> Done.getInstance()));
  }

  /**
   * Returns a stage that completes when the consumer has stopped. It fails with a {@link
   * io.kaiku.streams.DurableException}, which is also logged, if the subscription is deleted, has
   * unrelated subjects or has expired, or if the keepers deny access.
   */
  @Override
  public CompletionStage<Done> ended() {
    return log.translated(operation, member.ended().thenApply(none -> Done.getInstance()));
  }

  /**
   * Lets the running calls of the handler finish, stores the position, and passes the keys on to
   * the other consumers. No event is then repeated. After {@code kaiku.streams.shutdown-timeout},
   * it interrupts the handler and stops without that. Messages that await their acknowledgement are
   * left to the next consumer after a quarter of that time. Idempotent.
   *
   * <p>After this call, a handler can leave its event to the next consumer by throwing a {@link
   * java.util.concurrent.CancellationException}, which is not reported as a failure.
   *
   * @return a stage that completes when the consumer has stopped; it never fails
   */
  @Override
  public CompletionStage<Done> stop() {
    member.stop();
    CompletableFuture<Done> stopped =
        member.ended().handle((none, failure) -> Done.getInstance()).toCompletableFuture();
    return log.translated(
        operation,
        stopped
            .completeOnTimeout(
                Done.getInstance(), log.runtime.config().closeTimeoutMs(), TimeUnit.MILLISECONDS)
            .whenComplete((done, failure) -> member.abort()));
  }

  /**
   * Calls {@link #stop}, and blocks until the consumer has stopped, unless its own handler calls
   * it.
   */
  @Override
  public void close() {
    CompletionStage<Done> stopped = stop();
    if (!member.runsOn(Thread.currentThread())) {
      var unused = Blocking.join(stopped);
    }
  }
}
