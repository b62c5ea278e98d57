package io.kaiku.lab.bench.suite;

import io.kaiku.lab.bench.libp2p.Contender;

/** A system with which the {@link Suite} compares Kaiku. */
enum Rival {
  GO("go", "go-libp2p"),
  RUST("rust", "rust-libp2p"),
  NETTY(Contender.FLOOR, "plain Netty"),
  NATS("nats", "NATS"),
  PEKKO("pekko", "Pekko"),
  ZENOH("zenoh", "Zenoh"),
  GRPC("grpc", "grpc-java"),
  JETSTREAM("nats", "JetStream"),
  KAFKA("kafka", "Kafka");

  private final String label;
  private final String title;

  Rival(String label, String title) {
    this.label = label;
    this.title = title;
  }

  /** Returns the name in {@code --against} and in JSON. */
  String label() {
    return label;
  }

  /** Returns whether it counts in ratios and targets, instead of only being shown. */
  boolean isRated() {
    return this != ZENOH;
  }

  /** Returns the name in tables. */
  String title() {
    return title;
  }
}
