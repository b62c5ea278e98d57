package io.kaiku.embedding;

import io.kaiku.streams.bus.EventBus;

/** Exchanges events over QUIC and over TLS, which both load native libraries from the jar. */
public final class ShadedApplication {
  private ShadedApplication() {}

  public static void main(String[] args) {
    try (EventBus bus = EventBus.builder().listen(Exchange.QUIC).startBlocking()) {
      Exchange.with(bus);
    }
    try (EventBus bus = EventBus.builder().listen(Exchange.TCP).startBlocking()) {
      Exchange.with(bus, "kaiku.netty.security = [tls]");
    }
  }
}
