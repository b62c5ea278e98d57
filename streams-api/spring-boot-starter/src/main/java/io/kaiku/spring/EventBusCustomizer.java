package io.kaiku.spring;

import io.kaiku.streams.bus.EventBusBuilder;

/** A bean that changes the builder of the bus, after the properties have been applied. */
@FunctionalInterface
public interface EventBusCustomizer {
  /** Changes the builder. */
  void customize(EventBusBuilder builder);
}
