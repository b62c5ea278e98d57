package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.admin.PageCollector.Position;
import io.kaiku.app.admin.PageCollector.Size;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PageCollectorPropertyTest {
  private static final int BYTES = 10;

  @Test
  void pagesHoldEachMatchOnceHoweverReplaysOrderAMillisecond() {
    for (int seed = 0; seed < 200; seed++) {
      var random = new Random(seed);
      List<Position> log = new ArrayList<>();
      for (int i = 0; i < 40; i++) {
        log.add(new Position(random.nextInt(12), "s" + random.nextInt(3), i));
      }
      var matches = log.stream().filter(event -> random.nextBoolean()).sorted().toList();
      List<Position> seen = new ArrayList<>();
      Position cursor = null;
      do {
        var maxPage = new Size(random.nextInt(1, 6), random.nextInt(60));
        var page =
            new PageCollector<Position>(cursor, maxPage, new Size(random.nextInt(1, 20), 150));
        Collections.shuffle(log, random);
        log.sort(Comparator.comparingLong(Position::timeMs));
        for (Position event : log) {
          if (!page.offer(
              event, BYTES, matches.contains(event) ? event : null, random.nextInt(20) == 0)) {
            break;
          }
        }
        assertThat(page.items())
            .as("seed %d", seed)
            .hasSizeLessThanOrEqualTo(Math.clamp(maxPage.bytes() / BYTES, 1, maxPage.events()));
        seen.addAll(page.items());
        cursor = page.next().map(Position::toString).map(Position::parse).orElse(null);
      } while (cursor != null);

      assertThat(seen).as("seed %d", seed).isEqualTo(matches);
    }
  }

  @ParameterizedTest
  @CsvSource({"3, 1000, false, 3", "100, 20, false, 2", "100, 1000, true, 1"})
  void aScanWithoutMatchesEndsAtEachLimit(int events, int bytes, boolean isLate, int expected) {
    var page = new PageCollector<String>(null, new Size(5, 1000), new Size(events, bytes));

    long taken =
        IntStream.rangeClosed(1, 50)
            .takeWhile(i -> page.offer(new Position(i, "s", i), BYTES, null, isLate))
            .count();

    assertThat(taken).isEqualTo(expected);
    assertThat(page.next()).hasValue(new Position(expected, "s", expected));
  }
}
