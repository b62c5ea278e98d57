package io.kaiku.streams.bus;

import java.time.Instant;

/**
 * An event.
 *
 * @param topic its topic
 * @param from the PeerId of the publisher. A signature proves it in signed topics, the default. In
 *     hop-by-hop topics it is unverified: any member of the network can forge it. In unsigned
 *     topics it is empty. {@link io.kaiku.streams.topic.Topic#signaturePolicy} tells which applies.
 * @param dataCentre the data centre that the peer named by {@code from} has announced; empty if it
 *     is not known
 * @param receivedAt when it was received here
 * @param value the event itself
 * @param missed how many events this subscriber missed directly before this one
 */
public record Event<T>(
    String topic, String from, String dataCentre, Instant receivedAt, T value, long missed)
    implements Delivery<T> {}
