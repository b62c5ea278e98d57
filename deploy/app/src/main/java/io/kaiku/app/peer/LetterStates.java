package io.kaiku.app.peer;

import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.Message;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;

/**
 * Looks up the states of dead letters for one listing, which must also work while the keepers
 * cannot report them. Not thread-safe.
 */
public final class LetterStates {
  private static final long TIMEOUT_S = 5;

  private final DurableTopic<?> topic;
  private boolean hasFailed;

  public LetterStates(DurableTopic<?> topic) {
    this.topic = topic;
  }

  /**
   * Passes on each letter with the name of its state. After one failure, that is "unknown" without
   * a further wait.
   */
  public void forEach(
      List<Message<DeadLetter>> letters, BiConsumer<Message<DeadLetter>, String> action) {
    List<DeadLetter.State> states = hasFailed ? List.of() : request(letters);
    hasFailed |= states.size() < letters.size();
    for (int i = 0; i < letters.size(); i++) {
      action.accept(
          letters.get(i), hasFailed ? "unknown" : states.get(i).name().toLowerCase(Locale.ROOT));
    }
  }

  private List<DeadLetter.State> request(List<Message<DeadLetter>> letters) {
    return topic
        .deadLetterStates(letters)
        .toCompletableFuture()
        .orTimeout(TIMEOUT_S, TimeUnit.SECONDS)
        .exceptionally(failure -> List.of())
        .join();
  }
}
