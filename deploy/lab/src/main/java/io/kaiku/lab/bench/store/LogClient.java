package io.kaiku.lab.bench.store;

import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * The connection of a worker process to the ordered, stored topics of the system that is measured.
 */
interface LogClient {
  /** Receives payloads, one at a time for each key of a topic. */
  @FunctionalInterface
  interface Handler {
    void on(int topic, byte[] array, int offset, int size);
  }

  /** Creates the topics if the system needs that, and prepares to publish. */
  void createTopics() throws Exception;

  /**
   * Publishes separate events without waiting. The client takes over the arrays.
   *
   * @return a stage that completes when the last event is acknowledged
   */
  CompletionStage<?> publish(int topic, List<byte[]> payloads);

  /**
   * Returns how many of the acknowledged events all servers have stored. The rivals get the benefit
   * of the doubt.
   */
  default long storedByAll(long acknowledged) {
    return acknowledged;
  }

  /**
   * Creates a named subscription of each topic, whose position the servers store, and reads from
   * the beginning.
   */
  void subscribe(String name, Handler handler) throws Exception;

  default KeyValues tables() {
    throw new UnsupportedOperationException("this system has no tables");
  }
}
