package io.kaiku.nats.server;

import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;

/** The subscription of a consumer, as its keepers have reported it. */
record StoredConsumer(
    StreamConfig stream,
    DurableTopic<Bytes> topic,
    Definition definition,
    ConsumerConfig config,
    Sequences sequences,
    long lag,
    long floor) {
  ConsumerKey key() {
    return ConsumerKey.durable(topic.name(), definition.name());
  }
}
