package io.kaiku.streams.bus;

import java.time.Instant;

/**
 * A received event and its metadata.
 *
 * @param <T> the event type
 * @param topic the name of the topic
 * @param from the peer ID of the publisher. A signature proves it in signed topics, the default. In
 *     hop-by-hop topics it is unverified: any member of the network can forge it. In unsigned
 *     topics it is empty. {@link io.kaiku.streams.topic.Topic#signaturePolicy} returns the policy.
 * @param dataCentre the data centre that the peer named by {@code from} has announced; empty if it
 *     is not known
 * @param receivedAt when this service received it
 * @param value the decoded event
 * @param missed the number of events that this subscriber missed since the previous event
 */
public record Event<T>(
    String topic, String from, String dataCentre, Instant receivedAt, T value, long missed)
    implements Delivery<T> {}
