package io.kaiku.services.call;

import io.kaiku.services.core.CallFrame;
import java.util.concurrent.CompletableFuture;

/** One end of a multiplexed call, which has one {@link CallFrame} in each direction. */
abstract class UnaryChannel extends CallChannel {
  /** Completes when the server has sent its response, or the caller no longer expects one. */
  final CompletableFuture<Void> answered = new CompletableFuture<>();

  @Override
  final boolean hasRoom() {
    return true;
  }

  @Override
  final boolean isReusable() {
    return false;
  }

  @Override
  final void finish() {
    // The only frame of a direction also ends it.
  }

  @Override
  final void whenClosed(Runnable action) {
    var unused = answered.thenRun(action);
  }
}
