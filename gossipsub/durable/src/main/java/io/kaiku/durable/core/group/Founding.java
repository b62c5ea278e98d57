package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Turns a keeper into the first member of a group. The first entries of the group's log carry its
 * tables.
 */
final class Founding {
  private Founding() {}

  /** Returns why a keeper cannot found a group, or null. */
  static @Nullable String objectionTo(GroupPlan plan, GroupContext context) {
    if (context.membership.isMember()) {
      return "the keeper " + context.self + " is already a member of a group";
    }
    if (!plan.keepers().containsKey(context.self)) {
      return "the keepers of the group must include its founder, " + context.self;
    }
    for (PeerId keeper : plan.keepers().keySet()) {
      Pulse pulse = context.pulseOf(keeper);
      if (pulse != null && !pulse.group().isEmpty()) {
        return "the keeper " + keeper + " is already a member of a group";
      }
    }
    String denial =
        context.objectionTo(plan.keepers().keySet(), context.catalogue.entries().keySet());
    return denial != null
        ? denial
        : CatalogueRules.objectionTo(
            plan, Collections.singleton(context.self), context.catalogue.entries().values());
  }

  /**
   * Saves the tables of a lone keeper that writes nothing afterwards, so that its streams can be
   * continued.
   */
  static void stopAlone(GroupContext context) {
    Sequencer sequencer = context.sequencer();
    if (sequencer != null
        && context.isLone()
        && context.system.exists()
        && context.topics.unwrittenBytes() == 0
        && context.storedRevision() == sequencer.revision()) {
      context.topics.syncAll();
      context.system.checkpoint(sequencer.encode());
      context.membership.hasStoppedCleanly = true;
      context.membership.isReplaced = false;
      context.system.save();
    }
  }

  /** Stores the decision to found a group. */
  static void record(GroupPlan plan, GroupContext context) {
    byte[] id = new byte[GroupLog.ID_BYTES];
    context.random.nextBytes(id);
    StoredMembership membership = context.membership;
    membership.group = Bytes.wrap(id);
    membership.isFounding = true;
    GroupPlan alone =
        GroupPlan.of(context.self, Objects.requireNonNull(plan.keepers().get(context.self)));
    membership.roster =
        new Roster(
            ++membership.revision, alone.keepers(), plan, !context.catalogue.entries().isEmpty());
    context.system.saveNewGroup();
  }

  /** Proposes the founder's tables. */
  static void proposeTables(GroupContext context, Proposer proposer) {
    Bytes tables = TableRecovery.recover(context).encode();
    Bytes digest = Sha256.of(tables);
    for (int at = 0; at < tables.size(); at += GroupLog.ENTRY_BYTES) {
      proposer.add(
          new LogCommand.ImportPart(
              at,
              tables.size(),
              digest,
              tables.slice(at, Math.min(tables.size(), at + GroupLog.ENTRY_BYTES))));
    }
  }
}
