package io.kaiku.streams.bus;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.client.Intervention;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.streams.KaikuException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Translates the requests to skip events and to retry dead letters, and their results. */
final class Interventions {
  private final EventLog<?> log;

  Interventions(EventLog<?> log) {
    this.log = log;
  }

  CompletionStage<Boolean> skip(String subscription, String event) {
    var request = new Intervention.Request(subscription, true, parse(log.name(), event), List.of());
    return log.call(
        "skipping an event",
        () ->
            send(request)
                .thenApply(
                    states -> {
                      if (states.contains(InterventionState.NO_SUBSCRIPTION)) {
                        throw new DurableFailure(
                            DurableFailure.Kind.NOT_FOUND,
                            "the subscription " + subscription + " does not exist");
                      }
                      return states.contains(InterventionState.PENDING);
                    }));
  }

  /** Retries dead letters, one subscription after the other, or only reads their states. */
  CompletionStage<List<DeadLetter.State>> retry(
      List<? extends Message<DeadLetter>> letters, boolean applies) {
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
              group.getKey(), applies, null, indexes.stream().map(retries::get).toList());
      done =
          done.thenCompose(previous -> send(request))
              .thenAccept(
                  some ->
                      IntStream.range(0, some.size())
                          .forEach(i -> states[indexes.get(i)] = stateOf(some.get(i))));
    }
    return log.translated(
        applies ? "retrying dead letters" : "reading the states of dead letters",
        done.thenApply(last -> List.of(states)));
  }

  private CompletionStage<List<InterventionState>> send(Intervention.Request request) {
    return log.runtime.module().intervene(log.name(), request);
  }

  private FailureState.Retry retryOf(Message<DeadLetter> letter) {
    if (!letter.topic().equals(DeadLetterRecord.topicFor(log.name()))) {
      throw new KaikuException.Misconfigured(
          "letters",
          "a message of " + letter.topic() + " is no dead letter of topic " + log.name(),
          "pass it to its own topic");
    }
    return letter
        .value()
        .retryAt(
            parse(letter.topic(), letter.from() + "/" + letter.epoch() + "/" + letter.sequence()));
  }

  private static EventRef parse(String topic, String event) {
    try {
      return EventRef.parse(topic, event);
    } catch (MalformedException | IllegalArgumentException e) {
      throw new KaikuException.Misconfigured(
          "event",
          "the ID of the event is invalid: " + e.getMessage(),
          "copy it from the status of the subscription");
    }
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
