package io.kaiku.durable.core.publish;

import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.publish.DurablePublisher.Event;
import io.kaiku.durable.core.publish.DurablePublisher.InTransit;
import io.kaiku.durable.core.publish.DurablePublisher.NotStored;
import io.kaiku.durable.core.publish.DurablePublisher.OutcomeUnknown;
import io.kaiku.durable.core.publish.DurablePublisher.Stored;
import io.kaiku.durable.core.publish.DurablePublisher.Timer;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.PathLatency;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Sends the batches of one stream to the leader until they are stored. */
final class StreamSender {

  private final KeeperView view;
  private final String site;
  private final Bytes epoch;
  private final Deque<Pending> pending = new ArrayDeque<>();
  private SendWindow window = new SendWindow();
  private long bytes;

  /** The part of the bytes that fills the path, and for which memory is borrowed. */
  private int borrowedBytes;

  private long stable;
  private final PathLatency latency = new PathLatency();
  private long absentSinceMs = Long.MAX_VALUE;
  private boolean abandoned;
  private KeeperView.@Nullable Route route;

  /** Why the leader has last put a batch off, until it stores one. */
  private @Nullable Refusal delay;

  private boolean resends;
  private boolean isTopicFull;
  private @Nullable Batch unusedBatch;

  private static final class Pending {
    final Batch batch;
    final long sealedMs;

    /** The deadline of each event of the batch. */
    final long[] deadlinesMs;

    /** The last events of the batch, whose outcome has not been reported. */
    List<Long> tokens;

    int borrowedBytes;
    int sends;
    @Nullable Refusal refusal;
    @Nullable Receipt receipt;
    long receiptVersion;

    Pending(Batch batch, List<Long> tokens, long sealedMs, long[] deadlinesMs) {
      this.batch = batch;
      this.tokens = tokens;
      this.sealedMs = sealedMs;
      this.deadlinesMs = deadlinesMs;
    }
  }

  /** Creates the sender of a stream that is stored up to {@code stable}. */
  StreamSender(KeeperView view, Bytes epoch, long stable) {
    this.view = view;
    this.site = Objects.requireNonNull(view.manifest()).site().name();
    this.epoch = epoch;
    this.stable = stable;
  }

  int batches() {
    return pending.size();
  }

  /** Returns whether a batch may be added. None follows an overdue one, which may be abandoned. */
  boolean hasRoom() {
    return pending.size() < Receipt.MAX_OPEN
        && (pending.isEmpty() || !pending.getFirst().tokens.isEmpty());
  }

  /** Returns whether the leader is unknown or slow. */
  boolean isWaiting(long nowMs) {
    return route == null || delay == Refusal.NO_LEADER || window.isLate(nowMs);
  }

  /** Returns the times that batches have taken to be stored, each up to half a second. */
  PathLatency latency() {
    return latency;
  }

  /** Returns the unacknowledged bytes, without those that fill the path. */
  long waitingBytes() {
    return bytes - borrowedBytes;
  }

  /**
   * Returns whether the keepers have refused a batch for good, so that the stream cannot continue.
   */
  boolean isAbandoned() {
    return abandoned;
  }

  /** Returns whether it was abandoned because the topic has its maximum number of events. */
  boolean isTopicFull() {
    return isTopicFull;
  }

  /** Returns the batch at which it was abandoned, if the stream can go on with the same numbers. */
  @Nullable Batch unusedBatch() {
    return unusedBatch;
  }

  void add(Batch batch, List<Long> tokens, long nowMs, long[] deadlinesMs) {
    pending.add(new Pending(batch, tokens, nowMs, deadlinesMs));
    bytes += batch.message().encodedSize();
  }

  /** Exempts the latest batch from the publisher's limits, if the path and the memory allow it. */
  void borrowForLatest(Outbox<DurableMessage, Timer, Event> out) {
    Pending latest = pending.getLast();
    int size = latest.batch.message().encodedSize();
    int total = borrowedBytes + size;
    if (window.pathBytes() >= total && view.config.memory().resize(total)) {
      latest.borrowedBytes = size;
      borrowedBytes = total;
      out.emit(new InTransit(latest.tokens));
    }
  }

  void onDisconnected(PeerId peer) {
    if (route != null && peer.equals(route.keeper())) {
      window = new SendWindow();
    }
  }

  /** Sends what the window allows. A new leader gets all batches that have no receipt. */
  void send(long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    KeeperView.Route current = view.route(nowMs);
    if (!Objects.equals(current, route)) {
      route = current;
      latency.onPathChanged();
      window = new SendWindow();
      pending.forEach(next -> next.refusal = null);
    }
    if (current == null || pending.isEmpty() || window.sentUpTo >= pending.getLast().batch.last()) {
      return;
    }
    List<Bytes> batches = new ArrayList<>();
    for (Pending next : pending) {
      if (!window.hasRoom() || batches.size() == DurableMessage.MAX_BATCHES) {
        break;
      }
      if (next.batch.last() > window.sentUpTo && next.receipt == null) {
        next.sends++;
        batches.add(next.batch.message().encoded());
        window.onSent(next.batch.last(), batches.getLast().size(), nowMs);
      }
      window.sentUpTo = Math.max(window.sentUpTo, next.batch.last());
    }
    if (!batches.isEmpty()) {
      out.send(current.keeper(), new Append(epoch, stable, batches));
    }
  }

  void onAck(PeerId from, Ack ack, long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    if (!ack.epoch().equals(epoch) || !SendRule.counts(view, from, ack, route)) {
      return;
    }
    Refusal refusal = ack.refusal();
    if (refusal == null) {
      onStored(ack);
      if (route != null && from.equals(route.keeper())) {
        window.onAcknowledged(ack.events(), view.leastRoundTripMs(from), nowMs);
      }
    } else if (SendRule.isDelay(view, refusal)) {
      delay = refusal;
      resends = true;
      return;
    } else {
      pending.stream()
          .filter(next -> next.receipt == null)
          .filter(next -> ack.events().isEmpty() || ack.events().contains(next.batch.last()))
          .forEach(next -> next.refusal = refusal);
      window.onRefused();
    }
    advance(nowMs, out);
  }

  private void onStored(Ack ack) {
    Map<Long, Receipt> receipts = new HashMap<>();
    ack.receipts().forEach(receipt -> receipts.put(receipt.first(), receipt));
    boolean followsGap = false;
    for (Pending next : pending) {
      if (ack.events().contains(next.batch.last())) {
        // Without receipts, it comes before a conversion, which discards the batches after a gap.
        next.receipt =
            receipts.isEmpty() && !followsGap
                ? Receipt.withoutOffsets(next.batch)
                : receipts.getOrDefault(next.batch.first(), next.receipt);
        next.receiptVersion = ack.version();
        next.refusal = null;
        resends |= next.receipt == null;
      } else if (next.receipt != null && next.receiptVersion < ack.version()) {
        // It has overtaken an earlier batch, which may now be in a new topic of the same name.
        next.receipt = null;
        resends = true;
      }
      followsGap |= next.receipt == null;
    }
  }

  private void advance(long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    while (!pending.isEmpty() && pending.getFirst().receipt != null) {
      Pending done = pending.remove();
      Receipt receipt = Objects.requireNonNull(done.receipt);
      stable = done.batch.last();
      latency.add(Math.min(nowMs - done.sealedMs, SendWindow.PROMPT_MS), nowMs);
      bytes -= done.batch.message().encodedSize();
      borrowedBytes -= done.borrowedBytes;
      view.config.memory().resize(borrowedBytes);
      delay = null;
      boolean isReplicated = Objects.requireNonNull(view.manifest()).site().isReplicated();
      out.emit(new Stored(done.batch, done.tokens, receipt, isReplicated));
    }
    Refusal refusal = pending.isEmpty() ? null : pending.getFirst().refusal;
    if (refusal == null || route == null) {
      return;
    }
    String cause = "keeper " + route.keeper() + " refuses, because " + refusal.text();
    isTopicFull = refusal.isFull();
    // No other copy of the first batch is on its way, and no later batch is stored without it.
    boolean isLost = isTopicFull && pending.getFirst().sends == 1;
    unusedBatch = isLost && pending.size() == 1 ? pending.getFirst().batch : null;
    // A removed site has said that it lacks the first batch, and it stores none any more.
    if (isLost || refusal == Refusal.SITE_REMOVED) {
      pending.stream()
          .filter(next -> !next.tokens.isEmpty())
          .forEach(next -> out.emit(new NotStored(next.tokens, cause, false)));
      pending.clear();
    }
    reportUnknown(Long.MAX_VALUE, () -> cause, out);
    abandoned = refusal.isFinal() || refusal == Refusal.SITE_REMOVED;
  }

  /** Gives up if a table has another home, which would apply a batch that it has imported again. */
  void checkHome(Outbox<DurableMessage, Timer, Event> out) {
    Manifest manifest = Objects.requireNonNull(view.manifest());
    if (manifest.table() != null && !site.isEmpty() && !manifest.site().name().equals(site)) {
      reportUnknown(Long.MAX_VALUE, () -> "the table has got another home site", out);
      abandoned = true;
    }
  }

  void tick(long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    absentSinceMs = view.isAbsent(nowMs) ? Math.min(absentSinceMs, nowMs) : Long.MAX_VALUE;
    if (absentSinceMs <= nowMs - KeeperView.ABSENCE_MS) {
      // Otherwise the batches would be stored in a later topic of the same name.
      reportUnknown(Long.MAX_VALUE, () -> PublishChecks.explain(view, nowMs), out);
      abandoned = true;
      return;
    }
    if (resends) {
      resends = false;
      window.rewind();
    }
    if (route != null) {
      window.rewindIfOverdue(view.roundTripMs(route.keeper()), nowMs);
    }
    advance(nowMs, out);
    reportUnknown(
        nowMs,
        () ->
            (delay == null
                    ? "too few keepers have acknowledged in time: "
                    : "the keeper has not taken it in time, because " + delay.text() + ": ")
                + PublishChecks.explain(view, nowMs),
        out);
  }

  private void reportUnknown(
      long upToDeadlineMs, Supplier<String> cause, Outbox<DurableMessage, Timer, Event> out) {
    for (Pending next : pending) {
      int open = next.tokens.size();
      int due = 0;
      while (due < open
          && next.deadlinesMs[next.deadlinesMs.length - open + due] <= upToDeadlineMs) {
        due++;
      }
      if (due > 0) {
        out.emit(new OutcomeUnknown(next.tokens.subList(0, due), cause.get()));
        next.tokens = next.tokens.subList(due, open);
      }
    }
  }
}
