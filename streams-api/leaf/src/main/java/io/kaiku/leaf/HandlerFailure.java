package io.kaiku.leaf;

import java.io.IOException;

/** A handler of the application has thrown, which another uplink server would not change. */
final class HandlerFailure extends IOException {
  private static final long serialVersionUID = 1;

  HandlerFailure(Exception cause) {
    super("the handler has thrown " + cause, cause);
    if (cause instanceof InterruptedException) {
      Thread.currentThread().interrupt();
    }
  }
}
