package io.kaiku.simkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class QueueGroupHistoryCheckerTest {
  @Test
  void eachKindOfFaultIsCounted() {
    var checker = new QueueGroupHistoryChecker();
    LongStream.rangeClosed(1, 5).forEach(number -> checker.published("p", number));

    checker.handled("p", 3, "b");
    checker.handled("p", 2, "a");
    checker.handled("p", 1, "a");
    checker.handled("p", 4, "a");
    checker.handled("p", 2, "a");
    checker.handled("q", 1, "a");

    assertThat(checker.verdict()).isEqualTo(new QueueGroupHistoryChecker.Verdict(5, 1, 1, 1, 1));
  }
}
