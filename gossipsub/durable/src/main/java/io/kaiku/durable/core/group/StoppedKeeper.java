package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.KeeperConfig;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.TaggedEvent;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Mark;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Out;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Changes the role of a keeper in its store while it is not running. Each method may throw a {@link
 * StoreException}.
 */
public final class StoppedKeeper {
  /**
   * The amount by which a recovery raises the revision. Clients follow the manifest with the
   * highest version, and may have seen later versions than this store has.
   */
  private static final long REVISION_STEP = 1 << 20;

  private StoppedKeeper() {}

  /**
   * The result of {@link #force}.
   *
   * @param lastOffsets the last offset of each topic that is not a postbox
   * @param losses describes what is known to be missing
   */
  public record Forced(SortedMap<String, Long> lastOffsets, List<String> losses) {}

  /** Returns the tables of the latest checkpoint that is whole, or null. */
  public static @Nullable Sequencer checkpointOf(EventStore store) {
    return new SystemTopic(store).readSequencer();
  }

  /** Returns the ID of the keeper's group, or empty bytes if it is not a member of one. */
  public static Bytes groupOf(EventStore store) {
    return new SystemTopic(store).membership.group;
  }

  /** Returns the keepers of the store's ordered topics, or null if it has no catalogue. */
  public static @Nullable Roster rosterOf(EventStore store) {
    return new SystemTopic(store).membership.roster;
  }

  /**
   * Lets the keeper found a group at its next start.
   *
   * @throws IllegalArgumentException if it is a member of a group, or the plan does not suit it
   */
  public static void found(
      EventStore store, PeerId self, GroupPlan plan, RandomGenerator random, long clockMs) {
    GroupContext context = open(store, self, random, clockMs);
    String objection = Founding.objectionTo(plan, context);
    if (objection != null) {
      throw new IllegalArgumentException(objection);
    }
    Founding.record(plan, context);
  }

  /** Records that a store is a copy, which may lack records that readers have seen. */
  public static void markAsCopy(EventStore store) {
    var system = new SystemTopic(store);
    if (system.exists()) {
      system.membership.isReplaced = true;
      system.membership.hasStoppedCleanly = false;
      system.membership.isFounding = false;
      system.membership.revision += system.membership.isMember() ? 0 : REVISION_STEP;
      system.save();
    }
  }

  /**
   * Makes a member a lone keeper with all that its store and its log have. Events that only the
   * other members had are lost.
   *
   * @param log passes on its latest snapshot and all later entries, committed or not, if it has any
   * @throws IllegalArgumentException if it is not a member of a group
   */
  public static Forced force(
      EventStore store,
      Consumer<Consumer<GroupLog.Event>> log,
      RandomGenerator random,
      long clockMs) {
    Roster roster = rosterOf(store);
    if (groupOf(store).isEmpty() || roster == null) {
      throw new IllegalArgumentException("the store does not belong to a member of a keeper group");
    }
    // Which member it is does not matter, because its next start replaces the roster.
    GroupContext context = open(store, roster.members().firstEntry().getKey(), random, clockMs);
    StoredMembership membership = context.membership;
    if (membership.divergence.isEmpty()) {
      applyAll(context, log);
    }
    membership.formerGroup = membership.divergence.isEmpty() ? membership.group : Bytes.EMPTY;
    membership.group = Bytes.EMPTY;
    membership.isFounding = false;
    membership.mark = Mark.START;
    membership.divergence = "";
    membership.isReplaced = true;
    // Using the clock gives this recovery a higher revision than an earlier one from the same
    // backup.
    membership.revision = Math.max(membership.revision + REVISION_STEP, clockMs);
    membership.roster = roster.withVersion(membership.revision);
    context.system.saveTwice();
    Sequencer sequencer = TableRecovery.recover(context);
    SortedMap<String, Long> offsets = new TreeMap<>();
    context.topics.names().stream()
        .filter(topic -> !Mailbox.isPostbox(topic))
        .forEach(
            topic ->
                offsets.put(
                    topic, Objects.requireNonNull(sequencer.tablesOf(topic)).lastOffset(0)));
    return new Forced(offsets, lossesOf(context));
  }

  private static List<String> lossesOf(GroupContext context) {
    List<String> losses = new ArrayList<>();
    if (context.isStopped()) {
      losses.add("the log does not fit the store, so not all of it was applied");
    }
    for (var effect : context.out.effects()) {
      if (effect instanceof Out.Emit(TaggedEvent(String topic, KeeperEvent.Loss(String text)))
          && !topic.equals(Envelope.GROUP)) {
        losses.add("topic " + topic + ": " + text);
      }
    }
    return losses;
  }

  private static void applyAll(GroupContext context, Consumer<Consumer<GroupLog.Event>> log) {
    context.becomeOffline();
    var applier = new Applier(context, (batch, ruling) -> {}, record -> {});
    log.accept(
        event -> {
          if (applier.canApply()) {
            apply(event, applier);
          }
        });
    if (!context.isStopped() && (!applier.canApply() || context.topics.unwrittenBytes() > 0)) {
      throw new StoreException.Full(
          "there is no space for the events of the log; free some, and try again", null);
    }
    context.topics.syncAll();
    Sequencer sequencer = context.sequencer();
    if (sequencer != null && !context.isStopped() && context.storedRevision() > 0) {
      context.system.checkpoint(sequencer.encode());
    }
  }

  private static void apply(GroupLog.Event event, Applier applier) {
    try {
      if (event instanceof GroupLog.Snapshot snapshot) {
        applier.onSnapshot(snapshot);
      } else if (event instanceof GroupLog.Committed committed) {
        var unused = applier.onCommitted(committed);
      }
    } catch (MalformedException e) {
      throw new StoreException.Failed(
          "the group's log is intact but cannot be decoded: " + e.getMessage(), e);
    }
  }

  private static GroupContext open(
      EventStore store, PeerId self, RandomGenerator random, long clockMs) {
    var config =
        new CatalogueConfig(
            self,
            "",
            List.of(),
            Collections.emptySortedMap(),
            List.of(),
            (peer, request) -> false,
            (topic, manifest) ->
                new KeeperConfig(topic, self, manifest, 0, message -> false, nowMs -> clockMs),
            () -> {
              throw new IllegalStateException("a stopped keeper signs nothing");
            },
            nowMs -> clockMs,
            null,
            "it is stopped",
            CatalogueConfig.Limits.DEFAULT);
    return new GroupContext(config, store, random, 0);
  }
}
