package io.kaiku.streams.internal.spi;

/** Marks a durable handler whose failed events count as unacknowledged until they are finished. */
public interface CountsFailed {}
