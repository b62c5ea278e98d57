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
import io.kaiku.durable.core.rpc.PathLatency;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Sends the batches of one stream until they are stored by the topic's {@link SendRule}. */
final class StreamSender {

  private final KeeperView view;
  private final Bytes epoch;
  private final Deque<Pending> pending = new ArrayDeque<>();
  private final Map<PeerId, SendWindow> windows = new LinkedHashMap<>();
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

  private static final class Pending {
    final Batch batch;
    final long sealedMs;
    final Map<PeerId, Bytes> stores = new HashMap<>();
    final Map<PeerId, Refusal> refusals = new LinkedHashMap<>();

    /** The deadline of each event of the batch. */
    final long[] deadlinesMs;

    /** The last events of the batch, whose outcome has not been reported. */
    List<Long> tokens;

    int borrowedBytes;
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
    this.epoch = epoch;
    this.stable = stable;
  }

  int batches() {
    return pending.size();
  }

  /** Returns whether a batch may be added. */
  boolean hasRoom() {
    return pending.size() < Receipt.MAX_OPEN
        && (pending.isEmpty()
            || !pending.getFirst().tokens.isEmpty()
            || SendRule.of(view).continuesAfterTimeout());
  }

  /** Returns whether the leader of an ordered topic is unknown or slow. */
  boolean isWaiting(long nowMs) {
    return route == null
        || delay == Refusal.NO_LEADER
        || windows.values().stream().anyMatch(window -> window.isLate(nowMs));
  }

  /** Returns the keepers that get the batches. A new leader gets all that have no receipt. */
  private Collection<PeerId> receivers(long nowMs) {
    SendRule rule = SendRule.of(view);
    KeeperView.Route current = rule.route(nowMs);
    if (!Objects.equals(current, route)) {
      route = current;
      latency.onPathChanged();
      windows.clear();
      for (Pending next : pending) {
        next.stores.clear();
        next.refusals.clear();
      }
    }
    return rule.receivers(route);
  }

  /** Returns the times that batches have taken to be stored, each up to half a second. */
  PathLatency latency() {
    return latency;
  }

  /** Returns whether any batch of the stream has met the acknowledgement rule. */
  boolean hasStored() {
    return stable > 0;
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

  void add(Batch batch, List<Long> tokens, long nowMs, long[] deadlinesMs) {
    pending.add(new Pending(batch, tokens, nowMs, deadlinesMs));
    bytes += batch.message().encodedSize();
  }

  /** Exempts the latest batch from the publisher's limits, if the path and the memory allow it. */
  void borrowForLatest(Outbox<DurableMessage, Timer, Event> out) {
    Pending latest = pending.getLast();
    int size = latest.batch.message().encodedSize();
    int total = borrowedBytes + size;
    if (windows.values().stream().anyMatch(window -> window.pathBytes() >= total)
        && view.config.memory().resize(total)) {
      latest.borrowedBytes = size;
      borrowedBytes = total;
      out.emit(new InTransit(latest.tokens));
    }
  }

  void onDisconnected(PeerId peer) {
    windows.remove(peer);
  }

  void send(long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    long last = pending.isEmpty() ? 0 : pending.getLast().batch.last();
    for (PeerId keeper : receivers(nowMs)) {
      SendWindow window = windows.computeIfAbsent(keeper, same -> new SendWindow());
      if ((window.sentUpTo < last || window.stableSent < stable)
          && view.isReachable(keeper, nowMs)) {
        send(keeper, window, nowMs, out);
      }
    }
  }

  private void send(
      PeerId keeper, SendWindow window, long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    List<Bytes> batches = new ArrayList<>();
    for (Pending next : pending) {
      if (!window.hasRoom() || batches.size() == DurableMessage.MAX_BATCHES) {
        break;
      }
      if (next.batch.last() > window.sentUpTo
          && next.receipt == null
          && !next.stores.containsKey(keeper)) {
        batches.add(next.batch.message().encoded());
        window.onSent(next.batch.last(), batches.getLast().size(), nowMs);
      }
      window.sentUpTo = Math.max(window.sentUpTo, next.batch.last());
    }
    // A lone keeper knows what is stable, unless it has lost its store.
    if (!batches.isEmpty()
        || (route == null
            && window.stableSent < stable
            && (view.keepers().size() > 1 || window.stableSent == 0))) {
      window.stableSent = stable;
      out.send(keeper, new Append(epoch, stable, batches));
    }
  }

  void onAck(PeerId from, Ack ack, long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    SendRule rule = SendRule.of(view);
    if (!ack.epoch().equals(epoch) || !rule.counts(from, ack, route)) {
      return;
    }
    Refusal refusal = ack.refusal();
    if (refusal != null && rule.isDelay(refusal)) {
      delay = refusal;
      resends = true;
      return;
    }
    Map<Long, Receipt> receipts = new HashMap<>();
    ack.receipts().forEach(receipt -> receipts.put(receipt.first(), receipt));
    for (Pending next : pending) {
      if (refusal == null && ack.events().contains(next.batch.last())) {
        next.receipt = receipts.getOrDefault(next.batch.first(), next.receipt);
        next.receiptVersion = ack.version();
        next.stores.put(from, ack.store());
        next.refusals.remove(from);
      } else if (refusal == null && next.receipt != null && next.receiptVersion < ack.version()) {
        // It has overtaken an earlier batch, which may now be in a new topic of the same name.
        next.receipt = null;
        next.stores.clear();
        resends = true;
      } else if (refusal != null
          && (ack.events().isEmpty() || ack.events().contains(next.batch.last()))
          && !next.stores.containsKey(from)) {
        next.refusals.put(from, refusal);
      }
    }
    SendWindow window = windows.get(from);
    if (window != null && refusal == null) {
      window.onAcknowledged(ack.events(), view.leastRoundTripMs(from), nowMs);
    } else if (window != null) {
      window.onRefused();
    }
    advance(rule, nowMs, out);
  }

  private void advance(SendRule rule, long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    while (!pending.isEmpty()
        && (pending.getFirst().receipt != null || rule.isMetBy(pending.getFirst().stores))) {
      Pending done = pending.remove();
      stable = done.batch.last();
      latency.add(Math.min(nowMs - done.sealedMs, SendWindow.PROMPT_MS), nowMs);
      bytes -= done.batch.message().encodedSize();
      borrowedBytes -= done.borrowedBytes;
      view.config.memory().resize(borrowedBytes);
      delay = null;
      out.emit(
          new Stored(
              done.batch,
              done.tokens,
              done.receipt == null ? Receipt.withoutOffsets(done.batch) : done.receipt));
    }
    Map<PeerId, Refusal> refusals =
        pending.isEmpty() ? Collections.emptyMap() : pending.getFirst().refusals;
    if (!refusals.isEmpty() && rule.isBlockedBy(refusals.keySet(), route)) {
      String cause =
          refusals.entrySet().stream()
              .map(
                  entry ->
                      "keeper " + entry.getKey() + " refuses, because " + entry.getValue().text())
              .collect(Collectors.joining("; "));
      if (refusals.containsValue(Refusal.SITE_REMOVED)) {
        // The site has said that it lacks the first batch, and it stores none any more.
        pending.stream()
            .filter(next -> !next.tokens.isEmpty())
            .forEach(next -> out.emit(new NotStored(next.tokens, cause, false)));
        pending.clear();
        abandoned = true;
        return;
      }
      reportUnknown(Long.MAX_VALUE, () -> cause, out);
      abandoned =
          rule.isBlockedBy(
              refusals.entrySet().stream()
                  .filter(entry -> entry.getValue().isFinal())
                  .map(Map.Entry::getKey)
                  .toList(),
              route);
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
    windows.keySet().retainAll(view.keepers());
    if (resends) {
      resends = false;
      windows.values().forEach(SendWindow::rewind);
    }
    windows.forEach((keeper, window) -> window.rewindIfOverdue(view.roundTripMs(keeper), nowMs));
    advance(SendRule.of(view), nowMs, out);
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
