package io.kaiku.streams.bus;

import io.kaiku.consumer.HandlerRunner;
import io.kaiku.consumer.PermanentException;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.kernel.queue.Job;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.kernel.queue.Task;
import io.kaiku.node.protocol.Tools;
import io.kaiku.streams.internal.Element;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decodes the jobs of a live consumer, and passes them to the application's handler. Thread-safe.
 */
final class LiveApplication<T> {
  /** The deadline while a callback runs, which is the longest timeout that a handler can have. */
  private static final long CALLBACK_TIMEOUT_MS = Duration.ofDays(1).toMillis();

  private final LiveConsumer<T> consumer;
  private final QueuePolicy policy;
  private final String role;
  private final BatchHandler<T> handler;
  private final DecodingStep<T> step;

  /** The missed events that are still to be reported to the callback. */
  private final AtomicLong missedForCallback = new AtomicLong();

  LiveApplication(LiveConsumer<T> consumer, int maxBatch, String role, BatchHandler<T> handler) {
    this.consumer = consumer;
    this.policy = consumer.options().policy(maxBatch, 0);
    this.role = role;
    this.handler = handler;
    this.step = new DecodingStep<>(consumer.options(), policy.maxAttempts() > 1);
  }

  LiveConsumer<T> consumer() {
    return consumer;
  }

  QueuePolicy policy() {
    return policy;
  }

  /** See {@link io.kaiku.streams.internal.spi.HandlerRole}. */
  String role() {
    return role;
  }

  /**
   * Creates the runner for a queue.
   *
   * @param elementOf returns the event of a job, or the gap of a notice
   * @param isHandled returns whether an event has been handled elsewhere, and must be skipped
   */
  <J extends Job<J>> HandlerRunner<J> newRunner(
      KeyedQueue<J> queue,
      Function<J, Element> elementOf,
      Predicate<EventAttributes> isHandled,
      Runnable wakeSource) {
    Tools tools = consumer.topic().services().environment().peer().tools();
    return new HandlerRunner<>(
        queue,
        runner -> new Calls<>(runner, elementOf, isHandled),
        wakeSource,
        consumer.failures(),
        tools.clock()::nowMs,
        tools.alarms());
  }

  /** Records missed events, which are reported at the start of the next task. */
  void addMissed(long count) {
    missedForCallback.accumulateAndGet(count, Saturating::add);
  }

  private final class Calls<J extends Job<J>> implements HandlerRunner.Handler<J> {
    private final HandlerRunner<J> runner;
    private final Function<J, Element> elementOf;
    private final Predicate<EventAttributes> isHandled;

    /** Created on first use, because the codec must not be called under the runner's lock. */
    private @Nullable EventDecoder<T> decoder;

    Calls(
        HandlerRunner<J> runner,
        Function<J, Element> elementOf,
        Predicate<EventAttributes> isHandled) {
      this.runner = runner;
      this.elementOf = elementOf;
      this.isHandled = isHandled;
    }

    @Override
    public void handle(Task<J> task) throws Exception {
      if (elementOf.apply(task.jobs().getFirst()) instanceof Element.Gap(long count)) {
        addMissed(count);
        reportMissed(task);
        return;
      }
      reportMissed(task);
      step.run(gap -> decode(task, gap), handler);
    }

    private void reportMissed(Task<J> task) {
      long count = missedForCallback.get() == 0 ? 0 : missedForCallback.getAndSet(0);
      if (count > 0) {
        step.onMissed(count);
        runCallback(task, () -> consumer.reportMissed(count));
      }
    }

    /** Runs a callback outside the handler's timeout, which then starts again. */
    private void runCallback(Task<J> task, Runnable callback) {
      boolean suspended = policy.timeoutMs() > 0 && runner.extend(task, CALLBACK_TIMEOUT_MS);
      callback.run();
      if (suspended) {
        runner.extend(task, policy.timeoutMs());
      }
    }

    private List<Message<T>> decode(Task<J> task, long gap) {
      List<J> jobs = task.jobs();
      EventDecoder<T> current = decoder == null ? consumer.topic().newDecoder() : decoder;
      decoder = current;
      current.clearMissed();
      current.onMissed(gap);
      List<Message<T>> messages = new ArrayList<>(jobs.size());
      for (J job : jobs) {
        Element element = elementOf.apply(job);
        EventAttributes attributes = EventAttributes.decode(element.attributes());
        if (isHandled.test(attributes)) {
          continue;
        }
        Delivery<T> decoded =
            jobs.size() == 1 ? current.decode(element) : current.tryDecode(element);
        if (decoded instanceof Event<T> event) {
          var turn = job.attempts() == 0 ? null : new ReceivedMessage.Turn(job.attempts() + 1, 0);
          messages.add(ReceivedMessage.of(current, event, attributes, element, turn));
        } else if (jobs.size() == 1) {
          runCallback(
              task, () -> consumer.reportUnreadable((Delivery.Unreadable<T>) decoded, element));
        } else {
          // The queue splits the batch, so that the event is reported once and at its position.
          throw new PermanentException("the batch has an unreadable event");
        }
      }
      return messages;
    }
  }
}
