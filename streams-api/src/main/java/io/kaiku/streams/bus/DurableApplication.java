package io.kaiku.streams.bus;

import io.kaiku.consumer.DeclinedException;
import io.kaiku.consumer.HandlerRunner;
import io.kaiku.consumer.PermanentException;
import io.kaiku.durable.actor.MemberHost;
import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.queue.Task;
import io.kaiku.streams.DurableException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Decodes the jobs of a named subscription, and passes them to the application's handler. */
final class DurableApplication<T> implements MemberHost.Application {
  private final EventLog<T> log;
  private final ConsumerOptions options;
  private final Target<T> target;
  private final DecodingStep<T> step;

  /** One kind of handler. */
  @FunctionalInterface
  interface Target<T> {

    /** Takes the messages of a task, one for each of its jobs. */
    void on(List<Message<T>> messages, Task<MemberJob> task, HandlerRunner<MemberJob> runner)
        throws Exception;

    /** See {@link MemberHost.Application#onStart}. */
    default void onStart(HandlerRunner<MemberJob> runner) {}

    /** See {@link MemberHost.Application#isBroken}. */
    default boolean isBroken() {
      return false;
    }

    /** Takes note of a task that has yielded no message. */
    default void onNoMessage(HandlerRunner<MemberJob> runner) {}

    /** See {@link MemberHost.Application#giveUp}. */
    default boolean giveUp(MemberJob job) {
      return true;
    }
  }

  DurableApplication(EventLog<T> log, ConsumerOptions options, Target<T> target) {
    this.log = log;
    this.options = options;
    this.target = target;
    this.step = new DecodingStep<>(options, true);
  }

  @Override
  public void onStart(HandlerRunner<MemberJob> runner) {
    target.onStart(runner);
  }

  @Override
  public boolean isBroken() {
    return target.isBroken();
  }

  @Override
  public boolean giveUp(MemberJob job) {
    return target.giveUp(job);
  }

  @Override
  public HandlerRunner.Handler<MemberJob> newHandler(HandlerRunner<MemberJob> runner) {
    return new Calls(runner);
  }

  /**
   * Fails the attempt at an unreadable event, which a later release may be able to read. That does
   * not apply to the event of a forbidden publisher, one that the validator has dropped, or a
   * malformed dead letter.
   */
  private void reject(Delivery.Unreadable<?> event) {
    Throwable cause = Objects.requireNonNull(event.why().getCause());
    if (!options.limitsAttempts()
        && log instanceof DurableTopic
        && !(cause instanceof DurableException)) {
      throw event.why();
    }
    throw new PermanentException(
        (cause instanceof DurableException ? "" : "the codec cannot decode it: ")
            + Causes.describe(cause));
  }

  private final class Calls implements HandlerRunner.Handler<MemberJob> {
    private final HandlerRunner<MemberJob> runner;
    private @Nullable StoredEventDecoder<T> decoder;

    Calls(HandlerRunner<MemberJob> runner) {
      this.runner = runner;
    }

    @Override
    public void handle(Task<MemberJob> task) throws Exception {
      MemberJob first = task.jobs().getFirst();
      if (first.isNotice()) {
        target.onNoMessage(runner);
        options.onMissed().accept(first.missed());
        step.onMissed(first.missed());
        return;
      }
      step.run(gap -> decode(task, gap), messages -> target.on(messages, task, runner));
    }

    private List<Message<T>> decode(Task<MemberJob> task, long gap) {
      try {
        StoredEventDecoder<T> current = decoder == null ? log.newDecoder() : decoder;
        decoder = current;
        current.onMissed(gap);
        List<Message<T>> messages = new ArrayList<>(task.jobs().size());
        for (MemberJob job : task.jobs()) {
          var attributes = EventAttributes.decode(job.event().entry().attributes());
          if (!options.matches(attributes.subject())) {
            throw new DeclinedException(
                "the subscription has gained the subject "
                    + attributes.subject()
                    + ", which this consumer does not take; deploy one that does, or remove the"
                    + " subject with `kaiku subscription remove-subject`");
          }
          var turn = new ReceivedMessage.Turn(job.attempts() + 1, job.token());
          messages.add(
              Objects.requireNonNull(
                  current.decode(job.event(), attributes, turn, DurableApplication.this::reject)));
        }
        return messages;
      } catch (RuntimeException | Error e) {
        decoder = null; // It may still hold the gap.
        target.onNoMessage(runner);
        throw e;
      }
    }
  }
}
