package io.kaiku.simkit;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class DurableHistoryCheckerTest {
  private final DurableHistoryChecker checker = new DurableHistoryChecker();

  /** Events 1 to 3 are acknowledged, 4 is refused, and the outcome of 5 is unknown. */
  @BeforeEach
  void publish() {
    events(1, 2, 3, 4, 5).forEach(checker::published);
    events(1, 2, 3).forEach(checker::acknowledged);
    events(4).forEach(checker::refused);
  }

  private static List<Event> events(long... numbers) {
    return LongStream.of(numbers).mapToObj(number -> new Event("p", number)).toList();
  }

  @Test
  void onlyEventsWithOneKeyHaveAnOrder() {
    events(2, 1).forEach(event -> checker.completed(event, ""));
    events(5, 3).forEach(event -> checker.completed(event, "key " + event.number()));
    assertThat(checker.verdict()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void countsEachFaultOfASubscription() {
    events(3, 1, 1, 4, 6, -1, (1L << 32) + 2).forEach(event -> checker.completed(event, "key"));
    checker.completed(new Event("stranger", 2), "key");
    assertThat(checker.verdict()).isEqualTo(new Verdict(3, 1, 1, 1, 5, 0));
  }

  @Test
  void aReplayNeedsAnEventOfUnknownOutcomeOnceItIsCompleted() {
    assertThat(checker.verdictOf(events(1, 2, 3))).matches(Verdict::isExactlyOnce);
    checker.completed(new Event("p", 5), "");
    assertThat(checker.verdictOf(events(1, 2, 3)).lost()).isEqualTo(1);
  }

  @Test
  void countsEachFaultOfAReplay() {
    assertThat(checker.verdictOf(events(3, 3, 1, 4, 6))).isEqualTo(new Verdict(3, 1, 1, 1, 2, 0));
  }
}
