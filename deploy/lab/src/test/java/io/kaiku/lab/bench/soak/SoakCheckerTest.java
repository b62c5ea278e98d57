package io.kaiku.lab.bench.soak;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.HistoryFile;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.LabEvent;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SoakCheckerTest {
  /** A correct round. Events 1 and 129 have the same key. */
  private static final String ROUND =
      """
      publisher-a SENT NUMBERED publisher-a # 1 0
      publisher-a SENT NUMBERED publisher-a # 2 0
      subscriber-a HANDLED NUMBERED publisher-a # 1 0
      subscriber-a HANDLED NUMBERED publisher-a # 2 0
      service-a HANDLED GROUP publisher-a # 1 0
      service-b HANDLED GROUP publisher-a # 2 0
      publisher-a SENT PLAIN publisher-a # 1 0
      subscriber-a HANDLED PLAIN publisher-a # 1 0
      publisher-a SENT DURABLE publisher-a # 1 0
      publisher-a SENT DURABLE publisher-a # 129 0
      publisher-a ACKNOWLEDGED DURABLE publisher-a # 1 0
      subscriber-a HANDLED BILLING publisher-a # 1 5
      subscriber-b HANDLED AUDIT publisher-a # 1 5
      publisher-a SENT CALL publisher-a # 1 0
      service-a HANDLED CALL publisher-a # 1 0
      publisher-a ACKNOWLEDGED CALL publisher-a # 1 0
      publisher-a SENT ENTITY publisher-a/key-0 # 2 0
      service-a HANDLED ENTITY publisher-a/key-0 # 2 5
      service-a HANDLED TABLE publisher-a/key-0 # 2 #
      publisher-a ACKNOWLEDGED ENTITY publisher-a/key-0 # 2 0
      publisher-a SENT TIMER publisher-a # 1 0
      publisher-a ACKNOWLEDGED TIMER publisher-a # 1 0
      service-b HANDLED TIMER publisher-a # 1 3
      service-a HANDLED LEADER - 0 0 5
      """;

  @TempDir private Path directory;
  @AutoClose private SoakChecker checker;
  private int round;

  @BeforeEach
  void subscribe() throws IOException {
    checker = new SoakChecker(directory);
    append("subscriber-a JOINING; subscriber-a JOINED");
    round = checker.startRound();
  }

  @Test
  void correctRoundsPassAndAreCountedBeyondTheOpenOnes() throws IOException {
    runRounds(3 * SoakChecker.OPEN_ROUNDS);

    assertThat(checker.counts())
        .containsEntry("orderedEvents", 6L * SoakChecker.OPEN_ROUNDS)
        .containsEntry("repeated", 0L);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          HANDLED NUMBERED publisher-a # 2 | numbered events at subscriber-a: 1 lost
          HANDLED NUMBERED publisher-a # 1 | after an unreported gap
          HANDLED GROUP publisher-a # 2   | group: 1 acknowledged but never handled
          HANDLED BILLING                 | billing: 1 acknowledged but never handled
          HANDLED AUDIT                   | audit: 1 acknowledged but never handled
          HANDLED CALL                    | call: 1 acknowledged but never handled
          HANDLED ENTITY                  | entity: 1 acknowledged but never handled
          HANDLED TIMER                   | timer: 1 acknowledged but never handled
          """)
  void aMissingDeliveryIsAViolationEvenOnAStalledMachine(String removed, String violation)
      throws IOException {
    append(ROUND.replaceAll(".*" + removed + ".*\n", "") + "keeper-eu STALLED");

    assertThat(checker.isSettled()).isFalse();
    assertThat(checker.takeViolations()).anyMatch(text -> text.contains(violation));
    assertThat(checker.isSettled()).as("a violation does not block later rounds").isTrue();
    assertThat(checker.takeViolations()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          subscriber-a HANDLED NUMBERED publisher-a # 1 0 | numbered events at subscriber-a: 1 repeated
          subscriber-a HANDLED NUMBERED publisher-a # 3 0 | 1 never published
          subscriber-a HANDLED NUMBERED - 0 0 0           | 1 altered
          subscriber-a HANDLED PLAIN publisher-a # 1 0   | plain events at subscriber-a: 1 repeated
          service-b HANDLED CALL publisher-a # 1 0       | call: 1 repeated
          publisher-a REFUSED CALL publisher-a # 1 0     | call: 1 handled although
          subscriber-a MISSED BILLING - 0 0 3            | billing: 3 missed
          service-a HANDLED ENTITY publisher-a/key-0 # 2 5| entity: 1 repeated
          service-b HANDLED TABLE publisher-a/key-0 # 2 #| a write was lost
          service-b HANDLED TIMER publisher-a # 1 -1     | a timer was early
          service-b HANDLED LEADER - 0 0 4               | after its successor
          """)
  void nothingExcuses(String added, String violation) throws IOException {
    append(ROUND + added + "; keeper-eu STALLED; subscriber-b KILLED; service-b KILLED");

    assertThat(checker.takeViolations()).singleElement().asString().contains(violation);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          service-a HANDLED GROUP publisher-a # 2 0        | service-b KILLED    | group: 1 repeated
          subscriber-a HANDLED BILLING publisher-a # 1 6   | subscriber-b KILLED | billing: 1 repeated
          subscriber-b HANDLED BILLING publisher-a # 129 4 | keeper-eu STALLED   | with an old token
          publisher-a FAILED CALL publisher-a # 1 0        | service-b KILLED    | call: 1 failed
          publisher-a FAILED DURABLE publisher-a # 129 0   | keeper-eu STALLED   | durable: 1 failed
          subscriber-a MISSED NUMBERED - 0 0 1              | publisher-b KILLED  | numbered: 1 missed
          service-a HANDLED TIMER publisher-a # 1 0         | service-b KILLED    | timer: 1 repeated
          service-b HANDLED LEADER - 0 0 4                  | service-b STALLED   | after its successor
          """)
  void onlyTheMatchingFaultExcuses(String added, String fault, String violation)
      throws IOException {
    append(ROUND + added + ";" + fault);
    assertThat(checker.takeViolations()).isEmpty();
    round = checker.startRound();
    runRounds(1);

    append(
        ROUND
            + added
            + "; "
            + (added.contains("TIMER") ? "subscriber-b" : "keeper-us")
            + " KILLED; service-b CLOSING; subscriber-b CLOSING");
    assertThat(checker.takeViolations()).singleElement().asString().contains(violation);
  }

  @Test
  void aReorderedKeyAndASilentPlainTopicAreViolations() throws IOException {
    append(
        ROUND
            .replace("subscriber-a HANDLED PLAIN", "subscriber-c HANDLED PLAIN")
            .replace(
                "subscriber-b HANDLED AUDIT",
                "subscriber-b HANDLED AUDIT publisher-a # 129 5; subscriber-b HANDLED AUDIT"));

    assertThat(checker.takeViolations())
        .containsExactly(
            "round 1: plain events at subscriber-a: 1 lost, which is most of them",
            "round 1: audit: 1 reordered");
  }

  @Test
  void aVisitorIsDueOnlyTheEventsOfItsStay() throws IOException {
    runRounds(SoakChecker.OPEN_ROUNDS + 1);
    append("visitor-1 JOINING; visitor-1 HANDLED NUMBERED publisher-a 1 2 0");
    append(ROUND + "visitor-1 HANDLED NUMBERED publisher-a # 2 0; visitor-1 JOINED");
    assertThat(checker.isSettled()).isTrue();

    round = checker.startRound();
    append(ROUND);
    assertThat(checker.isSettled()).isFalse();
    append("visitor-1 CLOSING");
    assertThat(checker.takeViolations()).isEmpty();
  }

  @Test
  void theLastEventsOfAPublisherMayBeLostOnlyIfItIsKilled() throws IOException {
    append(ROUND + "publisher-a SENT NUMBERED publisher-a # 3 0; publisher-a CLOSING");
    assertThat(checker.isSettled()).isFalse();

    checker.killed("publisher-a");
    assertThat(checker.takeViolations()).isEmpty();
  }

  @Test
  void aRepeatIsFoundAfterItsRoundHasBeenForgotten() throws IOException {
    runRounds(SoakChecker.OPEN_ROUNDS + 1);
    append("subscriber-a HANDLED NUMBERED publisher-a 1 2 0");

    assertThat(checker.takeViolations()).singleElement().asString().contains("long overdue");
  }

  @Test
  void aLineThatAKillHasCutShortIsSkipped() throws IOException {
    Files.writeString(
        directory.resolve("history"), "12:00>service-b HANDLED GR", StandardOpenOption.APPEND);
    runRounds(1);
  }

  @Test
  void aLateCallAndAStaleCopyOfTheTableAreFound() throws IOException {
    append(
        ROUND
            + "publisher-a SENT ENTITY publisher-a/key-0 # 1 0; service-a HANDLED ENTITY"
            + " publisher-a/key-0 # 1 5");

    assertThat(checker.takeViolations()).singleElement().asString().contains("out of order");
    assertThat(checker.staleRows(key -> round)).isEmpty();
    assertThat(checker.staleRows(key -> round - 1)).containsExactly("key-0");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 32, 1_000})
  void anAlteredEventHasNoIdentity(int size) {
    var event = new LabEvent("publisher-a", 3, 7);
    Bytes content = event.content(size);

    assertThat(LabEvent.withContent(content)).isEqualTo(event);
    assertThat(
            LabEvent.withContent(Bytes.wrap(Arrays.copyOf(content.toArray(), content.size() + 1))))
        .isEqualTo(LabEvent.NONE);
    for (int i = 0; i < content.size(); i++) {
      byte[] flipped = content.toArray();
      flipped[i] ^= 1;
      assertThat(List.of(content.slice(0, i), Bytes.wrap(flipped)))
          .allMatch(altered -> LabEvent.withContent(altered).equals(LabEvent.NONE));
    }
  }

  private void runRounds(int count) throws IOException {
    for (int i = 0; i < count; i++) {
      append(ROUND);
      assertThat(checker.isSettled()).isTrue();
      assertThat(checker.takeViolations()).isEmpty();
      round = checker.startRound();
    }
  }

  private void append(String entries) throws IOException {
    try (var log = new HistoryFile.Writer(directory.resolve(HistoryEntry.FILE))) {
      for (String entry : entries.replace("#", Integer.toString(round)).split("[;\n]")) {
        log.append(HistoryEntry.parse(entry.strip()).toString());
      }
    }
  }
}
