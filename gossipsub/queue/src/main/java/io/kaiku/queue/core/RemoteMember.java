package io.kaiku.queue.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.queue.core.QueueGroupStatus.EventId;
import io.kaiku.queue.core.QueueGroupStatus.StreamInfo;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * What a member of a queue group knows of one incarnation of another member. In the comments below,
 * "it" is that other member. Not thread-safe.
 */
final class RemoteMember {
  /** How long a member counts as stalled after the last event of the stream that it lacks. */
  private static final long STALL_MEMORY_MS = 60_000;

  private static final Reception NOTHING = new Reception(0, 0, 0, 0);

  final PeerId peer;
  final long id;
  final long startedMs;
  final long knownSinceMs;

  /**
   * The skipped events that it is asked to handle and has not acknowledged, each with the counter
   * of the first status that names it.
   */
  final Map<EventId, Long> delegated = new LinkedHashMap<>();

  long counter;
  boolean leaving;
  boolean stuck;

  /** The local member's buckets that it asks for. */
  long requested;

  /** The time of its last status, on the clock that stops while the process is frozen. */
  long lastStatusMs;

  /** The counter of the latest local status that it has answered. */
  long confirmed;

  QueueGroupFilter filter = QueueGroupFilter.WITHHELD;

  Predicate<String> subjects = subject -> false;

  /** For each stream that has stopped reaching it, the first event that it was found to lack. */
  private final Map<QueueGroupStream, Long> stalls = new HashMap<>();

  private Map<Bytes, Reception> streams = new HashMap<>();
  private Set<EventId> lastDelegations = new HashSet<>();

  /** The events of one stream that it has received, and when their number last grew. */
  private record Reception(long began, long received, long cutoff, long progressMs) {}

  RemoteMember(PeerId peer, QueueGroupStatus first, long nowMs) {
    this.peer = peer;
    this.id = first.member();
    this.startedMs = first.startedMs();
    this.knownSinceMs = nowMs;
  }

  void update(QueueGroupStatus status, long nowMs) {
    counter = status.counter();
    leaving = status.leaving();
    stuck = status.stuck();
    requested = status.requested();
    Map<Bytes, Reception> current = new HashMap<>();
    for (StreamInfo stream : status.streams()) {
      Reception before = streams.getOrDefault(stream.id(), NOTHING);
      long received = stream.received();
      current.put(
          stream.id(),
          new Reception(
              stream.began(),
              received,
              stream.cutoff(),
              received > before.received ? nowMs : before.progressMs));
    }
    streams = current;
    stalls
        .entrySet()
        .removeIf(
            stall ->
                received(stall.getKey()) >= stall.getValue()
                    || nowMs - stall.getKey().activeMs >= STALL_MEMORY_MS);
  }

  /**
   * Returns the events that a status delegates to the local member and the previous one did not.
   */
  List<EventId> newDelegations(QueueGroupStatus status) {
    Set<EventId> before = lastDelegations;
    lastDelegations = new HashSet<>(status.delegated());
    return status.delegated().stream().filter(event -> !before.contains(event)).toList();
  }

  void onConfirmed(long sentCounter) {
    confirmed = Math.max(confirmed, sentCounter);
    delegated.values().removeIf(first -> first <= confirmed);
  }

  boolean isOlderThan(long otherStartedMs, long otherId) {
    return startedMs < otherStartedMs || (startedMs == otherStartedMs && id <= otherId);
  }

  /** Returns the first event of a stream that it has received, or 0. */
  long began(QueueGroupStream source) {
    return reception(source).began;
  }

  /** Returns the last event of a stream that it has reported as received, or 0. */
  long received(QueueGroupStream source) {
    return reception(source).received;
  }

  /** Returns whether it began to receive the stream of an event no later than at that event. */
  boolean beganBy(QueueGroupJob<?> job) {
    return began(job.source) != 0 && began(job.source) <= job.sequence;
  }

  /** Returns whether it would handle an event, which it has received or may still receive. */
  boolean wants(QueueGroupJob<?> job) {
    Reception stream = reception(job.source);
    return stream.began <= job.sequence
        && (!leaving || job.sequence <= stream.cutoff)
        && subjects.test(job.subject);
  }

  /** Returns whether it has received an event and would handle it. */
  boolean canHandle(QueueGroupJob<?> job) {
    return !stuck && received(job.source) >= job.sequence && wants(job);
  }

  /**
   * Marks the stream of an event as stalled if the member lacks the event, the event has waited for
   * {@code timeoutMs}, and the member has received nothing of that stream for as long.
   */
  void checkStall(QueueGroupJob<?> job, long timeoutMs, long nowMs) {
    if (nowMs - job.receivedMs >= timeoutMs
        && received(job.source) < job.sequence
        && nowMs - reception(job.source).progressMs >= timeoutMs) {
      stalls.putIfAbsent(job.source, job.sequence);
    }
  }

  boolean isStalled() {
    return !stalls.isEmpty();
  }

  /** Returns whether it lacks an event of a stream that has stopped reaching it. */
  boolean isStalledBefore(QueueGroupJob<?> job) {
    return stalls.containsKey(job.source) && received(job.source) < job.sequence;
  }

  /** Returns the buckets of the given events for which {@link #isStalledBefore} holds. */
  long stalledBuckets(Stream<? extends QueueGroupJob<?>> jobs) {
    return isStalled()
        ? jobs.filter(this::isStalledBefore)
            .mapToLong(job -> 1L << job.bucket())
            .reduce(0, (first, second) -> first | second)
        : 0;
  }

  private Reception reception(QueueGroupStream source) {
    return streams.getOrDefault(source.id, NOTHING);
  }
}
