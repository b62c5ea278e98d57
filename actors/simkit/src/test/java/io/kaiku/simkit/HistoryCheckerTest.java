package io.kaiku.simkit;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.HistoryChecker.Subscriber;
import io.kaiku.simkit.HistoryChecker.Verdict;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HistoryCheckerTest {

  private final HistoryChecker checker = new HistoryChecker();

  /**
   * Plays a history in which {@code 3} is an event of a, {@code b3} one of b, and {@code -2} a
   * report.
   */
  private Subscriber play(Subscriber subscriber, String history) {
    for (String step : history.split(" ")) {
      int number = Integer.parseInt(step.replace("b", ""));
      if (number < 0) {
        subscriber.missed(-number);
      } else {
        subscriber.delivered(step.startsWith("b") ? "b" : "a", number, 100 + number);
      }
    }
    return subscriber;
  }

  private HistoryChecker.Publisher publish(String name, int events) {
    HistoryChecker.Publisher publisher = checker.publisher(name);
    for (int i = 1; i <= events; i++) {
      assertThat(publisher.published(100 + i)).isEqualTo(i);
    }
    return publisher;
  }

  @ParameterizedTest
  @CsvSource({
    // history, lost, over-reported, duplicated, reordered, invented, unannounced
    "1 2 3 4 5,       0, 0, 0, 0, 0, 0",
    "1 -2 4 5,        0, 0, 0, 0, 0, 0",
    "-1 2 3 -2,       0, 0, 0, 0, 0, 0",
    "1 2 3 4,         1, 0, 0, 0, 0, 0",
    "2 3 4 5,         1, 0, 0, 0, 0, 1",
    "1 -1 4 5,        1, 0, 0, 0, 0, 1",
    "1 -3 4 5,        0, 1, 0, 0, 0, 0",
    "1 4 -2 5,        0, 0, 0, 0, 0, 1",
    "1 2 2 3 4 5,     0, 0, 1, 0, 0, 0",
    "1 3 2 4 5,       0, 0, 0, 1, 0, 1",
    "1 -1 3 2 4 5,    0, 1, 0, 1, 0, 0",
    "1 2 3 4 5 6,     0, 0, 0, 0, 1, 0",
    "1 2 3 4 5 b1,    0, 0, 0, 0, 1, 0"
  })
  void countsEachKindOfFault(
      String history,
      long lost,
      long over,
      long duplicated,
      long reordered,
      long invented,
      long unannounced) {
    publish("a", 5);

    Verdict verdict = play(checker.subscriber("s"), history).verdict();

    assertThat(
            List.of(
                verdict.lost(),
                verdict.overReported(),
                verdict.duplicated(),
                verdict.reordered(),
                verdict.invented(),
                verdict.unannounced()))
        .containsExactly(lost, over, duplicated, reordered, invented, unannounced);
    assertThat(verdict.isCorrect())
        .isEqualTo(lost + over + duplicated + reordered + invented + unannounced == 0);
    assertThat(verdict.isComplete()).isEqualTo(history.equals("1 2 3 4 5"));
  }

  @Test
  void anAlteredEventIsNotCountedAsDelivered() {
    publish("a", 1);
    Subscriber subscriber = checker.subscriber("s");

    subscriber.delivered("a", 1, 7);

    assertThat(subscriber.verdict())
        .extracting(Verdict::invented, Verdict::lost)
        .containsExactly(1L, 1L);
  }

  @Test
  void publishersMayInterleaveAndShareReports() {
    publish("a", 3);
    publish("b", 3);

    assertThat(play(checker.subscriber("s"), "b1 1 -2 3 b3").verdict().isCorrect()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"4 5, true", "2 3 4 5, true", "5, false", "2 4 5, false"})
  void aLateSubscriberMayStartEarlierButNotLater(String history, boolean complete) {
    publish("a", 5);
    Subscriber subscriber = checker.subscriber("s");
    subscriber.joinedAfter("a", 3);

    assertThat(play(subscriber, history).verdict().isComplete()).isEqualTo(complete);
  }

  @Test
  void subscribersOfAKilledPublisherMustEndWithTheSameEvents() {
    publish("a", 5).killed();
    play(checker.subscriber("ahead"), "1 2 3");
    play(checker.subscriber("behind"), "1 2");

    assertThat(checker.verdicts()).extracting(Verdict::lost).containsExactly(0L, 1L);
  }
}
