package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.LetterSelection;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.BlockedEvent;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.LogStatus;
import java.util.ArrayList;
import java.util.List;

/** Lists the blocked events of a topic, skips them, and retries dead letters. */
final class RecoveryEndpoint {
  private final BlockingRequests retries = new BlockingRequests("retries of dead letters");

  void listBlocked(HttpCall call, EventLog<?> log) {
    String name = call.parameters().single("subscription");
    call.respondWith(log.status().thenApply(status -> blockedIn(status, name)));
  }

  private static JsonFields blockedIn(LogStatus status, String name) {
    if (status.keepers().stream().noneMatch(LogStatus.Keeper::reported)) {
      throw new DurableException(
          "no keeper has reported the subscriptions: " + status.keepers(), "check the keepers");
    }
    var chosen =
        status.subscriptions().stream()
            .filter(subscription -> name.isEmpty() || subscription.name().equals(name))
            .toList();
    if (chosen.isEmpty() && !name.isEmpty()) {
      throw new HttpCall.NotFound("the subscription " + name + " does not exist");
    } else if (!name.isEmpty() && !chosen.getFirst().reported()) {
      throw new DurableException(
          "Kafka denies access to the group of the subscription " + name,
          "allow this client to Describe that group",
          true);
    }
    List<JsonFields> blocked = new ArrayList<>();
    for (LogStatus.Subscription subscription : chosen) {
      for (BlockedEvent event : subscription.blocked()) {
        blocked.add(LogFormat.withBlocked(JsonFields.document(), subscription.name(), event));
      }
    }
    return JsonFields.document().put("blocked", blocked);
  }

  void skip(HttpCall call, EventLog<?> log) {
    String event = call.parameters().single("event");
    if (event.isEmpty()) {
      throw new IllegalArgumentException(
          "a skip needs the parameter event, which is the id of a blocked event");
    }
    call.respondWith(
        log.skip(call.variable(1), event)
            .thenApply(
                isStored -> {
                  if (!isStored) {
                    throw new HttpCall.Rejected(
                        409,
                        "the event is not blocked; it may have been handled or given up meanwhile");
                  }
                  return JsonFields.document();
                }));
  }

  void retry(HttpCall call, DurableTopic<Bytes> topic) {
    apply(topic::retryDeadLetters, call, topic);
  }

  void discard(HttpCall call, DurableTopic<Bytes> topic) {
    apply(topic::discardDeadLetters, call, topic);
  }

  private void apply(LetterSelection.Action action, HttpCall call, DurableTopic<Bytes> topic) {
    List<String> ids = call.parameters().all("letter");
    if (ids.isEmpty() == call.parameters().single("from").isEmpty()) {
      throw new IllegalArgumentException(
          "select the dead letters with either letter or from; from=beginning selects all");
    }
    var selection = new LetterSelection(call.variable(1), ids, DurableFormat.start(call));
    retries.serve(
        call,
        () -> {
          var replay = topic.deadLetters().replay(selection.start()).onUnreadable(skipped -> {});
          var counts = selection.apply(action, replay);
          if (!ids.isEmpty() && counts.isEmpty()) {
            throw new HttpCall.NotFound(selection.describeMissing());
          }
          return LogFormat.withRetries(JsonFields.document(), counts)
              .put("notFound", selection.missing());
        });
  }
}
