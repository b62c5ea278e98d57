package io.kaiku.simkit;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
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
  void anEventFollowsThoseThatWereAcknowledgedBeforeItWasPublished() {
    var later = new Event("q", 1);
    checker.requireTopicOrder();
    checker.published(later);
    events(5).forEach(checker::acknowledged);
    List<Event> replay = new ArrayList<>(events(1, 2, 3, 5));
    replay.add(3, later);
    assertThat(checker.verdictOf(replay)).matches(Verdict::isExactlyOnce);

    Collections.swap(replay, 2, 3);
    replay.forEach(event -> checker.completed(event, "key"));
    assertThat(List.of(checker.verdict(), checker.verdictOf(replay)))
        .containsOnly(new Verdict(4, 0, 0, 1, 0, 0));
  }

  @Test
  void exactlyOneEventStandsForItsId() {
    checker.published(new Event("p", 6), new Event("p", 5));
    checker.acknowledged(new Event("p", 6));

    assertThat(checker.verdictOf(events(1, 2, 3)).lost()).isEqualTo(1);
    assertThat(checker.verdictOf(events(1, 2, 3, 5))).matches(Verdict::isExactlyOnce);
    assertThat(checker.verdictOf(events(1, 2, 3, 5, 6)).duplicated()).isEqualTo(1);
  }

  @Test
  @Tag("long")
  void findsOneSwapAmongAMillionEvents() {
    var large = new DurableHistoryChecker();
    large.requireTopicOrder();
    List<String> publishers = IntStream.range(0, 100).mapToObj(i -> "p" + i).toList();
    List<Event> replay = new ArrayList<>();
    for (int offset = 1; offset <= 1_000_000; offset++) {
      replay.add(new Event(publishers.get(offset % 100), offset / 100));
      large.published(replay.getLast());
      large.acknowledged(replay.getLast(), offset, false);
      large.read(replay.getLast(), "", offset);
    }
    Collections.swap(replay, 500_000, 500_001);

    assertThat(large.verdictOf(replay)).isEqualTo(new Verdict(1_000_000, 0, 0, 1, 0, 0));
  }

  @Test
  void countsEachFaultOfAReplay() {
    assertThat(checker.verdictOf(events(3, 3, 1, 4, 6))).isEqualTo(new Verdict(3, 1, 1, 1, 2, 0));
  }
}
