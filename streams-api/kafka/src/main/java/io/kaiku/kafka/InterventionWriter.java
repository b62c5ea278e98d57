package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.manage.Intervention;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.KafkaPartition;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.apache.kafka.clients.admin.OffsetSpec;

/** Stores an operator's skip of an event, or retries of dead letters, in the control log. */
final class InterventionWriter {
  private static final long TIMEOUT_MS = 10_000;

  private final KafkaSubscription subscription;
  private final TopicAdmin admin;
  private final ControlLog log;
  private final TopicInfo topic;
  private final String name;

  InterventionWriter(KafkaSubscription subscription) {
    this.subscription = subscription;
    this.admin = subscription.admin();
    this.log = subscription.log();
    this.topic = subscription.topic();
    this.name = subscription.name();
  }

  /** Returns the state of the skip, or of each retry. It blocks. */
  List<InterventionState> apply(Intervention.Request request) {
    EventRef skip = request.skip();
    if (log.existing(name).isEmpty()) {
      return Collections.nCopies(
          skip == null ? request.retries().size() : 1, InterventionState.NO_SUBSCRIPTION);
    }
    List<InterventionState> states = skip == null ? retry(request) : List.of(skip(skip));
    log.flush();
    return states;
  }

  private InterventionState skip(EventRef event) {
    if (!isInTopic(event)) {
      return InterventionState.NO_EVENT;
    }
    int index = KafkaPartition.indexOf(event.stream());
    CommitMetadata position =
        subscription.positionIn(index, subscription.commits().get(topic.address(index)));
    if (position.state().failures().stream()
        .noneMatch(failure -> failure.hasFailed() && failure.event().number() == event.number())) {
      return InterventionState.NO_EVENT;
    }
    log.put(
        ControlLog.Kind.SKIP,
        name,
        KafkaSubscription.idOf(event),
        ControlLog.Mark.of(position.generation(), event, 0));
    return InterventionState.PENDING;
  }

  private boolean isInTopic(EventRef event) {
    int index = KafkaPartition.indexOf(event.stream());
    return index >= 0 && index < topic.size() && topic.partition(index).is(event.stream());
  }

  private List<InterventionState> retry(Intervention.Request request) {
    List<Long> starts = admin.offsets(topic.partitions(), OffsetSpec.earliest());
    if (request.applies()) {
      forgetExpiredLetters();
    }
    List<InterventionState> states = new ArrayList<>();
    int room = 0;
    for (FailureState.Retry retry : request.retries()) {
      InterventionState state = stateOf(retry, starts);
      if (request.discards()) {
        state = discard(retry, state);
      } else if (state == InterventionState.OPEN && request.applies()) {
        room = (room == 0 ? awaitRoom() : room) - 1;
        String id = KafkaSubscription.idOf(retry.letter());
        if (log.mark(ControlLog.Kind.RESOLVED, name, id) != null) {
          // The mark belongs to a lost dead letter that had the same offset.
          log.remove(ControlLog.Kind.RESOLVED, name, id);
        }
        log.put(
            ControlLog.Kind.RETRY, name, id, ControlLog.Mark.of(0, retry.event(), retry.timeMs()));
        state = InterventionState.PENDING;
      }
      states.add(state);
    }
    return states;
  }

  private InterventionState discard(FailureState.Retry retry, InterventionState state) {
    if (state != InterventionState.OPEN && state != InterventionState.PENDING) {
      return state;
    }
    subscription.resolve(retry.letter(), retry.timeMs());
    return InterventionState.RESOLVED;
  }

  private InterventionState stateOf(FailureState.Retry retry, List<Long> starts) {
    EventRef event = retry.event();
    if (isMarked(ControlLog.Kind.RESOLVED, retry)) {
      return InterventionState.RESOLVED;
    } else if (!isInTopic(event)
        || event.number() <= starts.get(KafkaPartition.indexOf(event.stream()))) {
      return InterventionState.NO_EVENT;
    }
    return isMarked(ControlLog.Kind.RETRY, retry)
        ? InterventionState.PENDING
        : InterventionState.OPEN;
  }

  private boolean isMarked(ControlLog.Kind kind, FailureState.Retry retry) {
    ControlLog.Mark mark = log.mark(kind, name, KafkaSubscription.idOf(retry.letter()));
    return mark != null && mark.isForEventAt(retry.timeMs());
  }

  /** Waits until further retries may be stored, and returns how many. */
  private int awaitRoom() {
    log.flush();
    log.catchUp();
    for (long deadlineMs = Cluster.nowMs() + TIMEOUT_MS; Cluster.nowMs() < deadlineMs; ) {
      int room = FailureState.MAX_RETRIES - subscription.pendingRetries().size();
      if (room > 0) {
        return room;
      }
      log.poll(Duration.ofMillis(100));
    }
    throw new DurableFailure(
        DurableFailure.Kind.UNAVAILABLE,
        FailureState.MAX_RETRIES
            + " dead letters already wait for their retry; repeat the request when a consumer has"
            + " handled them");
  }

  private void forgetExpiredLetters() {
    TopicInfo letters = admin.require(DeadLetterRecord.topicFor(admin.name));
    List<Long> starts = admin.offsets(letters.partitions(), OffsetSpec.earliest());
    log.marks(ControlLog.Kind.RESOLVED, name)
        .forEach(
            (id, letter) -> {
              if (letter.partition() >= starts.size()
                  || letter.offset() < starts.get(letter.partition())) {
                log.remove(ControlLog.Kind.RESOLVED, name, id);
                log.remove(ControlLog.Kind.RETRY, name, id);
              }
            });
  }
}
