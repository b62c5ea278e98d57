package io.kaiku.lab.bench.durable;

import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * The connection of a worker process to one ordered, stored topic of the system that is measured.
 */
interface LogClient {
  String TOPIC = "bench";

  /** Receives payloads, one at a time for each key. */
  @FunctionalInterface
  interface Handler {
    void on(byte[] array, int offset, int size);
  }

  /** Creates the topic if the system needs that, and prepares to publish. */
  void createTopic() throws Exception;

  /**
   * Publishes separate events without waiting. The client takes over the arrays.
   *
   * @return a stage that completes when the last event is acknowledged
   */
  CompletionStage<?> publish(List<byte[]> payloads);

  /**
   * Returns how many of the acknowledged events all servers have stored. The rivals get the benefit
   * of the doubt.
   */
  default long storedByAll(long acknowledged) {
    return acknowledged;
  }

  /**
   * Creates a named subscription, whose position the servers store, and reads from the beginning.
   */
  void subscribe(String name, Handler handler) throws Exception;
}
