package io.kaiku.records.core;

/**
 * What a stored entry is charged to.
 *
 * @param network the network of the peer that has sent it
 * @param isWriter whether that peer is the entry's writer; otherwise the entry is a copy
 */
public record Origin(String network, boolean isWriter) {}
