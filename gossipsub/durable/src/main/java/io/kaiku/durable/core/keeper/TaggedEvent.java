package io.kaiku.durable.core.keeper;

/** An event with the name of its topic, or that of the group. */
public record TaggedEvent(String topic, KeeperEvent event) {}
