package io.kaiku.streams.internal.spi;

/**
 * Marks the durable handler of a gateway. Its failed events count as unacknowledged until they are
 * finished, and it takes whatever subjects its existing subscription has.
 */
public interface GatewayHandler {}
