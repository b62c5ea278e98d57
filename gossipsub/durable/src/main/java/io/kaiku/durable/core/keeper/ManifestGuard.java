package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.kernel.id.PeerId;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Refuses a manifest that could let two majorities exist at once. Majorities of consecutive keeper
 * sets overlap only if the sets differ by one keeper, and if no keeper still runs an older one.
 */
final class ManifestGuard {
  private final KeeperContext context;

  /** The keepers that are known to have run the configured version, or a later one. */
  private final Set<PeerId> confirmed = new LinkedHashSet<>();

  private final Manifest configured;
  private final Manifest stored;
  private final long settingsVersion;

  /** The version in the settings if the stored manifest applies instead, and otherwise 0. */
  final long ignoredVersion;

  /**
   * Checks the configured manifest against the stored one, and stores it. If it is older, the
   * stored one applies, so that a rollback of the settings does not stop the keeper.
   *
   * @throws IllegalArgumentException if the manifest cannot follow the stored one
   */
  ManifestGuard(KeeperContext context, SavedState saved, Keeper.Succession succession) {
    this.context = context;
    Manifest previous = saved.manifest;
    long version = context.manifest.version();
    boolean isImplicit = succession == Keeper.Succession.IMPLICIT;
    if (isImplicit && previous != null) {
      context.manifest = implicitSuccessor(previous);
    }
    if (previous != null
        && version
            < (isImplicit || saved.settingsVersion != 0
                ? saved.settingsVersion
                : previous.version())
        && mayYieldTo(previous, isImplicit || saved.settingsVersion == 0)) {
      ignoredVersion = version;
      settingsVersion = saved.settingsVersion;
      context.manifest = previous;
    } else {
      ignoredVersion = 0;
      settingsVersion = version;
    }
    this.configured = context.manifest;
    // The stored form stays, so that the release which has written it accepts the same settings.
    this.stored = previous != null && isRestated(previous) ? previous : configured;
    confirmed.add(context.self);
    if (stored.equals(previous)) {
      confirmed.addAll(saved.confirmed);
      if (settingsVersion != saved.settingsVersion) {
        save();
      }
      return;
    }
    if (previous != null) {
      check(previous, saved.confirmed, succession != Keeper.Succession.CHECKED);
    }
    save();
  }

  /**
   * Returns whether settings with a lower version may be ignored. Those of a lone keeper can be
   * newer nevertheless, because it needs no version, so they are not if they add a keeper or an
   * access list.
   *
   * @param isDoubtful whether the same holds if they remove a peer from a list
   */
  private boolean mayYieldTo(Manifest previous, boolean isDoubtful) {
    Predicate<PeerId> isListed =
        peer -> previous.isKeeper(peer) || previous.retired().contains(peer);
    boolean addsKeeper = !context.manifest.keepers().keySet().stream().allMatch(isListed);
    BiPredicate<@Nullable List<PeerId>, @Nullable List<PeerId>> restricts =
        (before, now) ->
            now != null && (before == null || (isDoubtful && !now.containsAll(before)));
    Manifest.Access stored = previous.access();
    Manifest.Access access = context.manifest.access();
    return isListed.test(context.self)
        && (previous.keepers().size() > 1
            || !(addsKeeper
                || restricts.test(stored.publishers(), access.publishers())
                || restricts.test(stored.readers(), access.readers())
                || restricts.test(stored.managers(), access.managers())));
  }

  /**
   * Returns whether the settings state the seven days that were stored as the default. Settings
   * that have not changed need no higher version.
   */
  private boolean isRestated(Manifest previous) {
    return previous.retention().isStatedBy(configured.retention())
        && previous.with(configured.retention()).equals(configured);
  }

  private Manifest implicitSuccessor(Manifest previous) {
    if (previous.keepers().size() > 1 || !previous.retired().isEmpty()) {
      throw new IllegalArgumentException(
          "the topic "
              + context.topic
              + " had the keepers "
              + previous.keepers().keySet()
              + " in version "
              + previous.version()
              + " of its manifest, but none are configured now; list them");
    }
    Manifest same = context.manifest.withVersion(previous.version());
    return same.equals(previous) ? same : same.withVersion(previous.version() + 1);
  }

  private void check(Manifest previous, List<PeerId> ranPrevious, boolean forced) {
    if (configured.version() <= previous.version()) {
      throw refusal(
          "differs from version "
              + previous.version()
              + ", which this keeper has run; give it a higher version");
    }
    if (forced || configured.keepers().keySet().equals(previous.keepers().keySet())) {
      return;
    }
    List<PeerId> remaining =
        previous.keepers().keySet().stream().filter(configured::isKeeper).toList();
    if (previous.keepers().size() + configured.keepers().size() - 2 * remaining.size() > 1) {
      throw refusal("adds or removes several keepers; change one in each version");
    }
    for (PeerId keeper : previous.keepers().keySet()) {
      if (!configured.isKeeper(keeper) && !configured.retired().contains(keeper)) {
        throw refusal(
            "removes the keeper "
                + keeper
                + ", which may have the only copy of some events; list it as retired");
      }
      if (configured.isKeeper(keeper) && !ranPrevious.contains(keeper)) {
        throw refusal(
            "changes the keepers before "
                + keeper
                + " has run version "
                + previous.version()
                + "; run that version until all keepers are connected");
      }
    }
  }

  private IllegalArgumentException refusal(String problem) {
    return new IllegalArgumentException(
        "version "
            + configured.version()
            + " of the manifest of topic "
            + context.topic
            + " "
            + problem);
  }

  /** Handles the manifest of another keeper, which is null if it is older than this one's. */
  void onManifest(PeerId keeper, @Nullable Manifest other) {
    if (other == null) {
      return;
    }
    if (other.version() == context.manifest.version()
        && !other.equals(context.manifest)
        && !isRestated(other)) {
      context.out.emit(new KeeperEvent.ConflictingManifest(keeper));
      return;
    }
    if (confirmed.add(keeper)) {
      save();
    }
    if (other.version() > context.manifest.version() && !other.isKeeper(context.self)) {
      context.manifest = other;
      context.out.emit(new KeeperEvent.Retired(other.version()));
    }
  }

  private void save() {
    SavedState.putManifest(context.store, stored, settingsVersion, List.copyOf(confirmed));
  }
}
