package io.kaiku.nats.server;

/** Closes the cycle of {@link GatewayPart}. */
record GatewayWhole(GatewayPart part) {}
