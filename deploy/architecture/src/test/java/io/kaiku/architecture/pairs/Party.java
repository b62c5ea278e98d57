package io.kaiku.architecture.pairs;

import java.util.function.Consumer;

/** One end of a cell. */
interface Party {
  /**
   * Starts to pass the events or requests of a topic to a consumer, and returns when it is ready
   * for them.
   */
  void receive(Mode mode, String topic, Consumer<String> consumer) throws Exception;

  /** Sends an event or a request, and returns when that has succeeded. */
  void send(Mode mode, String topic, String text) throws Exception;
}
