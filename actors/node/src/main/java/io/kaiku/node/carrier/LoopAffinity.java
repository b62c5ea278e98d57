package io.kaiku.node.carrier;

import io.kaiku.kernel.net.Connection;
import io.kaiku.node.concurrent.ActorThreads;
import java.util.concurrent.Executor;

/**
 * Implemented by the {@link LinkCodec} of an actor that may handle small messages and
 * acknowledgements on event loops; see {@link io.kaiku.node.concurrent.ActorThreads}.
 */
@FunctionalInterface
public interface LoopAffinity {
  /**
   * The size of the largest message that is handled on an event loop. Larger ones gain more from
   * running on a second processor.
   */
  int MAX_BYTES = 8 << 10;

  /** Returns whether the actor may run on an event loop that has input for it. Thread-safe. */
  boolean mayRunOn(Executor loop);

  /**
   * Runs {@code tell}, which sends an input to the codec's actor. If the input is small and the
   * codec allows it, an idle actor handles the input on the connection's event loop.
   */
  static void pass(LinkCodec<?> codec, Connection from, int bytes, Runnable tell) {
    if (bytes <= MAX_BYTES
        && codec instanceof LoopAffinity affinity
        && affinity.mayRunOn(from.loop())) {
      ActorThreads.send(from.loop(), tell);
    } else {
      tell.run();
    }
  }
}
