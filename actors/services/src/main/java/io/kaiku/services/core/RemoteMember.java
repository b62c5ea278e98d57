package io.kaiku.services.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.services.core.Backlog.Source;
import io.kaiku.services.core.Backlog.Task;
import io.kaiku.services.core.GroupStatus.EventId;
import io.kaiku.services.core.GroupStatus.StreamInfo;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** What a member of a queue group knows of one run of another member. Not thread-safe. */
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

  /** The local member's buckets that it asks for. */
  long requested;

  /** The time of its last status, on the clock that stops while the process is frozen. */
  long lastStatusMs;

  /** The counter of the latest local status that it has answered. */
  long confirmed;

  /** Null for a member of release 1.0, which reports neither its filter nor its last events. */
  @Nullable GroupFilter filter;

  Predicate<String> subjects = subject -> false;

  /** For each stream that has stopped reaching it, the first event that it was found to lack. */
  private final Map<Source, Long> stalls = new HashMap<>();

  private Map<Bytes, Reception> streams = new HashMap<>();
  private Set<EventId> lastDelegations = new HashSet<>();

  /** The events of one stream that it has received, and when their number last grew. */
  private record Reception(long began, long received, long cutoff, long progressMs) {}

  RemoteMember(PeerId peer, GroupStatus first, long nowMs) {
    this.peer = peer;
    this.id = first.member();
    this.startedMs = first.startedMs();
    this.knownSinceMs = nowMs;
  }

  void update(GroupStatus status, long nowMs) {
    counter = status.counter();
    leaving = status.leaving();
    requested = status.requested();
    Map<Bytes, Reception> current = new HashMap<>();
    for (StreamInfo stream : status.streams()) {
      Reception before = streams.getOrDefault(stream.id(), NOTHING);
      // A member of release 1.0 is assumed to receive all events after its first one.
      long received =
          status.filter() == null && stream.began() > 0 ? Long.MAX_VALUE : stream.received();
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
  List<EventId> newDelegations(GroupStatus status) {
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
  long began(Source source) {
    return reception(source).began;
  }

  /** Returns the last event of a stream that it has reported as received, or 0. */
  long received(Source source) {
    return reception(source).received;
  }

  /** Returns whether it began to receive the stream of an event no later than at that event. */
  boolean beganBy(Task<?> task) {
    return began(task.source) != 0 && began(task.source) <= task.sequence;
  }

  /** Returns whether it would handle an event, which it has received or may still receive. */
  boolean wants(Task<?> task) {
    Reception stream = reception(task.source);
    return stream.began <= task.sequence
        && (!leaving || task.sequence <= stream.cutoff)
        && subjects.test(task.subject);
  }

  /** Returns whether it has received an event and would handle it. */
  boolean canHandle(Task<?> task) {
    return received(task.source) >= task.sequence && wants(task);
  }

  /**
   * Marks the stream of an event as stalled if the event has waited for a time, in which the member
   * has received nothing of that stream.
   */
  void checkStall(Task<?> task, long timeoutMs, long nowMs) {
    if (nowMs - task.receivedMs >= timeoutMs
        && received(task.source) < task.sequence
        && nowMs - reception(task.source).progressMs >= timeoutMs) {
      stalls.putIfAbsent(task.source, task.sequence);
    }
  }

  boolean isStalled() {
    return !stalls.isEmpty();
  }

  /** Returns whether it lacks an event of a stream that has stopped reaching it. */
  boolean isStalledBefore(Task<?> task) {
    return stalls.containsKey(task.source) && received(task.source) < task.sequence;
  }

  private Reception reception(Source source) {
    return streams.getOrDefault(source.id, NOTHING);
  }
}
