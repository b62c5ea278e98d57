package io.kaiku.durable.admin;

import io.kaiku.durable.actor.GroupLogProvider;
import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.StoppedKeeper;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Changes the role of a stopped keeper in a keeper group. A store is named as in {@link
 * StoreAdmin}, and its lock also keeps the keeper away from the group's log. All methods block, and
 * throw {@link StoreException}.
 */
public final class GroupAdmin {
  /** The smallest group that still has a majority when one member discards its log. */
  private static final int MIN_KEEPERS_TO_REJOIN = 3;

  private GroupAdmin() {}

  /**
   * The result of {@link #force}.
   *
   * @param lastOffsets the last offset of each ordered topic that is not a postbox
   * @param formerKeepers the members of the group that the keeper has left
   * @param logEntries the number of entries that were read from its log
   * @param warnings what may have been lost, and what the operator must do next
   */
  public record Recovery(
      SortedMap<String, Long> lastOffsets,
      List<PeerId> formerKeepers,
      long logEntries,
      List<String> warnings) {}

  /**
   * Lets a keeper found a group at its next start, and creates its store if there is none.
   *
   * @return false if the keeper is already a member of a group, and so stays unchanged
   */
  public static boolean found(String store, PeerId self, GroupPlan plan) {
    var location = new StoreLocation(store);
    try (EventStore events = location.open()) {
      if (!StoppedKeeper.groupOf(events).isEmpty()) {
        return false;
      }
      StoppedKeeper.found(events, self, plan, new SecureRandom(), System.currentTimeMillis());
      return true;
    } catch (IllegalArgumentException e) {
      throw new StoreException.Failed(location + " cannot found a group: " + e.getMessage(), e);
    }
  }

  /**
   * Makes a member whose group has lost its majority a lone keeper, with all that its store and its
   * log have. The log is then set aside.
   *
   * @param withoutLog whether the log may be absent, as it is in a backup
   */
  public static Recovery force(String store, Path log, boolean withoutLog) {
    return force(store, log, withoutLog, GroupAdmin::provider, System.currentTimeMillis());
  }

  static Recovery force(
      String store,
      Path log,
      boolean withoutLog,
      Supplier<GroupLogProvider> provider,
      long clockMs) {
    var location = new StoreLocation(store);
    try (EventStore events = location.openExisting()) {
      Bytes group = StoppedKeeper.groupOf(events);
      Roster roster = StoppedKeeper.rosterOf(events);
      if (group.isEmpty() || roster == null) {
        throw location.failure(
            "does not belong to a member of a keeper group; if it has already been forced, start"
                + " it");
      }
      if (!withoutLog) {
        requireLog(
            provider.get(),
            log,
            group,
            "If the log is lost, or the store is a restored backup, add --without-log");
        requireEntries(new SurvivingLog(provider.get(), log, group));
      }
      var source = new SurvivingLog(provider.get(), log, group);
      StoppedKeeper.Forced forced =
          StoppedKeeper.force(events, source::read, new SecureRandom(), clockMs);
      source.setAside();
      List<String> warnings = new ArrayList<>(source.warnings);
      warnings.addAll(forced.losses());
      warnings.add(
          "acknowledged events that only the other keepers had are lost, and their offsets will be"
              + " given to new events; keep those keepers' data if you need the events, and start"
              + " them only with empty stores");
      return new Recovery(
          forced.lastOffsets(),
          List.copyOf(roster.members().keySet()),
          source.entries,
          List.copyOf(warnings));
    }
  }

  /**
   * Prepares a keeper whose volume has been restored or rolled back. A member sets its log aside,
   * so that its leader adds it anew. A lone keeper begins new streams at its next start.
   *
   * @return whether the keeper is a member of a group
   */
  public static boolean rejoin(String store, Path log) {
    return rejoin(store, log, GroupAdmin::provider);
  }

  static boolean rejoin(String store, Path log, Supplier<GroupLogProvider> provider) {
    var location = new StoreLocation(store);
    try (EventStore events = location.openExisting()) {
      Bytes group = StoppedKeeper.groupOf(events);
      boolean isMember = !group.isEmpty();
      Roster roster = StoppedKeeper.rosterOf(events);
      if (isMember
          && roster != null
          && Math.max(roster.members().size(), roster.plan().keepers().size())
              < MIN_KEEPERS_TO_REJOIN) {
        throw location.failure(
            "belongs to a group of fewer than three keepers, which has no majority without this"
                + " keeper's log; run kaiku group force on the keeper with the latest data");
      }
      if (isMember) {
        requireLog(
            provider.get(),
            log,
            group,
            "A member that starts from a backup, or has lost its log, rejoins by itself");
      }
      // This comes first, because a founder without a log would found its group again.
      StoppedKeeper.markAsCopy(events);
      if (isMember) {
        provider.get().setAside(log);
      }
      return isMember;
    } catch (IOException e) {
      throw new StoreException.Failed(cannotSetAside(log, e), e);
    }
  }

  private static void requireLog(
      GroupLogProvider provider, Path log, Bytes group, String otherwise) {
    try {
      if (!provider.holds(log, group)) {
        throw new StoreException.Failed(
            log
                + " holds no log of this keeper's group; name the data directory that the keeper"
                + " runs with. "
                + otherwise,
            null);
      }
    } catch (IOException e) {
      throw new StoreException.Failed(
          "the group's log in " + log + " cannot be read: " + Causes.reason(e), e);
    }
  }

  private static void requireEntries(SurvivingLog log) {
    log.read(event -> {});
    if (!log.exists) {
      throw new StoreException.Failed(
          "the group's log in "
              + log.directory
              + " has no readable entry. If kaiku group rejoin has set it aside, replace the"
              + " directory log there with set-aside. To use only the store, add --without-log",
          null);
    }
  }

  private static String cannotSetAside(Path log, IOException cause) {
    return "the group's log in " + log + " cannot be set aside: " + Causes.reason(cause);
  }

  private static GroupLogProvider provider() {
    return GroupLogProvider.find()
        .orElseThrow(
            () ->
                new StoreException.Failed(
                    "the log of a keeper group needs the dependency kaiku-keeper-group", null));
  }

  /** The log of a forced member. Its faults are warnings, because there may be no better copy. */
  private static final class SurvivingLog {
    final List<String> warnings = new ArrayList<>();
    long entries;

    private final GroupLogProvider provider;
    private final Path directory;
    private final Bytes group;
    private boolean exists;

    SurvivingLog(GroupLogProvider provider, Path directory, Bytes group) {
      this.provider = provider;
      this.directory = directory;
      this.group = group;
    }

    void read(Consumer<GroupLog.Event> consumer) {
      try {
        provider.read(
            directory,
            group,
            event -> {
              exists = true;
              entries += event instanceof GroupLog.Committed ? 1 : 0;
              consumer.accept(event);
            });
        if (!exists) {
          warnings.add(directory + " holds no log of the group, so only the store was used");
        }
      } catch (IOException e) {
        warnings.add(
            "the group's log in "
                + directory
                + " cannot be read after "
                + entries
                + " entries ("
                + Causes.reason(e)
                + "); later events are lost unless the store has them");
      }
    }

    /**
     * Sets the log aside. A directory without this group's log may belong to another keeper, and is
     * left unchanged.
     */
    void setAside() {
      try {
        if (exists) {
          provider.setAside(directory);
        }
      } catch (IOException e) {
        warnings.add(cannotSetAside(directory, e) + "; the keeper no longer needs it");
      }
    }
  }
}
