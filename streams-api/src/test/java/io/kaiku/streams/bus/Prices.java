package io.kaiku.streams.bus;

import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** The table of the tests. */
final class Prices {
  private Prices() {}

  static Table<Integer> of(EventBus bus) {
    return bus.table("prices", Codec.json(Integer.class));
  }

  /** Writes the key "hot" until the keepers have deleted the events that exist now. */
  static void overwriteUntilCleaned(EventBus bus) {
    Table<Integer> padded = of(bus).withHeaders(Map.of("padding", "x".repeat(15_000)));
    List<Message<Integer>> events = Orders.messagesOf(padded.log());
    long last = events.getLast().offset();
    Wait.until(
        "the table is cleaned",
        () -> {
          IntStream.range(0, 20).mapToObj(i -> padded.put("hot", i)).toList().forEach(Wait::value);
          List<Long> offsets = new ArrayList<>();
          Wait.value(
              padded
                  .log()
                  .replay(Start.beginning())
                  .onMissed(count -> {})
                  .forEach(event -> offsets.add(event.offset())));
          return offsets.isEmpty() || offsets.getFirst() > last;
        });
  }
}
