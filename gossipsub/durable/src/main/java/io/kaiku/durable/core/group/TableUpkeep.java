package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.RowCleaner;
import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.RowCopies;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;

/** Proposes what the {@link RowCleaner} of each table chooses, one step at a time. */
final class TableUpkeep {

  /** How long copies may be on their way through the log before they count as lost. */
  private static final long TIMEOUT_MS = 10_000;

  /** The most tables for which one round reads rows, so that it does not hold up publishers. */
  private static final int STEPS_PER_ROUND = 4;

  private final GroupContext context;
  private final Proposer proposer;

  /** The tables whose cleaners are to run, in the order of their turns. */
  private final SequencedSet<String> due = new LinkedHashSet<>();

  private final Map<String, Proposed> proposed = new HashMap<>();

  /** The stream of a step's batches, and the last number in it. */
  private record Proposed(StreamId stream, long last, long generation, long sinceMs) {}

  TableUpkeep(GroupContext context, Proposer proposer) {
    this.context = context;
    this.proposer = proposer;
  }

  void tick() {
    proposed
        .values()
        .removeIf(
            step ->
                step.generation != proposer.generation()
                    || context.nowMs - step.sinceMs > TIMEOUT_MS);
    Sequencer sequencer = context.leading();
    if (sequencer != null) {
      due.addAll(sequencer.rows().keySet());
    }
  }

  void onRecord(KeptBatch record) {
    Proposed step = record.hasCopies() ? proposed.get(record.stream().topic()) : null;
    if (step != null
        && step.stream.equals(record.signed().stream())
        && step.last == record.signed().last()) {
      proposed.remove(step.stream.topic());
      due.add(step.stream.topic());
    }
  }

  /** Returns whether it needs another round at once. */
  boolean isDue() {
    return !due.isEmpty();
  }

  void propose() {
    Sequencer sequencer = context.leading();
    if (due.isEmpty() || sequencer == null || !mayWrite(sequencer)) {
      due.clear();
      return;
    }
    for (int steps = 0; steps < STEPS_PER_ROUND && !due.isEmpty(); ) {
      String topic = due.removeFirst();
      TopicEntry entry = sequencer.entries().get(topic);
      if (entry != null
          && entry.site().refusal() == null
          && context.topics.has(topic)
          && !proposed.containsKey(topic)) {
        RowCleaner cleaner = context.topics.cleanerOf(topic);
        List<RowCopies> batches = cleaner.step(proposer.ageMs());
        if (!batches.isEmpty()) {
          propose(entry, batches);
        } else if (cleaner.isBusy()) {
          due.add(topic);
        } else {
          continue;
        }
        steps++;
      }
    }
  }

  private boolean mayWrite(Sequencer sequencer) {
    return context.clock.knowsTime()
        && !context.isInDoubt()
        && context.storedRevision() == sequencer.revision()
        && context.topics.unwrittenBytes() == 0
        && context.refusal() == null
        && !context.checkpoints.usage().isReached();
  }

  private void propose(TopicEntry entry, List<RowCopies> batches) {
    long clockMs = context.medianClockMs();
    var writer = new StreamWriter(entry.name(), context.config.author().get(), context.random);
    for (RowCopies copies : batches) {
      copies.toEvents().forEach(writer::add);
      Batch batch = writer.seal(SignaturePolicy.STRICT_SIGN, false, clockMs).validBatch();
      proposer.add(new LogCommand.Copy(entry.id(), batch), clockMs);
      proposed.put(
          entry.name(),
          new Proposed(batch.stream(), batch.last(), proposer.generation(), context.nowMs));
    }
  }
}
