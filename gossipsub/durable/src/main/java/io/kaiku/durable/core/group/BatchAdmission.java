package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.RowTable;
import io.kaiku.durable.core.order.Ruling;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Forwarded;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Takes the batches of publishers. A follower forwards them. The leader verifies them, answers
 * repeated ones from the tables, and proposes the new ones that its limits allow.
 */
final class BatchAdmission {

  /**
   * A publisher's timeout. A shorter deduplication window must not turn an election into a failure.
   */
  private static final long MIN_RETRY_MS = 30_000;

  private final GroupContext context;
  private final Proposer proposer;
  private final Map<StreamId, Admitted> admitted = new HashMap<>();
  private final Map<StreamId, Answer> answers = new LinkedHashMap<>();
  private long generation;

  /** The batches of a stream that are on their way through the log. */
  private static final class Admitted {
    @Nullable PeerId via;
    long last;
    long events;
  }

  private static final class Answer {
    final List<Receipt> receipts = new ArrayList<>();
    @Nullable PeerId via;
    Ranges events = Ranges.EMPTY;
  }

  BatchAdmission(GroupContext context, Proposer proposer) {
    this.context = context;
    this.proposer = proposer;
  }

  /** Handles a request for an ordered topic, which {@code via} has forwarded unless it is null. */
  void onAppend(String topic, PeerId from, @Nullable PeerId via, Append request) {
    var stream = new StreamId(topic, from, request.epoch());
    Refusal refusal = context.topics.refusalOfAll(stream);
    Sequencer sequencer = context.leading();
    PeerId leader = context.remoteLeader();
    TopicTables tables = context.tablesOf(topic);
    if (refusal != null) {
      refuse(stream, via, Ranges.EMPTY, refusal);
    } else if (sequencer != null && tables != null && context.clock.knowsTime()) {
      List<Batch> batches = context.topics.verify(stream, request);
      if (batches == null) {
        refuse(stream, via, Ranges.EMPTY, Refusal.INVALID);
      } else {
        admit(batches, via, request.stable(), sequencer, tables);
      }
    } else if (via == null && leader != null) {
      context.send(leader, topic, new Forwarded(from, request));
    } else {
      refuse(stream, via, Ranges.EMPTY, Refusal.NO_LEADER);
    }
  }

  private void admit(
      List<Batch> batches,
      @Nullable PeerId via,
      long stable,
      Sequencer sequencer,
      TopicTables tables) {
    if (generation != proposer.generation()) {
      generation = proposer.generation();
      admitted.clear();
    }
    long clockMs = context.medianClockMs();
    for (Batch batch : batches) {
      Admitted earlier = admitted.get(batch.stream());
      Ruling ruling =
          earlier != null && batch.first() == earlier.last + 1
              ? new Ruling.Next(0)
              : tables.rule(batch, stable, clockMs);
      if (ruling instanceof Ruling.Stored(Receipt receipt)) {
        answer(batch, via, receipt);
      } else if (earlier != null && batch.first() <= earlier.last) {
        earlier.via = via;
      } else {
        Refusal refusal =
            ruling instanceof Ruling.Rejected(Refusal cause)
                ? cause
                : refusalOfNew(
                    batch,
                    stable,
                    earlier == null ? 0 : earlier.events,
                    sequencer,
                    tables,
                    clockMs);
        if (refusal != null) {
          refuse(batch.stream(), via, eventsOf(batch), refusal);
          return;
        }
        Admitted state = admitted.computeIfAbsent(batch.stream(), same -> new Admitted());
        state.via = via;
        state.last = batch.last();
        state.events += batch.count();
        proposer.add(new LogCommand.Publish(batch, stable), clockMs);
      }
    }
  }

  private @Nullable Refusal refusalOfNew(
      Batch batch,
      long stable,
      long admittedEvents,
      Sequencer sequencer,
      TopicTables tables,
      long clockMs) {
    Refusal refusal = context.topics.refusalOfNew(batch.stream(), admittedEvents, tables);
    if (refusal != null) {
      return refusal;
    }
    if (context.topics.exceedsMaxEvents(batch, tables, () -> admittedTo(batch.stream().topic()))) {
      return Refusal.EVENT_LIMIT;
    }
    RowTable rows = tables.rows();
    refusal = rows == null ? null : refusalOfWrites(batch, rows, tables.entry(), sequencer);
    if (refusal != null) {
      return refusal;
    }
    if (batch.header().timeMs() > clockMs + DurableMessage.MAX_CLOCK_LEAD_MS) {
      return Refusal.FUTURE;
    }
    TopicSpec spec =
        Objects.requireNonNull(
                sequencer.entries().get(DeadLetterRecord.originOf(batch.stream().topic())))
            .spec();
    // The application may have published these events again, and their IDs may be forgotten by now.
    if (proposer.ageSince(batch.header().timeMs()) > Math.max(spec.deduplicationMs(), MIN_RETRY_MS)
        && hasIds(batch, tables)) {
      return Refusal.TOO_LATE;
    }
    if (GroupPlan.shortfallOf(sequencer.roster().members(), spec.copies(), spec.dataCentres())
        != null) {
      return Refusal.RULE_UNMET;
    }
    if (context.storedRevision() != sequencer.revision()) {
      return Refusal.DISK_FULL;
    }
    if (context.limits.idsOf(tables, sequencer).isReached() && hasIds(batch, tables)) {
      return Refusal.ID_LIMIT;
    }
    if (context.limits.excludesProducer(batch.stream(), tables, sequencer)
        && !(admittedEvents == 0 && tables.releasesBatch(batch.stream(), stable))) {
      return Refusal.PRODUCER_LIMIT;
    }
    if (context.checkpoints.usage().isReached()) {
      return Refusal.LOG_LIMIT;
    }
    return proposer.hasRoom(batch.stream().topic()) ? null : Refusal.BUSY;
  }

  private @Nullable Refusal refusalOfWrites(
      Batch batch, RowTable rows, TopicEntry entry, Sequencer sequencer) {
    TableRules rules = Objects.requireNonNull(entry.spec().table());
    boolean isFull = context.limits.keys(sequencer).isReached();
    boolean isTooLarge = rows.index().liveBytes() >= entry.spec().retention().maxBytes();
    for (int index = 0; index < batch.count(); index++) {
      Batch.Entry event = batch.entry(index);
      if (isTooLarge && rows.growthOf(event) > 0 && !TableRules.isVoid(event)) {
        return Refusal.TABLE_SIZE_LIMIT;
      }
      Refusal refusal =
          isFull && rows.addsKey(event) && !TableRules.isVoid(event)
              ? Refusal.KEY_LIMIT
              : rules.refusalOf(event);
      if (refusal != null) {
        return refusal;
      }
    }
    return null;
  }

  private long admittedTo(String topic) {
    return admitted.entrySet().stream()
        .filter(stream -> stream.getKey().topic().equals(topic))
        .mapToLong(stream -> stream.getValue().events)
        .sum();
  }

  private static boolean hasIds(Batch batch, TopicTables tables) {
    return IntStream.range(0, batch.count())
        .anyMatch(index -> !tables.idOf(batch.entry(index)).isEmpty());
  }

  /**
   * Takes back the queued batches that cannot be stored, which are refused when their publishers
   * repeat them. More records without space would block the entries that free it, and the batches
   * of a deleted topic must not reach a new one with its name.
   */
  void withdrawUnstorable() {
    boolean isFull = context.topics.unwrittenBytes() > 0;
    for (String dropped :
        proposer.dropBatches(topic -> isFull || context.tablesOf(topic) == null)) {
      admitted.keySet().removeIf(stream -> stream.topic().equals(dropped));
    }
  }

  /** Returns whether batches of a topic are on their way through the log. */
  boolean hasOpen(String topic) {
    return generation == proposer.generation()
        && admitted.keySet().stream().anyMatch(stream -> stream.topic().equals(topic));
  }

  /** Handles the result of a committed batch, which any keeper may have admitted. */
  void onResult(Batch batch, Ruling ruling) {
    Admitted state = admitted.get(batch.stream());
    if (state == null) {
      return;
    }
    state.events = Math.max(0, state.events - batch.count());
    if (ruling instanceof Ruling.Stored(Receipt receipt)) {
      answer(batch, state.via, receipt);
    } else if (ruling instanceof Ruling.Rejected(Refusal refusal)) {
      refuse(batch.stream(), state.via, eventsOf(batch), refusal);
    }
    if (batch.last() >= state.last || ruling instanceof Ruling.Rejected) {
      admitted.remove(batch.stream());
    }
  }

  private void answer(Batch batch, @Nullable PeerId via, Receipt receipt) {
    Answer answer = answers.computeIfAbsent(batch.stream(), same -> new Answer());
    answer.via = via;
    if (answer.receipts.size() < Receipt.MAX_OPEN
        && answer.events.size() < StreamState.MAX_INTERVALS
        && !answer.events.contains(batch.first())) {
      answer.receipts.add(receipt);
      answer.events = answer.events.union(eventsOf(batch));
    }
  }

  /** Sends the receipts. A lone keeper must have synced its store. */
  void acknowledge() {
    answers.forEach(
        (stream, answer) -> {
          if (context.isLone() && context.topics.isFull(stream.topic())) {
            refuse(stream, answer.via, answer.events, Refusal.DISK_FULL);
          } else {
            context.respond(
                stream.author(),
                answer.via,
                stream.topic(),
                new Ack(
                    stream.epoch(),
                    context.membership.revision,
                    context.storeId,
                    answer.events,
                    null,
                    answer.receipts));
          }
        });
    answers.clear();
  }

  private void refuse(StreamId stream, @Nullable PeerId via, Ranges events, Refusal refusal) {
    context.respond(
        stream.author(),
        via,
        stream.topic(),
        new Ack(stream.epoch(), context.membership.revision, context.storeId, events, refusal));
    if (refusal != Refusal.BUSY && refusal != Refusal.NO_LEADER) {
      context.emit(stream.topic(), new KeeperEvent.Rejected(stream.author(), refusal));
    }
  }

  private static Ranges eventsOf(Batch batch) {
    return Ranges.of(batch.first(), batch.last());
  }
}
