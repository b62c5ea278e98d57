package io.kaiku.streams.observe;

import io.kaiku.streams.KaikuException;
import io.kaiku.streams.observe.BusObserver.Kind;
import io.kaiku.streams.observe.BusObserver.Operation;
import java.util.concurrent.ThreadLocalRandom;

/** Decides which of the operations without a parent begin a trace. */
record NewTraces(double share) {
  static final NewTraces ALL = new NewTraces(1);

  NewTraces {
    if (!(share >= 0 && share <= 1)) {
      throw new KaikuException.Misconfigured(
          "share", "the share of new traces is " + share, "use 0 to 1, such as 0.01 for 1 %");
    }
  }

  boolean admits(Operation operation) {
    return operation.kind() != Kind.SETTLE
        && (ThreadLocalRandom.current().nextDouble() < share || !operation.links().isEmpty());
  }

  /**
   * Returns whether the headers of an operation have its parent, if they have a context at all.
   * Those of a publish or a call count only outside a trace, because they may have been copied.
   */
  static boolean followsHeaders(Operation operation, boolean isInTrace) {
    Kind kind = operation.kind();
    return !operation.headers().isEmpty()
        && (!isInTrace || kind == Kind.PROCESS || kind == Kind.RESPOND || kind == Kind.SERVE);
  }
}
