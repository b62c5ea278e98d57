package io.kaiku.streams.internal;

import io.kaiku.kernel.bytes.Bytes;

/**
 * An encoded event that is about to be published.
 *
 * @param attributes the encoded key, subject and headers
 * @param traced whether the publisher requests a trace
 */
public record OutgoingEvent(Bytes attributes, Bytes payload, boolean traced) {}
