package io.kaiku.app.demo;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;

/**
 * A handler that fails for one payment, so that the web console has an event to skip and to retry.
 * Not thread-safe.
 */
final class FailingHandler implements MessageHandler<Bytes> {
  static final String SUBSCRIPTION = "billing";

  private static final Bytes PAYMENT = Bytes.utf8("7");

  private int firstAttempts;

  @Override
  public void on(Message<Bytes> message) {
    if (message.value().equals(PAYMENT)) {
      // The retry of its dead letter counts the attempts anew, and succeeds.
      firstAttempts += message.attempt() == 1 ? 1 : 0;
      if (firstAttempts == 1) {
        throw new IllegalStateException(
            "the demo declines this payment; skip it, and then retry its dead letter");
      }
    }
  }
}
