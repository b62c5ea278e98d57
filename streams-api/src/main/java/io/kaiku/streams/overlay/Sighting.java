package io.kaiku.streams.overlay;

/**
 * The publication or arrival of a traced event at one peer.
 *
 * @param event the message ID in hexadecimal
 * @param topic the topic of the event
 * @param publisher the peer ID of the publisher
 * @param via the ID of the peer that delivered it first; at the publisher, its own ID
 * @param atMs the time in milliseconds since the epoch, with a fraction
 * @see OverlayMonitor#listen
 */
public record Sighting(String event, String topic, String publisher, String via, double atMs) {}
