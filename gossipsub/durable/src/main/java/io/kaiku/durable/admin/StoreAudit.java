package io.kaiku.durable.admin;

import io.kaiku.durable.core.group.StoppedKeeper;
import io.kaiku.durable.core.keeper.TopicAudit;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.store.EventStore;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Audits all topics of a store. The keeper's system topic is reported only if it is damaged. */
final class StoreAudit {
  /** Stands for the batches of the system topic among the damaged files. */
  private static final String CHECKPOINTS = "the checkpoints of the catalogue";

  private final List<TopicAudit> audits;
  private final boolean isMember;
  private final @Nullable Sequencer checkpoint;

  /** Notes what a store lists, before any of its batches has been read. */
  StoreAudit(EventStore store) {
    audits = store.topics().stream().map(name -> new TopicAudit(name, store.topic(name))).toList();
    isMember = !StoppedKeeper.groupOf(store).isEmpty();
    checkpoint = StoppedKeeper.checkpointOf(store);
  }

  /**
   * Returns the report, with the damage that reading has found since; see {@link
   * TopicAudit#result}.
   */
  StoreAdmin.Report report(List<String> damagedFiles, boolean beingWritten) {
    List<TopicAudit.Result> topics = new ArrayList<>();
    List<String> damaged = new ArrayList<>(damagedFiles);
    for (TopicAudit audit : audits) {
      TopicAudit.Result result = audit.result(beingWritten, isMember, checkpoint);
      if (!result.name().equals(Envelope.GROUP)) {
        topics.add(result);
      } else if (!result.damaged().isEmpty()) {
        damaged.add(CHECKPOINTS);
      }
    }
    return new StoreAdmin.Report(List.copyOf(topics), List.copyOf(damaged));
  }
}
