package io.kaiku.durable.core.sites;

import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Chooses the keeper of another site that a {@link SiteFeed} reads from, preferably its leader. */
final class FeedSource {
  /** How long a keeper may leave a request unanswered before another of its site is tried. */
  static final long PATIENCE_MS = 3_000;

  /** What that time can grow to on a slow link, and how long it is remembered. */
  private static final long MAX_PATIENCE_MS = 96_000;

  /** How often a leader is tried that may be the only keeper that cannot be reached. */
  private static final long LEADER_RETRY_MS = 10_000;

  private final SiteHost context;
  private final String topic;
  private final String site;
  private final Runnable onChanged;
  private @Nullable PeerId keeper;
  private long chosenMs;
  private @Nullable PeerId triedLeader;
  private long triedLeaderMs;
  private long patienceMs = PATIENCE_MS;

  /** When a response last took so long that a lesser patience might not have sufficed. */
  private long slowMs;

  FeedSource(SiteHost context, String topic, String site, Runnable onChanged) {
    this.context = context;
    this.topic = topic;
    this.site = site;
    this.onChanged = onChanged;
  }

  @Nullable PeerId keeper() {
    return keeper;
  }

  /** Returns how long the present keeper has been tried. */
  long triedMs() {
    return context.nowMs() - chosenMs;
  }

  /**
   * Moves on if the keeper has left a pull unanswered for too long, and returns whether it has. A
   * response can wait behind the records of other topics, so those count as a sign of life.
   */
  boolean leaveIfSilent(long awaitedSinceMs, boolean hasAnsweredSession) {
    if (context.nowMs() - slowMs > MAX_PATIENCE_MS) {
      patienceMs = PATIENCE_MS;
    }
    Long suppliedMs = keeper == null ? null : context.sites.suppliedMs.get(keeper);
    long silentSinceMs =
        Math.max(Math.max(awaitedSinceMs, chosenMs), suppliedMs == null ? chosenMs : suppliedMs);
    if (keeper != null
        && context.nowMs() - (suppliedMs == null ? PATIENCE_MS : patienceMs) < silentSinceMs) {
      return false;
    }
    PeerId silent = keeper;
    chooseNext();
    if (suppliedMs != null && !(hasAnsweredSession && silent != null && silent.equals(keeper))) {
      // It may have been in the middle of a large record, which the next one will send too.
      patienceMs = Math.min(2 * patienceMs, MAX_PATIENCE_MS);
      slowMs = context.nowMs();
    }
    return true;
  }

  /** Takes note of a response within a running session. */
  void onAnswered(long awaitedSinceMs) {
    if (context.nowMs() - patienceMs / 3 > awaitedSinceMs) {
      slowMs = context.nowMs();
    }
  }

  void chooseNext() {
    NavigableSet<PeerId> others = new TreeSet<>(candidates());
    PeerId next = keeper == null ? null : others.higher(keeper);
    choose(next != null || others.isEmpty() ? next : others.getFirst());
  }

  /** Chooses a peer if it is a keeper of the site, and returns whether it is. */
  boolean prefer(PeerId peer) {
    boolean isCandidate = candidates().contains(peer);
    if (isCandidate) {
      choose(peer);
    }
    return isCandidate;
  }

  /**
   * A follower learns of commits later than its leader, and does not judge the confirmations. On a
   * slow link, a move would waste too much.
   */
  void follow(@Nullable PeerId leader) {
    if (leader != null
        && !leader.equals(keeper)
        && patienceMs == PATIENCE_MS
        && (!leader.equals(triedLeader) || context.nowMs() - triedLeaderMs >= LEADER_RETRY_MS)
        && prefer(leader)) {
      triedLeader = leader;
      triedLeaderMs = context.nowMs();
    }
  }

  private List<PeerId> candidates() {
    return context.keepersIn(site, topic);
  }

  /** Keeps the present keeper if none is given, because announcements expire during an outage. */
  private void choose(@Nullable PeerId next) {
    chosenMs = context.nowMs();
    if (next != null && !next.equals(keeper)) {
      keeper = next;
      onChanged.run();
    }
  }
}
