package io.kaiku.streams.bus;

import io.kaiku.consumer.HandlerRunner;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.kernel.queue.Job;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.ProgressTracker;
import io.kaiku.streams.internal.Element;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.ElementFeed;
import io.kaiku.streams.topic.ElementReceiver;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.QueueLoad;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Feeds a {@link KeyedQueue} from a live subscription. The queue is the front part of the
 * subscription's buffer: it takes events up to the buffer's capacity, and the events that spill
 * beyond it stay in the subscription. The runner's lock guards all state.
 */
final class QueueReceiver implements ElementReceiver, ProgressTracker<QueueReceiver.LiveJob> {
  private static final Logger LOG = LoggerFactory.getLogger(EventHandler.class);
  private static final long ALL_BUCKETS = -1L;

  private final LiveApplication<?> application;
  private final KeyedQueue<LiveJob> queue;
  private final HandlerRunner<LiveJob> runner;
  private final CompletableFuture<Void> drained = new CompletableFuture<>();

  /** The jobs that await their first call, the oldest first. */
  private final SequencedSet<LiveJob> unstarted = new LinkedHashSet<>();

  /** The keys that have lost an event since the input has ended. */
  private final Set<String> cancelledKeys = new HashSet<>();

  private @Nullable ElementFeed feed;
  private State state = State.OPEN;
  private boolean hasRequested;
  private boolean hasEnded;
  private boolean needsSweep;
  private int cancelled;

  /** The buckets with a cancelled job. */
  private long unswept;

  // The components of the QueueLoad, which omits notices.
  private long taken;
  private long dropped;
  private int waiting;
  private long waitingBytes;
  private long bytes;

  private enum State {
    OPEN,
    /** Buffered and queued events get their first attempt, but no retry, which might never end. */
    ENDING,
    /** Only the queued events get their first attempt. Buffered ones are dropped. */
    DRAINING,
    /** No further call starts. */
    DISCARDING
  }

  static final class LiveJob extends Job<LiveJob> {
    private Element element;

    private LiveJob(String key, long number, Element element) {
      super(
          key,
          Math.floorMod(key.isEmpty() ? number : key.hashCode(), KeyedQueue.BUCKETS),
          element.contentBytes());
      this.element = element;
    }

    @Override
    public boolean isNotice() {
      return element instanceof Element.Gap;
    }

    @Override
    public String toString() {
      return element.toString();
    }
  }

  QueueReceiver(LiveApplication<?> application) {
    this.application = application;
    this.queue = new KeyedQueue<>(application.policy(), this);
    this.runner =
        application.newRunner(queue, job -> job.element, attributes -> false, this::onWakeUp);
  }

  @Override
  public void onStart(ElementFeed started) {
    runner.update(() -> feed = started);
  }

  @Override
  public void onElement(Element element) {
    EventAttributes attributes = EventAttributes.decode(element.attributes());
    boolean matches = application.consumer().options().matches(attributes.subject());
    runner.update(
        () -> {
          hasRequested = false;
          if (element instanceof Element.Gap(long count)) {
            addGap(count);
          } else if (matches) {
            addEvent(new LiveJob(attributes.key(), ++taken, element));
          } else {
            taken++;
          }
        });
  }

  private void addEvent(LiveJob job) {
    if (state == State.DRAINING || state == State.DISCARDING) {
      dropped++;
      return;
    }
    if (hasCancelledKey(job)) {
      dropped++;
      cancelled++;
      return;
    }
    queue.add(job);
    unstarted.add(job);
    waiting++;
    waitingBytes += job.bytes();
    bytes += job.bytes();
    ElementFeed source = Objects.requireNonNull(feed);
    // The newest event stays even if the running ones leave no room for it.
    while (waiting > 1 && source.isOverfull()) {
      LiveJob oldest = unstarted.getFirst();
      drop(oldest);
      application.addMissed(oldest.element instanceof Element.Gap(long count) ? count : 1);
      report(source);
    }
  }

  /** Merges adjacent gaps, so that the events bound the number of notices. */
  private void addGap(long count) {
    if (!unstarted.isEmpty() && unstarted.getLast().element instanceof Element.Gap(long earlier)) {
      unstarted.getLast().element = new Element.Gap(Saturating.add(earlier, count));
    } else {
      var notice = new LiveJob("", taken, new Element.Gap(count));
      queue.add(notice);
      unstarted.add(notice);
    }
  }

  private void drop(LiveJob job) {
    queue.remove(job);
    dropped += stopWaiting(job) ? 1 : 0;
    release(job);
  }

  /** Returns whether the job was an event that awaited its first call. */
  private boolean stopWaiting(LiveJob job) {
    if (!unstarted.remove(job) || job.isNotice()) {
      return false;
    }
    waiting--;
    waitingBytes -= job.bytes();
    return true;
  }

  private void release(LiveJob job) {
    bytes -= job.isNotice() ? 0 : job.bytes();
  }

  private void report(ElementFeed source) {
    source.report(new QueueLoad(taken, dropped, waiting, waitingBytes, bytes));
  }

  @Override
  public boolean admit(LiveJob job, long nowMs) {
    if (isCancelled(job)) {
      requestSweep(job);
      return false;
    }
    stopWaiting(job);
    return true;
  }

  @Override
  public void onFailed(LiveJob job, long nowMs) {
    if (state != State.OPEN && !job.isGivenUp()) {
      requestSweep(job);
    }
  }

  private void requestSweep(LiveJob job) {
    unswept |= 1L << job.bucket();
    needsSweep = true;
  }

  @Override
  public void onFinished(LiveJob job, long nowMs) {
    release(job);
  }

  /** Brings the subscription up to date, because the runner calls this after every change. */
  @Override
  public boolean takeWakeUp() {
    if (feed != null) {
      report(feed);
      if (!hasRequested && hasRoom(feed.options())) {
        hasRequested = true;
        feed.request(1);
      }
    }
    if (hasEnded && queue.size() == 0) {
      drained.complete(null);
    }
    boolean wakes = needsSweep;
    needsSweep = false;
    return wakes;
  }

  /**
   * Returns whether the queue can take another event. Events that wait behind another of their key
   * count only towards the byte limit, so that they do not block other keys.
   */
  private boolean hasRoom(Buffer buffer) {
    return buffer.overflow() == Overflow.DROP_OLDEST
        || (queue.ready() < buffer.events() && bytes < buffer.bytes());
  }

  private void onWakeUp() {
    runner.update(() -> sweep(unswept));
  }

  private boolean isCancelled(LiveJob job) {
    return state == State.DISCARDING || (state != State.OPEN && job.attempts() > 0);
  }

  /**
   * Drops the cancelled jobs, and the later ones of their keys, which must not overtake them.
   * Returns the number of dropped events.
   */
  private int sweep(long buckets) {
    int count = 0;
    for (long rest = buckets; rest != 0; rest &= rest - 1) {
      for (LiveJob job : queue.jobs(Long.numberOfTrailingZeros(rest))) {
        if (!job.isRunning() && (isCancelled(job) || hasCancelledKey(job))) {
          cancelledKeys.add(job.key());
          drop(job);
          count += job.isNotice() ? 0 : 1;
        }
      }
    }
    unswept &= ~buckets;
    cancelled += state == State.DISCARDING ? 0 : count;
    return count;
  }

  private boolean hasCancelledKey(LiveJob job) {
    return !job.key().isEmpty() && cancelledKeys.contains(job.key());
  }

  /** Moves on to a later state, and returns the number of events that this drops. */
  private int advanceTo(State next) {
    if (next.compareTo(state) <= 0) {
      return 0;
    }
    state = next;
    return sweep(ALL_BUCKETS);
  }

  @Override
  public void onInputEnded() {
    runner.update(() -> advanceTo(State.ENDING));
  }

  @Override
  public CompletionStage<Void> beforeClose() {
    runner.update(
        () -> advanceTo(queue.policy().concurrency() > 1 ? State.DRAINING : State.DISCARDING));
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public int abandon() {
    var count = new AtomicInteger();
    runner.update(() -> count.set(advanceTo(State.DISCARDING)));
    return count.get();
  }

  @Override
  public void onEnd(@Nullable Throwable failure) {
    application.consumer().logFailure(failure);
    runner.update(() -> hasEnded = true);
    drained.join();
    runner.close();
    int unhandled = runner.read(() -> cancelled);
    if (unhandled > 0) {
      String topic = application.consumer().topic().name();
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .log(
              "dropped {} events of topic {} because their consumer ended while they waited"
                  + " for a retry",
              unhandled,
              topic);
    }
  }

  @Override
  public boolean hasQueue() {
    return true;
  }

  @Override
  public boolean ignoresPlainMessages() {
    return application.consumer().ignoresPlainMessages();
  }

  @Override
  public boolean runsOn(Thread thread) {
    return runner.runsOn(thread);
  }
}
