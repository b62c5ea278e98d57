package io.kaiku.app.peer;

import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.EventReplay;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;

/**
 * The dead letters that a user has selected, by their IDs or by a start. It serves one replay, and
 * its methods block.
 */
public final class LetterSelection {
  private static final int PORTION_LETTERS = 256;
  private static final int PORTION_BYTES = 4 << 20;
  private static final int MAX_EXPIRED_IDS = 20;

  private final String subscription;
  private final boolean isById;
  private final Set<String> missing;
  private final Start start;
  private final List<Message<DeadLetter>> portion = new ArrayList<>();
  private final List<String> expired = new ArrayList<>();
  private long portionBytes;

  /** Retries or discards dead letters, and returns their states. */
  @FunctionalInterface
  public interface Action {
    CompletionStage<List<DeadLetter.State>> apply(List<Message<DeadLetter>> letters);
  }

  /**
   * Creates a selection.
   *
   * @param subscription the subscription, or an empty string for all
   * @param from applies if there are no IDs
   * @throws IllegalArgumentException if an ID is malformed
   */
  public LetterSelection(String subscription, List<String> ids, Start from) {
    this.subscription = subscription;
    this.isById = !ids.isEmpty();
    this.missing = new TreeSet<>(ids);
    this.start =
        ids.stream()
            .map(LogFormat::timeOfLetter)
            .min(Comparator.naturalOrder())
            .map(Start::at)
            .orElse(from);
  }

  public boolean isById() {
    return isById;
  }

  /** Returns where the replay must start. */
  public Start start() {
    return start;
  }

  /**
   * Passes on the selected letters in bounded portions, until the handler returns false. If the
   * replay fails, the handler first receives what was read.
   */
  public void forEachPortion(
      EventReplay<DeadLetter> replay, Predicate<List<Message<DeadLetter>>> handler) {
    try {
      Replays.forEachWhile(
          subscription.isEmpty() ? replay : replay.subject(subscription),
          letter -> {
            if (matchesSubscription(letter)
                && (!isById || missing.remove(LogFormat.idOf(letter)))) {
              portion.add(letter);
              portionBytes += letter.value().bytes().size();
            }
            boolean hasRoom = portion.size() < PORTION_LETTERS && portionBytes < PORTION_BYTES;
            return (hasRoom || flush(handler)) && !(isById && missing.isEmpty());
          });
    } finally {
      flush(handler);
    }
  }

  /** The replay filters by subject, but a retry acts on the subscription in the payload. */
  private boolean matchesSubscription(Message<DeadLetter> letter) {
    return subscription.isEmpty() || letter.subject().equals(letter.value().subscription());
  }

  private boolean flush(Predicate<List<Message<DeadLetter>>> handler) {
    var letters = List.copyOf(portion);
    portion.clear();
    portionBytes = 0;
    return letters.isEmpty() || handler.test(letters);
  }

  /** Retries or discards the selected letters, and returns how many are then in each state. */
  public Map<DeadLetter.State, Long> apply(Action action, EventReplay<DeadLetter> replay) {
    Map<DeadLetter.State, Long> counts = new EnumMap<>(DeadLetter.State.class);
    forEachPortion(
        replay,
        letters -> {
          List<DeadLetter.State> states = ApiStages.join(action.apply(letters));
          for (int i = 0; i < states.size(); i++) {
            counts.merge(states.get(i), 1L, Long::sum);
            if (states.get(i) == DeadLetter.State.EXPIRED && expired.size() < MAX_EXPIRED_IDS) {
              expired.add(LogFormat.idOf(letters.get(i)));
            }
          }
          return true;
        });
    return counts;
  }

  /** Returns the IDs of the first letters that a retry has found expired. */
  public List<String> firstExpired() {
    return List.copyOf(expired);
  }

  /** Returns the IDs that the replay has not found. */
  public List<String> missing() {
    return List.copyOf(missing);
  }

  public String describeMissing() {
    return "the subscription " + subscription + " has no dead letter " + String.join(", ", missing);
  }
}
