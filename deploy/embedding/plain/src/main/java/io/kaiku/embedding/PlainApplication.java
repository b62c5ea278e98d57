package io.kaiku.embedding;

import io.kaiku.streams.bus.EventBus;

/** Exchanges events with nothing but Kaiku and its dependencies on the class path. */
public final class PlainApplication {
  private PlainApplication() {}

  public static void main(String[] args) {
    try (EventBus bus = EventBus.builder().listen(Exchange.TCP).startBlocking()) {
      Exchange.with(bus);
    }
  }
}
