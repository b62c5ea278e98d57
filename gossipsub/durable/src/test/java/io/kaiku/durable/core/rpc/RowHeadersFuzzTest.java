package io.kaiku.durable.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SimPeer;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** The headers of fences and timers, which any writer of a table can set. */
class RowHeadersFuzzTest {
  private static final long STORED_MS = 1_800_000_000_000L;

  private static @Nullable DueTime dueOf(String header) {
    var attributes = new EventAttributes("id", "", Map.of(DueTime.HEADER, header));
    var row =
        new TableRow(
            new Batch.Entry(attributes.encode(), Bytes.EMPTY),
            new EventVersion(1, 1, 1),
            SimPeer.numbered(1),
            "",
            STORED_MS,
            1);
    return DueTime.of(row, attributes);
  }

  @Test
  void theHeadersArePinned() {
    assertThat(Fence.of("kaiku.owners.eu", "leader/report", 0, 255))
        .hasToString("17cc83dd0113649e-00000000000000ff");
    assertThat(dueOf("+900000/60000")).isEqualTo(new DueTime(STORED_MS + 900_001, 60_000));
    assertThat(dueOf("1700000000000")).isEqualTo(new DueTime(1_700_000_000_000L, 0));
  }

  @Test
  void anyTextIsEitherRefusedOrWrittenBackAsItWasMeant() {
    var random = new SplittableRandom(1);
    for (int i = 0; i < 20_000; i++) {
      var fence = new Fence(random.nextLong(), random.nextLong(Long.MAX_VALUE));
      var due =
          new DueTime(
              random.nextLong(1L << random.nextInt(1, 49)),
              random.nextLong(1L << random.nextInt(42)));
      assertThat(Fence.parse(fence.toString())).isEqualTo(fence);
      assertThat(dueOf(due.toString())).isEqualTo(due);

      String damaged = damage(fence.toString(), random);
      assertThat(String.valueOf(Fence.parse(damaged))).isIn("null", damaged);
      DueTime read = dueOf(damage(due.toString(), random));
      long clockMs = random.nextLong(2 * STORED_MS);
      if (read != null && read.periodMs() > 0) {
        assertThat(read.nextAfter(clockMs).atMs())
            .isGreaterThan(clockMs)
            .isLessThanOrEqualTo(Math.max(clockMs, read.atMs()) + read.periodMs());
      }
    }
  }

  private static String damage(String text, RandomGenerator random) {
    String inserted =
        "+-/9f٣"
            .substring(random.nextInt(6))
            .substring(0, 1)
            .repeat(random.nextInt(random.nextBoolean() ? 2 : 20));
    int at = random.nextInt(text.length());
    return text.substring(0, at) + inserted + text.substring(at + random.nextInt(2));
  }
}
