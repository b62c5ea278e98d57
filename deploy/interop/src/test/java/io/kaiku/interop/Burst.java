package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A batch of events from one publisher, with the payloads PREFIX-0 to PREFIX-(COUNT-1).
 *
 * @param author the peer ID that signs the events, or null if they are unsigned
 */
record Burst(String topic, String prefix, int count, @Nullable String author) {
  private static final int MAX_LISTED_MISSING = 5;
  private static final int RATE_PER_S = 300;

  /** Commands a foreign peer to publish the events. */
  void publishFrom(PeerProcess foreign) {
    foreign.command("burst " + topic + " " + count + " " + prefix + " " + RATE_PER_S);
  }

  /** Waits until the foreign peer reports that it has published all events. */
  void awaitPublished(PeerProcess foreign) {
    var burst = foreign.await("burst", is("burst"));
    if (burst.path("failed").asInt() > 0) {
      throw foreign.failed("could not publish: " + burst);
    }
  }

  /** Returns the payloads, one per line. */
  byte[] lines() {
    return names().collect(Collectors.joining("\n", "", "\n")).getBytes(StandardCharsets.UTF_8);
  }

  /** Waits until the subscriber has received all events, and then calls {@link #check}. */
  void awaitAll(PeerProcess subscriber) {
    Set<String> missing = names().collect(Collectors.toCollection(LinkedHashSet::new));
    int seen = 0;
    while (!missing.isEmpty()) {
      var newEvents = subscriber.eventsFrom(seen, PeerProcess.TIMEOUT);
      if (newEvents.isEmpty()) {
        throw subscriber.failed(
            String.format(
                Locale.ROOT,
                "is missing %d of %d events: %s%s",
                missing.size(),
                count,
                missing.stream().limit(MAX_LISTED_MISSING).collect(Collectors.joining(", ")),
                missing.size() > MAX_LISTED_MISSING ? ", …" : ""));
      }
      seen += newEvents.size();
      newEvents.forEach(event -> missing.remove(event.path("data").asText()));
    }
    check(subscriber);
  }

  /** Checks that each event received so far arrived once, with the right topic, size and author. */
  void check(PeerProcess subscriber) {
    Map<String, Integer> deliveries = new LinkedHashMap<>();
    for (var event : subscriber.events(this::belongsToBurst)) {
      var data = event.path("data").asText();
      if (deliveries.merge(data, 1, Integer::sum) > 1) {
        throw subscriber.failed("received a duplicate: " + event);
      }
      if (event.path("bytes").asInt() != data.length()
          || !event.path("topic").asText().equals(topic)) {
        throw subscriber.failed("received an event with the wrong topic or size: " + event);
      }
      var from = event.path("from");
      if (author == null ? !from.isNull() : !from.asText().equals(author)) {
        throw subscriber.failed("received an event whose author is not " + author + ": " + event);
      }
    }
  }

  private boolean belongsToBurst(JsonNode event) {
    return is("message").test(event) && event.path("data").asText().startsWith(prefix + "-");
  }

  private Stream<String> names() {
    return IntStream.range(0, count).mapToObj(i -> prefix + "-" + i);
  }
}
