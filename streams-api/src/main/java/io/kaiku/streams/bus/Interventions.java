package io.kaiku.streams.bus;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.manage.Intervention;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.KaikuException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Translates the requests to skip events and to retry or discard dead letters, and their results.
 */
final class Interventions {
  private static final String SKIPPING = "skipping an event";
  private static final Pattern OFFSET = Pattern.compile("[1-9][0-9]{0,17}");

  private final EventLog<?> log;

  Interventions(EventLog<?> log) {
    this.log = log;
  }

  CompletionStage<Boolean> skip(String subscription, String event) {
    if (OFFSET.matcher(event.strip()).matches()) {
      long offset = Long.parseLong(event.strip());
      return log.call(
          SKIPPING, () -> log.status().thenCompose(status -> skipAt(status, subscription, offset)));
    }
    EventRef place = parse(log.name(), event);
    return log.call(SKIPPING, () -> skipAt(subscription, place));
  }

  /**
   * Skips the blocked event at an offset. The status supplies its stream, which an offset lacks.
   */
  private CompletionStage<Boolean> skipAt(LogStatus status, String subscription, long offset) {
    if (status.keepers().stream().noneMatch(LogStatus.Keeper::reported)) {
      throw log.unavailable(
          SKIPPING, "no keeper has reported its status: " + status.keepers(), false);
    }
    if (!status.ordered()) {
      throw invalidId(
          (status.kafkaTopic().isEmpty()
                  ? Refusal.NO_OFFSETS.text()
                  : "the events of a Kafka topic with several partitions have no offsets")
              + ", and their IDs have the form PUBLISHER/EPOCH/SEQUENCE");
    }
    LogStatus.Subscription found =
        status.subscriptions().stream()
            .filter(each -> each.name().equals(subscription))
            .findFirst()
            .orElseThrow(() -> notFound(subscription));
    if (!found.reported()) {
      throw log.unavailable(
          SKIPPING, "Kafka denies access to the group of the subscription " + subscription, true);
    }
    return found.blocked().stream()
        .filter(blocked -> blocked.offset() == offset)
        .findFirst()
        .map(blocked -> skipAt(subscription, blocked.place()))
        .orElseGet(() -> CompletableFuture.completedFuture(false));
  }

  private CompletionStage<Boolean> skipAt(String subscription, EventRef place) {
    return send(new Intervention.Request(subscription, true, place, List.of()))
        .thenApply(
            states -> {
              if (states.contains(InterventionState.NO_SUBSCRIPTION)) {
                throw notFound(subscription);
              }
              return states.contains(InterventionState.PENDING);
            });
  }

  private static DurableFailure notFound(String subscription) {
    return new DurableFailure(
        DurableFailure.Kind.NOT_FOUND, "the subscription " + subscription + " does not exist");
  }

  /** What a request does with dead letters. */
  enum LetterAction {
    READ("reading the states of dead letters"),
    RETRY("retrying dead letters"),
    DISCARD("discarding dead letters");

    private final String operation;

    LetterAction(String operation) {
      this.operation = operation;
    }
  }

  /** Acts on dead letters, one subscription after the other, and returns their states. */
  CompletionStage<List<DeadLetter.State>> apply(
      LetterAction action, List<? extends Message<DeadLetter>> letters) {
    List<FailureState.Retry> retries = letters.stream().map(this::retryOf).toList();
    Map<String, List<Integer>> bySubscription =
        IntStream.range(0, letters.size())
            .boxed()
            .collect(Collectors.groupingBy(index -> letters.get(index).value().subscription()));
    var states = new DeadLetter.State[letters.size()];
    CompletionStage<?> done = CompletableFuture.completedFuture(true);
    for (var group : bySubscription.entrySet()) {
      List<Integer> indexes = group.getValue();
      var request =
          new Intervention.Request(
              group.getKey(),
              action != LetterAction.READ,
              null,
              indexes.stream().map(retries::get).toList(),
              action == LetterAction.DISCARD);
      done =
          done.thenCompose(previous -> send(request))
              .thenAccept(
                  some ->
                      IntStream.range(0, some.size())
                          .forEach(i -> states[indexes.get(i)] = stateOf(some.get(i))));
    }
    return log.translated(action.operation, done.thenApply(last -> List.of(states)));
  }

  private CompletionStage<List<InterventionState>> send(Intervention.Request request) {
    return log.backend.intervene(log.name(), request);
  }

  private FailureState.Retry retryOf(Message<DeadLetter> letter) {
    if (!letter.topic().equals(DeadLetterRecord.topicFor(log.name()))) {
      throw new KaikuException.Misconfigured(
          "letters",
          "a message of " + letter.topic() + " is no dead letter of topic " + log.name(),
          "pass it to its own topic");
    }
    return letter.value().retry();
  }

  private static EventRef parse(String topic, String event) {
    try {
      return EventRef.parse(topic, event);
    } catch (MalformedException | IllegalArgumentException e) {
      throw Causes.attach(invalidId(Causes.describe(e)), e);
    }
  }

  private static KaikuException invalidId(String cause) {
    return new KaikuException.Misconfigured(
        "event",
        "the ID of the event is invalid: " + cause,
        "copy it from the status of the subscription");
  }

  private static DeadLetter.State stateOf(InterventionState state) {
    return switch (state) {
      case OPEN -> DeadLetter.State.OPEN;
      case PENDING -> DeadLetter.State.RETRYING;
      case RESOLVED -> DeadLetter.State.RESOLVED;
      case NO_EVENT, NO_SUBSCRIPTION -> DeadLetter.State.EXPIRED;
    };
  }
}
