package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Converts topics that have publisher order. An entry in the catalogue makes each keeper of release
 * 1.2 stop acknowledging. When all have stored that entry and exchanged their batches, the leader
 * closes each stream where it ends without a gap. Each leader continues from the catalogue alone,
 * so a conversion can be interrupted at any point.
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

  /** Returns why a sealed topic of this keeper cannot be converted now, or null. */
  CatalogueRules.@Nullable Decision obstacleTo(String name, Roster roster, boolean isForced) {
    Manifest manifest = context.host.manifest(name);
    Set<PeerId> planned = roster.plan().keepers().keySet();
    if (!manifest.keepers().keySet().containsAll(planned)) {
      return refused(
          name,
          "only "
              + manifest.keepers().keySet()
              + " keep it; remove the other members from the group, convert it, and add them"
              + " again");
    }
    if (planned.size() < manifest.keepers().size() && !(isForced && manifest.isMajority(planned))) {
      return refused(
          name,
          "the group lacks some of its keepers "
              + manifest.keepers().keySet()
              + "; add them, or if a minority of them is lost, force the conversion");
    }
    for (PeerId keeper : planned) {
      GroupStatus.Member status = context.statusOf(keeper);
      if (status == null || !status.problem().isEmpty() || !roster.members().containsKey(keeper)) {
        return waiting("the conversion waits for the keeper " + keeper);
      }
    }
    if (isForced) {
      return null;
    }
    for (String topic : List.of(name, DeadLetterRecord.topicFor(name))) {
      Wire.Report report = context.host.status(topic).report();
      if (!report.getUpToDate() || report.getBehind() > report.getUnavailable()) {
        return waiting(
            "the keepers exchange what they hold of "
                + topic
                + (manifest.retired().isEmpty()
                    ? ""
                    : "; if the retired ones "
                        + manifest.retired()
                        + " are gone, force the conversion"));
      }
      if (report.getUnavailable() > 0) {
        return refused(
            name,
            report.getUnavailable()
                + " events of "
                + topic
                + " are at no keeper, and all consumers would wait for them; restore them, or skip"
                + " them with kaiku store give-up");
      }
    }
    String risk = riskOf(manifest, roster);
    return risk == null ? null : refused(name, risk);
  }

  private static CatalogueRules.Decision refused(String name, String cause) {
    return CatalogueRules.Decision.refused(
        "the topic " + name + " cannot be converted, because " + cause);
  }

  private static CatalogueRules.Decision waiting(String progress) {
    return CatalogueRules.Decision.of(CatalogueReply.Outcome.IN_PROGRESS, progress);
  }

  private static @Nullable String riskOf(Manifest manifest, Roster roster) {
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
    sealedMs.keySet().retainAll(context.host.sealedTopics());
    for (String name : context.host.sealedTopics()) {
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
