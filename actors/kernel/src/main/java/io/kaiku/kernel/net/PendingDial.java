package io.kaiku.kernel.net;

import java.util.concurrent.CompletionStage;

/** A dial in progress, which can be cancelled. */
public interface PendingDial {

  /**
   * Returns a stage that completes with the upgraded connection, or fails with a {@link
   * TransportException} that identifies the failed step. The caller owns the connection, and must
   * call {@link Connection#accept} and eventually {@link Connection#close}.
   */
  CompletionStage<Connection> connection();

  /**
   * Returns a stage like {@link #connection}, which already completes while that connection is
   * {@linkplain Connection#isEarly early}.
   */
  default CompletionStage<Connection> early() {
    return connection();
  }

  /**
   * Cancels the dial and releases its socket, timers and handshake state. {@link #connection()}
   * fails with {@link TransportException.Cancelled}. Has no effect if the dial has already
   * completed or been cancelled.
   */
  void cancel();
}
