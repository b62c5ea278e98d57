package io.kaiku.nats.server;

/** Violates the rule against cycles of classes. */
record GatewayPart(GatewayWhole whole) {}
