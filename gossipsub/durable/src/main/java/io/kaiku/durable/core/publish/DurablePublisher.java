package io.kaiku.durable.core.publish;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.PathLatency;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.random.RandomGenerator;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Publishes the events of one process to the keepers of a topic, and reports when they meet the
 * acknowledgement rule.
 *
 * <p>Events are numbered only while enough keepers are ready, so those that time out before that
 * were certainly not sent. A numbered batch is sent again until it is stored, even after its
 * timeout. The stream thus has no gap, and later events cannot overtake it.
 */
public final class DurablePublisher
    implements Machine<
        DurablePublisher.Command, DurableMessage, DurablePublisher.Timer, DurablePublisher.Event> {

  /** How long an event may wait for its result. */
  public static final long TIMEOUT_MS = 30_000;

  /**
   * Queued events that were published this close together time out together. Otherwise the keepers
   * could return in between, and store the rest of a burst ahead of the retry of its first events.
   */
  private static final long BURST_MS = 1_000;

  /**
   * The time without events after which it stops probing the keepers. The next event then waits for
   * a round trip.
   */
  private static final long IDLE_MS = 60_000;

  /** The interval of probes until then, in which the keepers just stay reachable. */
  private static final long QUIET_PROBE_MS = 2_750;

  /**
   * The unacknowledged batches beyond which only full ones are sealed. The others are spread over
   * the time that an acknowledgement takes, so that no event waits for a whole round trip.
   */
  private static final int MAX_PARTIAL_BATCHES = 16;

  /**
   * On a short path, a batch that is not full waits this long for the previous acknowledgement.
   * Events that arrive during a sync thus share a signature and a message.
   */
  private static final long MIN_PAUSE_MS = 8;

  /**
   * While the keepers are busy, the pause grows with their delay up to this. A batch costs them
   * nearly the same whatever its size, so further small ones would only lengthen their queues.
   */
  private static final long MAX_BUSY_PAUSE_MS = 50;

  /**
   * While the keepers are busy, even a batch that has no predecessor waits for their delay divided
   * by this number. The first event of a burst would otherwise get a batch of its own.
   */
  private static final int DELAY_PER_LINGER = 16;

  private static final long MAX_LINGER_MS = 4;

  /** The time after a batch during which its delay shows how busy the keepers are. */
  private static final long RECENT_MS = 2_000;

  /**
   * The unacknowledged batches beyond which further ones may be {@link InTransit}. With small
   * events, the caller's default window ends soon after these.
   */
  private static final int UNBORROWED_BATCHES = 4;

  /** The limit on sealed batches, without those that are {@link InTransit}. */
  private static final long MAX_UNACKNOWLEDGED_BYTES = 8 << 20;

  private final ClientConfig config;
  private final MessageAuthor author;
  private final @Nullable Mailbox mailbox;
  private final RandomGenerator random;
  private final KeeperView view;
  private final Deque<Queued> queue = new ArrayDeque<>();

  private long queuedBytes;
  private int maxBatchBytes;
  private @Nullable OpenStream stream;
  private @Nullable StreamSender sender;
  private long busyMs;
  private boolean ticking;
  private boolean isQuietTimerSet;
  private long sealedMs;

  /** When the earliest timer for the end of a pause fires. */
  private long sealDueMs = Long.MAX_VALUE;

  /**
   * Until when it sends one batch at a time, because the topic has been full. A refusal then needs
   * no new stream, each of which the keepers must remember.
   */
  private long singleUntilMs = Long.MIN_VALUE;

  /** An input from the application. */
  public sealed interface Command {}

  /** Starts to look for the keepers, which the first {@link Publish} also does. */
  public record Start() implements Command {}

  /**
   * Publishes events. The caller limits their size, and the number of events without a result.
   *
   * @param firstToken identifies the first event in its result; the others follow
   * @param followers the indexes of the events that must share a batch with the one before them.
   *     Such a run must fit into a batch
   * @param writes the indexes of the events that are {@link Unfit} unless the topic is a table
   * @param maxBatchBytes the most bytes that the topic's live subscribers accept in a message
   */
  public record Publish(
      long firstToken,
      List<Batch.Entry> entries,
      BitSet followers,
      BitSet writes,
      int maxBatchBytes)
      implements Command {}

  /** A timer. */
  public enum Timer {
    TICK,
    /** Replaces the ticks while nothing is in progress, because a peer can have many topics. */
    QUIET,
    /** Ends the pause before a batch that is not full. */
    SEAL
  }

  /**
   * An output. Each event has exactly one result, and results arrive in the order of publication,
   * except that {@link NotStored} and {@link Unfit} can overtake.
   */
  public sealed interface Event {}

  /**
   * A batch and all before it in its stream meet the acknowledgement rule.
   *
   * @param tokens its last events; the outcome of those before them has been reported as unknown
   * @param isReplicated whether other sites store events of the topic too
   */
  public record Stored(Batch batch, List<Long> tokens, Receipt receipt, boolean isReplicated)
      implements Event {}

  /** The events fill a long path, so the caller may admit as many more. Their result follows. */
  public record InTransit(List<Long> tokens) implements Event {}

  /** The events were not sent or were refused for good, and will never be delivered. */
  public record NotStored(List<Long> tokens, String cause, boolean isDenied) implements Event {}

  /** The event was not sent, because it does not fit the table, or needs one. */
  public record Unfit(long token, Refusal refusal) implements Event {}

  /** The events were sent but not acknowledged. They may still be delivered. */
  public record OutcomeUnknown(List<Long> tokens, String cause) implements Event {}

  /**
   * Nothing has been in progress for a minute, so the publisher can be discarded.
   *
   * @param stream the stream that a successor can continue, or null
   */
  public record Idle(@Nullable OpenStream stream) implements Event {}

  /** An event with the size of the run that it begins, which is 0 if it continues one. */
  private record Queued(
      long token,
      Batch.Entry entry,
      int runEvents,
      int runBytes,
      boolean isWrite,
      long deadlineMs) {}

  /**
   * Creates a publisher that signs as the local peer.
   *
   * @param mailbox the recipient in a postbox, or null
   * @param stream the stream of a discarded publisher that was {@link Idle}, or null
   */
  public DurablePublisher(
      ClientConfig config,
      MessageAuthor author,
      @Nullable Mailbox mailbox,
      @Nullable OpenStream stream,
      RandomGenerator random) {
    this.stream = stream;
    this.mailbox = mailbox;
    this.config = config;
    this.author = author;
    this.random = random;
    this.view = new KeeperView(config, true);
  }

  @Override
  public void handle(
      In<Command, DurableMessage, Timer> in, long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    view.observe(in, nowMs, out);
    switch (in) {
      case In.Do(Command command) -> {
        busyMs = nowMs;
        if (command instanceof Publish events) {
          enqueue(events, nowMs);
        }
        if (!ticking) {
          tick(nowMs, out);
        }
      }
      case In.Fired(Timer timer) when timer == Timer.SEAL -> sealDueMs = Long.MAX_VALUE;
      case In.Fired(Timer timer) when timer == Timer.QUIET -> {
        isQuietTimerSet = false;
        if (!ticking) {
          tick(nowMs, out);
        }
      }
      case In.Fired(Timer timer) -> tick(nowMs, out);
      case In.Received(PeerId from, Ack ack) when sender != null ->
          sender.onAck(from, ack, nowMs, out);
      case In.PeerDown(PeerId peer) -> {
        if (sender != null) {
          sender.onDisconnected(peer);
        }
        if (isQuietTimerSet && !ticking && view.reachable(nowMs).isEmpty()) {
          tick(nowMs, out);
        }
      }
      default -> {}
    }
    if (sender != null) {
      sender.checkHome(out);
    }
    if (sender != null && sender.isAbandoned()) {
      config.memory().resize(0);
      singleUntilMs = sender.isTopicFull() ? nowMs + IDLE_MS : singleUntilMs;
      Batch unused = sender.unusedBatch();
      if (unused == null) {
        stream = null;
      } else {
        Objects.requireNonNull(stream).writer().takeBack(unused);
      }
      sender = null;
    }
    seal(nowMs, out);
    if (sender != null) {
      sender.send(nowMs, out);
      long dueMs = queue.isEmpty() ? nowMs : pauseEndMs(sender);
      if (nowMs < dueMs && dueMs < sealDueMs) {
        sealDueMs = dueMs;
        out.after(dueMs - nowMs, Timer.SEAL);
      }
    }
  }

  /**
   * Returns how many bytes of new events it does not need before its next input, because they would
   * only wait behind others. That input comes within a tick.
   */
  public long unneededBytes() {
    if (queue.isEmpty()) {
      return 0;
    }
    return queuedBytes < maxBatchBytes ? maxBatchBytes - queuedBytes : Long.MAX_VALUE;
  }

  private void enqueue(Publish events, long nowMs) {
    maxBatchBytes = Math.min(Batch.MAX_BYTES, events.maxBatchBytes);
    for (int i = 0; i < events.entries.size(); i++) {
      Batch.Entry entry = events.entries.get(i);
      int end = events.followers.get(i) ? i : events.followers.nextClearBit(i + 1);
      int bytes = 0;
      for (int member = i; member < end; member++) {
        bytes += events.entries.get(member).encodedSize();
      }
      queue.add(
          new Queued(
              events.firstToken + i,
              entry,
              end - i,
              bytes,
              events.writes.get(i),
              nowMs + TIMEOUT_MS));
      queuedBytes += entry.encodedSize();
    }
  }

  private void tick(long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    busyMs = queue.isEmpty() && isAcknowledged() ? busyMs : nowMs;
    if (nowMs - busyMs >= IDLE_MS) {
      ticking = false;
      out.emit(new Idle(stream));
      return;
    }
    ticking = nowMs - busyMs < QUIET_PROBE_MS || view.reachable(nowMs).isEmpty();
    view.tick(nowMs, out);
    if (ticking) {
      out.after(Tick.INTERVAL_MS, Timer.TICK);
    } else if (!isQuietTimerSet) {
      isQuietTimerSet = true;
      out.after(Math.min(QUIET_PROBE_MS, busyMs + IDLE_MS - nowMs), Timer.QUIET);
      view.refresh(nowMs, out);
    }
    if (view.manifest() != null
        && ((sender != null && sender.batches() > 0)
            ? sender.isWaiting(nowMs)
            : !queue.isEmpty())) {
      view.refresh(nowMs, out); // Another keeper may lead by now.
    }
    if (sender != null) {
      sender.tick(nowMs, out);
    }
    // A topic that nobody keeps is reported earlier than an outage.
    long earlyMs =
        view.manifest() == null || view.isAbsent(nowMs)
            ? TIMEOUT_MS - KeeperView.PATIENCE_MS + view.impatienceMs(nowMs)
            : 0;
    failQueued(nowMs + earlyMs, nowMs, out);
  }

  private void failQueued(
      long upToDeadlineMs, long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    if (queue.isEmpty() || queue.getFirst().deadlineMs > upToDeadlineMs) {
      return;
    }
    long lastMs = Math.max(upToDeadlineMs, queue.getFirst().deadlineMs + BURST_MS);
    List<Long> tokens = new ArrayList<>();
    while (!queue.isEmpty() && queue.getFirst().deadlineMs <= lastMs) {
      tokens.add(dequeue().token);
    }
    out.emit(new NotStored(tokens, PublishChecks.explain(view, nowMs), isDenied(nowMs)));
  }

  /** One keeper with an outdated publisher list does not turn an outage into a denial. */
  private boolean isDenied(long nowMs) {
    List<PeerId> denying = new ArrayList<>();
    for (PeerId keeper : view.keepers()) {
      Refusal refusal = view.refusalOf(keeper, nowMs);
      if (refusal != null && refusal.isDenial()) {
        denying.add(keeper);
      }
    }
    Manifest manifest = view.manifest();
    return !denying.isEmpty() && (manifest == null || !manifest.canBeMetWithout(denying));
  }

  private Queued dequeue() {
    Queued event = queue.remove();
    queuedBytes -= event.entry.encodedSize();
    return event;
  }

  private long pauseEndMs(StreamSender current) {
    PathLatency latency = current.latency();
    if (current.batches() == 0) {
      long queuedMs = queue.getFirst().deadlineMs - TIMEOUT_MS;
      return queuedMs - sealedMs > RECENT_MS
          ? queuedMs
          : queuedMs + Math.min(latency.excessMs() / DELAY_PER_LINGER, MAX_LINGER_MS);
    }
    return sealedMs
        + Math.max(
            Math.clamp(latency.excessMs(), MIN_PAUSE_MS, MAX_BUSY_PAUSE_MS),
            latency.latestMs() / MAX_PARTIAL_BATCHES);
  }

  private boolean mayAddBatch(long nowMs) {
    return !queue.isEmpty()
        && (sender == null || (nowMs < singleUntilMs ? isAcknowledged() : sender.hasRoom()))
        && (sender == null
            || (sender.batches() < MAX_PARTIAL_BATCHES && nowMs >= pauseEndMs(sender))
            || (sender.waitingBytes() < MAX_UNACKNOWLEDGED_BYTES
                && (queuedBytes >= maxBatchBytes || queue.size() >= Batch.MAX_EVENTS)));
  }

  /** Returns whether all sealed batches are stored. */
  private boolean isAcknowledged() {
    return sender == null || sender.batches() == 0;
  }

  private StreamWriter newWriter() {
    return mailbox == null
        ? new StreamWriter(config.topic(), author, random)
        : new StreamWriter(config.topic(), author, mailbox.newEpoch(random));
  }

  private void seal(long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    Manifest manifest = view.manifest();
    if (manifest == null || queue.isEmpty()) {
      return;
    }
    boolean canStore = mayAddBatch(nowMs) && SendRule.canStore(view, nowMs);
    long clockMs = view.clockMs(nowMs);
    if (canStore
        && stream != null
        && isAcknowledged()
        && stream.mayBeForgotten(manifest, clockMs)) {
      stream = null;
      sender = null;
    }
    if (PublishChecks.objection(view, nowMs) != null
        || view.rival(nowMs) != null
        || !manifest.canBeMetWithout(SendRule.refusing(view, nowMs))) {
      failQueued(Long.MAX_VALUE, nowMs, out);
      return;
    }
    if (!canStore) {
      return;
    }
    StreamWriter writer = stream == null ? newWriter() : stream.writer();
    stream = new OpenStream(writer, clockMs, manifest.version(), manifest.retention().maxAgeMs());
    while (mayAddBatch(nowMs)) {
      LongStream.Builder deadlinesMs = LongStream.builder();
      List<Long> tokens = fill(writer, deadlinesMs, nowMs < singleUntilMs, out);
      if (tokens.isEmpty()) {
        continue;
      }
      Batch batch = writer.seal(SignaturePolicy.STRICT_SIGN, false, clockMs).validBatch();
      if (sender == null) {
        sender = new StreamSender(view, batch.stream().epoch(), batch.first() - 1);
      }
      sender.add(batch, tokens, nowMs, deadlinesMs.build().toArray());
      sealedMs = nowMs;
      if (sender.batches() > UNBORROWED_BATCHES) {
        sender.borrowForLatest(out);
      }
    }
  }

  /**
   * Moves queued events into the next batch, and returns their tokens. In its caller, this loop
   * would make the JIT compile that large method several times.
   */
  private List<Long> fill(
      StreamWriter writer,
      LongStream.Builder deadlinesMs,
      boolean isFull,
      Outbox<DurableMessage, Timer, Event> out) {
    List<Long> tokens = new ArrayList<>();
    TableRules table = Objects.requireNonNull(view.manifest()).table();
    String objection = null;
    // A full table refuses a whole batch, but must take its deletions.
    boolean separates = isFull && table != null;
    boolean deletes = queue.getFirst().entry.payload().isEmpty();
    while (!queue.isEmpty()
        && fits(queue.getFirst(), writer)
        && (!separates || queue.getFirst().entry.payload().isEmpty() == deletes)) {
      Queued event = dequeue();
      if (objection == null || event.runEvents > 0) {
        objection = PublishChecks.objectionToDevice(view, event.entry);
      }
      Refusal unfit =
          table != null ? table.refusalOf(event.entry) : event.isWrite ? Refusal.NO_TABLE : null;
      if (unfit != null) {
        out.emit(new Unfit(event.token, unfit));
      } else if (objection == null) {
        writer.add(event.entry);
        tokens.add(event.token);
        deadlinesMs.add(event.deadlineMs);
      } else {
        out.emit(new NotStored(List.of(event.token), objection, true));
      }
    }
    return tokens;
  }

  private boolean fits(Queued event, StreamWriter writer) {
    return event.runEvents == 0 || writer.fits(event.runEvents, event.runBytes, maxBatchBytes);
  }
}
