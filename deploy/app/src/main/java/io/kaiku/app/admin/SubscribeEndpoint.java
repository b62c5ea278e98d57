package io.kaiku.app.admin;

import io.kaiku.app.peer.EventFormat;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.util.List;

/**
 * Subscribes to a topic for as long as a client is connected, and streams the events and gaps to it
 * as server-sent events. The events of a slow client stay in the subscription's bounded buffer.
 */
final class SubscribeEndpoint {
  private static final int KEEP_ALIVE_S = 10;

  private final EventBus bus;
  private final EventStreams streams =
      new EventStreams(KEEP_ALIVE_S, "subscribed; close one, or use kaiku sub");

  SubscribeEndpoint(EventBus bus) {
    this.bus = bus;
  }

  void serve(HttpCall call) {
    var subjects = call.parameters().all("subject");
    streams.serve(call, client -> subscribe(call.variable(), subjects, client));
  }

  private Runnable subscribe(String topic, List<String> subjects, EventStreams.Client client) {
    var consumer = bus.topic(topic, Codec.bytes()).consumer();
    for (var pattern : subjects) {
      consumer = consumer.subject(pattern);
    }
    var subscription =
        consumer
            .onMissed(count -> client.send("missed", EventFormat.missed(topic, count)))
            .start(message -> client.send("message", EventFormat.message(message)));
    var unused =
        subscription
            .ended()
            .whenComplete(
                (done, failure) -> {
                  if (failure == null) {
                    client.end();
                  } else {
                    client.endWith(failure);
                  }
                });
    return subscription::close;
  }
}
