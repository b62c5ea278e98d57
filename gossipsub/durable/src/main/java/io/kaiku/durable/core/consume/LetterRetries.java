package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailureState.Retry;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The dead letters that a member retries. It fetches their events with its heartbeats, and reports
 * each retry that has ended.
 */
final class LetterRetries {
  private static final long FETCH_TIMEOUT_MS = 2_000;

  /**
   * The retry of each queued event. An event can have several dead letters, which one call
   * resolves.
   */
  private final Map<EventRef, Retry> queued = new HashMap<>();

  /** The retries that have ended, until the keepers no longer offer them. */
  private final Set<Retry> ended = new HashSet<>();

  private final List<Retry> unreported = new ArrayList<>();
  private List<Retry> offered = List.of();
  private long fetchDueMs = Long.MIN_VALUE;

  /**
   * Replaces the retries that a majority of the keepers offers.
   *
   * @param isUncommitted whether the end of a retry has yet to reach a majority
   */
  void onOffered(List<Retry> retries, Predicate<Retry> isUncommitted) {
    offered = retries;
    ended.removeIf(
        retry ->
            !retries.contains(retry) && !unreported.contains(retry) && !isUncommitted.test(retry));
  }

  boolean hasOffers() {
    return !offered.isEmpty();
  }

  /** Returns the retries of some buckets whose batches should be requested now. */
  List<Retry> takeWanted(long buckets, long nowMs) {
    List<Retry> wanted =
        nowMs < fetchDueMs
            ? List.of()
            : offered.stream().filter(retry -> isWanted(retry, buckets)).toList();
    fetchDueMs = wanted.isEmpty() ? fetchDueMs : nowMs + FETCH_TIMEOUT_MS;
    return wanted;
  }

  private boolean isWanted(Retry retry, long buckets) {
    return BucketOffsets.contains(buckets, retry.bucket())
        && !queued.containsKey(retry.event())
        && !ended.contains(retry);
  }

  /**
   * Makes jobs of the wanted events in a verified batch. A retry whose event is not for this
   * subscription ends at once.
   */
  void onBatch(KeptBatch batch, long buckets, Predicate<String> filter, Consumer<MemberJob> jobs) {
    for (Retry retry : offered) {
      EventRef place = retry.event();
      if (place.stream().equals(batch.stream())
          && batch.contains(place.number())
          && isWanted(retry, buckets)) {
        fetchDueMs = Long.MIN_VALUE;
        var event =
            StoredEvent.of(
                StoredEvent.Origin.of(batch), batch, (int) (place.number() - batch.first()));
        EventAttributes attributes = EventAttributes.decode(event.entry().attributes());
        if (BucketOffsets.bucketOf(attributes.key(), place.number()) == retry.bucket()
            && !batch.isDuplicate((int) (place.number() - batch.first()))
            && filter.test(attributes.subject())) {
          queued.put(place, retry);
          jobs.accept(new MemberJob(event, attributes.key(), retry.bucket(), retry.letter()));
        } else {
          end(retry);
        }
      }
    }
  }

  void onFinished(MemberJob job) {
    Retry retry = job.letter() == null ? null : queued.remove(job.ref());
    if (retry != null) {
      end(retry);
      if (!job.isGivenUp()) {
        offered.stream().filter(other -> other.event().equals(retry.event())).forEach(this::end);
      }
    }
  }

  void onDropped(MemberJob job) {
    if (job.letter() != null) {
      queued.remove(job.ref());
    }
  }

  private void end(Retry retry) {
    if (ended.add(retry)) {
      unreported.add(retry);
    }
  }

  /** Returns the retries that have ended since the last call. */
  List<Retry> takeEnded() {
    List<Retry> result = List.copyOf(unreported);
    unreported.clear();
    return result;
  }
}
