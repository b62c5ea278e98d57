package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.EventReplay;
import io.kaiku.streams.bus.Message;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/** Streams the stored events or the dead letters of a topic as server-sent events. */
final class ReplayEndpoint {
  private static final int KEEP_ALIVE_S = 10;

  private final EventStreams streams = new EventStreams(KEEP_ALIVE_S, "replaying; close one");

  void serveEvents(HttpCall call, DurableTopic<Bytes> topic) {
    serve(call, topic, "subject", "message", DurableFormat::message);
  }

  /** The subject of a dead letter is the name of its subscription. */
  void serveDeadLetters(HttpCall call, DurableTopic<Bytes> topic) {
    serve(call, topic.deadLetters(), "subscription", "deadLetter", LogFormat::deadLetter);
  }

  private <T> void serve(
      HttpCall call,
      EventLog<T> log,
      String filter,
      String event,
      Function<Message<T>, JsonFields> format) {
    long limit = call.parameters().number("limit", 1, Integer.MAX_VALUE).orElse(Long.MAX_VALUE);
    EventReplay<T> replay = replayOf(call, log, filter);
    streams.serve(
        call,
        client -> {
          var sent = new AtomicLong();
          var done =
              replay
                  .onMissed(count -> client.send("missed", EventFormat.missed(log.name(), count)))
                  .forEach(
                      message -> {
                        client.send(event, format.apply(message));
                        if (sent.incrementAndGet() == limit) {
                          client.endWith(null);
                        }
                      })
                  .toCompletableFuture();
          var unused = done.whenComplete((result, failure) -> client.endWith(failure));
          return () -> done.cancel(false);
        });
  }

  private static <T> EventReplay<T> replayOf(HttpCall call, EventLog<T> log, String filter) {
    // Only a dead letter can be unreadable. Any reader can write one, and must not hide the rest.
    EventReplay<T> replay = log.replay(DurableFormat.start(call)).onUnreadable(skipped -> {});
    for (String pattern : call.parameters().all(filter)) {
      replay = replay.subject(pattern);
    }
    return call.parameters().flag("follow") ? replay.following() : replay;
  }
}
