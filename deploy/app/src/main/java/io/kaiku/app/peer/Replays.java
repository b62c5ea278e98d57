package io.kaiku.app.peer;

import io.kaiku.streams.bus.EventReplay;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.internal.flow.Blocking;
import java.util.concurrent.CancellationException;
import java.util.function.Predicate;

/** Runs replays for callers that block. */
public final class Replays {
  private Replays() {}

  /** Runs a replay until it ends or the handler returns false. */
  public static <T> void forEachWhile(EventReplay<T> replay, Predicate<Message<T>> handler) {
    try {
      var unused =
          Blocking.join(
              replay.forEach(
                  message -> {
                    if (!handler.test(message)) {
                      throw new CancellationException();
                    }
                  }));
    } catch (CancellationException e) {
      // The handler has ended the replay.
    }
  }
}
