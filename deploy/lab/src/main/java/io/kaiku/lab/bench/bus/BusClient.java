package io.kaiku.lab.bench.bus;

import java.util.List;
import java.util.stream.IntStream;

/** The connection of a worker process to the system that is measured. */
interface BusClient {
  /** Returns the names of the topics. The other methods take an index into this list. */
  static List<String> topicNames(int count) {
    return IntStream.range(0, count).mapToObj(index -> "bench" + index).toList();
  }

  /** Receives payloads, one at a time for each topic. */
  @FunctionalInterface
  interface Handler {
    void on(byte[] array, int offset, int size);
  }

  /** Returns the address through which other workers join. */
  String address();

  /** Publishes an event without waiting for its delivery. The client takes over the array. */
  void publish(int topic, byte[] payload);

  /** Publishes an event, and waits until the next process has acknowledged it. */
  void publishAndWait(int topic, byte[] payload);

  /** Subscribes to all topics. */
  void subscribe(Handler handler);

  /** Returns whether only circuits through border nodes connect this client to other sites. */
  default boolean hasOnlyCircuits() {
    return false;
  }

  /** Disconnects, and blocks until that is done. */
  void close() throws InterruptedException;
}
