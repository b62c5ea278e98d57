package io.kaiku.streams.internal;

/** Marks a durable handler whose failed events count as unacknowledged until they are finished. */
public interface CountsFailed {}
