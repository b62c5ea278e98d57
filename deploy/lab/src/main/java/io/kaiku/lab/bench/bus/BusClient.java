package io.kaiku.lab.bench.bus;

/** The connection of a worker process to one topic of the system that is measured. */
interface BusClient {
  String TOPIC = "bench";

  /** Receives payloads, one at a time. */
  @FunctionalInterface
  interface Handler {
    void on(byte[] array, int offset, int size);
  }

  /** Returns the address through which other workers join. */
  String address();

  /** Publishes an event without waiting for its delivery. The client takes over the array. */
  void publish(byte[] payload);

  void subscribe(Handler handler);

  /** Disconnects, and blocks until that is done. */
  void close() throws InterruptedException;
}
