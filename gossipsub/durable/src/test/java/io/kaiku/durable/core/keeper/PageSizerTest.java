package io.kaiku.durable.core.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class PageSizerTest {
  private final PageSizer<Integer> sizer = new PageSizer<>();

  private int send(int reader, long nowMs) {
    int bytes = sizer.next(reader, nowMs);
    sizer.onTruncated(reader, bytes, nowMs);
    return bytes;
  }

  @Test
  void pagesGrowWhileAReaderKeepsUp() {
    assertThat(IntStream.range(0, 6).map(page -> send(1, 100L * page) >> 10))
        .containsExactly(256, 512, 1_024, 2_048, 4_096, 4_096);
    assertThat(send(1, 501 + PageSizer.FAST_MS)).isEqualTo(PageSizer.MIN_BYTES);
  }

  @Test
  void readersShareTheBytesBeyondTheMinimum() {
    var random = new SplittableRandom(1);
    Map<Integer, Integer> latest = new HashMap<>();
    for (int page = 0; page < 2_000; page++) {
      int reader = random.nextInt(20);
      latest.put(reader, send(reader, 0));

      assertThat(latest.get(reader)).isBetween(PageSizer.MIN_BYTES, PageSizer.MAX_BYTES);
      assertThat(latest.values().stream().mapToLong(bytes -> bytes - PageSizer.MIN_BYTES).sum())
          .isLessThanOrEqualTo(PageSizer.SHARED_BYTES);
    }
  }

  @Test
  void onlyWhatTheOtherReadersLeaveIsSpare() {
    sizer.onTruncated(1, PageSizer.MIN_BYTES + (3 << 20), 0);
    sizer.onTruncated(2, 12 << 20, 0);

    assertThat(sizer.spare(3, 0)).isZero();
    assertThat(sizer.spare(2, 0)).isEqualTo(5 << 20);
    assertThat(sizer.spare(2, PageSizer.FAST_MS + 1)).isEqualTo(8 << 20);
  }

  @Test
  void aReaderThatStopsGivesItsShareBack() {
    IntStream.range(0, 30).forEach(page -> send(page % 3, 0));

    assertThat(IntStream.range(0, 5).map(page -> send(9, PageSizer.FAST_MS + 1)).max())
        .hasValue(PageSizer.MAX_BYTES);
  }
}
