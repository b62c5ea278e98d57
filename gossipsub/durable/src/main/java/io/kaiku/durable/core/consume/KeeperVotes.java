package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.FailureState.Retry;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The latest response of each keeper to a member's heartbeats, and what a majority of them agrees
 * on.
 */
final class KeeperVotes {

  private final KeeperView view;
  private final Map<PeerId, Vote> votes = new LinkedHashMap<>();

  private static final class Vote {
    long receivedMs;

    /**
     * The latest heartbeat that the keeper has answered, and the latest whose progress it has
     * stored.
     */
    long answered;

    long committed;

    List<Long> members = List.of();
    List<Retry> retries = List.of();
    @Nullable Refusal refusal;
    @Nullable Refusal commitRefusal;
  }

  KeeperVotes(KeeperView view) {
    this.view = view;
  }

  /**
   * Records a grant.
   *
   * @param isCurrent whether the keeper has the member's generation
   */
  void onGrant(PeerId from, Grant grant, boolean isCurrent, long nowMs) {
    votes.keySet().retainAll(view.keepers());
    Vote vote = votes.computeIfAbsent(from, same -> new Vote());
    FailureState failures = grant.progress().failures();
    if (isCurrent) {
      vote.answered = Math.max(vote.answered, grant.request());
      vote.committed =
          Math.max(vote.committed, grant.commitRefusal() == null ? grant.request() : 0);
    }
    vote.receivedMs = nowMs;
    vote.members = grant.leases().members();
    vote.retries =
        failures == null || grant.request() < vote.answered ? List.of() : failures.retries();
    vote.refusal = null;
    vote.commitRefusal = grant.commitRefusal();
  }

  /** Records that a keeper's latest grant was still valid at a time. */
  void onRenewed(PeerId from, long receivedMs) {
    Vote vote = votes.get(from);
    if (vote != null) {
      vote.receivedMs = receivedMs;
    }
  }

  /** Returns the latest heartbeat that a keeper has answered, or 0. */
  long answeredBy(PeerId keeper) {
    Vote vote = votes.get(keeper);
    return vote == null ? 0 : vote.answered;
  }

  /** Records a refusal, and returns whether refusals of its kind leave no majority. */
  boolean onRefused(PeerId from, Refusal refusal, long nowMs) {
    var vote = new Vote();
    vote.receivedMs = nowMs;
    vote.refusal = refusal;
    votes.put(from, vote);
    return view.blocksMajority(
        voters(other -> other.refusal != null && other.refusal.general() == refusal.general()));
  }

  /** Returns the highest number of a heartbeat that the responses of a majority have reached. */
  long answered() {
    return reachedByMajority(vote -> vote.answered);
  }

  /** Returns the highest number of a heartbeat whose progress a majority has stored. */
  long committed() {
    return reachedByMajority(vote -> vote.committed);
  }

  private long reachedByMajority(ToLongFunction<Vote> request) {
    return votes.values().stream()
        .mapToLong(request)
        .filter(least -> view.isMajority(voters(vote -> request.applyAsLong(vote) >= least)))
        .max()
        .orElse(0);
  }

  boolean hasMajority(long nowMs) {
    return view.isMajority(voters(vote -> vote.refusal == null && isRecent(vote, nowMs)));
  }

  /** Returns this member, and those that any keeper has reported as available. */
  SortedSet<Long> members(long nowMs) {
    SortedSet<Long> members = new TreeSet<>(List.of(view.client));
    votes.values().stream()
        .filter(vote -> isRecent(vote, nowMs))
        .forEach(vote -> members.addAll(vote.members));
    return members;
  }

  /** Returns whether some keepers each report exactly these members, so no other vote matters. */
  boolean areUnanimous(Collection<PeerId> keepers, Set<Long> members) {
    return voters(vote -> members.equals(new HashSet<>(vote.members))).containsAll(keepers);
  }

  /**
   * Returns the retries that a majority offers. This excludes any retry whose end a previous owner
   * has committed.
   */
  List<Retry> retries(long nowMs) {
    Map<Retry, List<PeerId>> offers = new TreeMap<>(Retry.ORDER);
    votes.forEach(
        (keeper, vote) -> {
          if (isRecent(vote, nowMs)) {
            vote.retries.forEach(
                retry -> offers.computeIfAbsent(retry, same -> new ArrayList<>()).add(keeper));
          }
        });
    offers.values().removeIf(keepers -> !view.isMajority(keepers));
    return offers.keySet().stream().limit(FailureState.MAX_RETRIES).toList();
  }

  /** Returns why no majority of the keepers stores the member's progress, or null. */
  @Nullable String commitProblem() {
    if (view.isMajority(voters(vote -> vote.commitRefusal == null))) {
      return null;
    }
    return votes.values().stream()
        .map(vote -> vote.commitRefusal)
        .filter(Objects::nonNull)
        .findFirst()
        .map(
            refusal ->
                "its position is not stored, so handled events can be repeated, because "
                    + refusal.text())
        .orElse(null);
  }

  private static boolean isRecent(Vote vote, long nowMs) {
    return nowMs - vote.receivedMs <= KeeperView.RESPONSE_MS;
  }

  /** It uses no stream, because each step of a member calls it several times. */
  private List<PeerId> voters(Predicate<Vote> condition) {
    List<PeerId> voters = new ArrayList<>(votes.size());
    for (var entry : votes.entrySet()) {
      if (condition.test(entry.getValue())) {
        voters.add(entry.getKey());
      }
    }
    return voters;
  }
}
