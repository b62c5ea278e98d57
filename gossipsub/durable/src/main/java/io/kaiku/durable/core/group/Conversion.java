package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Converts topics that have publisher order. An entry in the catalogue makes each keeper stop
 * acknowledging. When all have stored that entry and exchanged their batches, the leader closes
 * each stream where it ends without a gap. Each leader continues from the catalogue alone, so a
 * conversion can be interrupted at any point.
 */
final class Conversion {
  private final GroupContext context;
  private final Barriers barriers;

  /** When all keepers were first known to have stopped acknowledging each topic. */
  private final Map<String, Long> sealedMs = new HashMap<>();

  Conversion(GroupContext context, Barriers barriers) {
    this.context = context;
    this.barriers = barriers;
  }

  /** Returns why a topic that this keeper keeps cannot be converted now, or null. */
  @Nullable String objectionTo(String name, Roster roster, boolean isForced) {
    Manifest manifest = context.host.manifest(name);
    if (!roster.isSettled()
        || !manifest.keepers().keySet().equals(roster.members().keySet())
        || !manifest.retired().isEmpty()) {
      return "its keepers must be exactly the members of the group, "
          + roster.members().keySet()
          + ", and none may be retired";
    }
    for (PeerId keeper : roster.members().keySet()) {
      GroupStatus.Member status = context.statusOf(keeper);
      if (status == null || !status.problem().isEmpty()) {
        return "all its keepers must be working, but " + keeper + " is not";
      }
    }
    for (String topic : List.of(name, DeadLetterRecord.topicFor(name))) {
      KeeperStatus status = context.host.status(topic);
      if (!status.report().getUpToDate()) {
        return "not all its keepers have recently reported what they hold of " + topic;
      }
      if (status.report().getUnavailable() > 0 && !isForced) {
        return status.report().getUnavailable()
            + " events of "
            + topic
            + " are at no keeper, and all consumers would wait for them; restore them, or skip them"
            + " with kaiku store give-up";
      }
    }
    return isForced ? null : riskOf(manifest, roster);
  }

  private @Nullable String riskOf(Manifest manifest, Roster roster) {
    String shortfall =
        GroupPlan.shortfallOf(roster.members(), manifest.copies(), manifest.dataCentres());
    return shortfall == null ? null : shortfall + "; force the conversion to accept any majority";
  }

  /** Returns what the conversion of a topic waits for. */
  String progressOf(TopicEntry entry, Roster roster) {
    PeerId unsealed = unsealedKeeper(entry, roster);
    return unsealed == null
        ? "the keepers exchange their last events"
        : "the conversion waits for the keeper " + unsealed;
  }

  private @Nullable PeerId unsealedKeeper(TopicEntry entry, Roster roster) {
    for (PeerId keeper : roster.members().keySet()) {
      GroupStatus.Member status = context.statusOf(keeper);
      if (status == null || status.revision() < entry.version()) {
        return keeper;
      }
    }
    return null;
  }

  void tick() {
    Sequencer sequencer = context.leading();
    if (sequencer == null) {
      sealedMs.clear();
      return;
    }
    sealedMs.keySet().retainAll(context.host.publisherTopics());
    for (String name : context.host.publisherTopics()) {
      TopicEntry entry = sequencer.entries().get(name);
      if (entry != null
          && !entry.isOrdered()
          && unsealedKeeper(entry, sequencer.roster()) == null) {
        long sinceMs = sealedMs.computeIfAbsent(name, same -> context.nowMs);
        Set<PeerId> members = sequencer.roster().members().keySet();
        List<StreamEnd> events = context.host.commonEnds(name, members, sinceMs);
        List<StreamEnd> letters =
            context.host.commonEnds(DeadLetterRecord.topicFor(name), members, sinceMs);
        if (events != null && letters != null && context.nowMs > sinceMs) {
          barriers.proposeOnce(name, new LogCommand.Adopt(entry.version(), name, events, letters));
        }
      }
    }
  }
}
