package io.kaiku.shaping.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ShaperPropertyTest {
  private static final long RUN_MS = 20_000;

  /** A sender that always has an item queued. */
  private static final class Sender {
    final Shaper<Sender>.Lane lane;
    final int itemBytes;
    final int laterBytes;
    long sent;

    Sender(Shaper<Sender>.Lane lane, int itemBytes, int laterBytes) {
      this.lane = lane;
      this.itemBytes = itemBytes;
      this.laterBytes = laterBytes;
    }
  }

  @Test
  void classesShareTheLinkByWeightWhateverTheirLanesAndItems() {
    SeedRunner.each(
        20,
        seed -> {
          var random = new SplittableRandom(seed);
          var shaper = new Shaper<Sender>(1_000_000, 0);
          int[] weights = random.ints(3, 1, 9).toArray();
          List<List<Sender>> classes = new ArrayList<>();
          for (int weight : weights) {
            var parent = shaper.addClass(weight, 0, 0);
            classes.add(
                IntStream.range(0, random.nextInt(1, 4))
                    .mapToObj(
                        i ->
                            new Sender(
                                shaper.newLane(parent, 0, 0),
                                random.nextInt(500, 8_000),
                                random.nextInt(2) * 8_000))
                    .toList());
          }
          run(shaper, classes.stream().flatMap(List::stream).toList());
          for (int i = 0; i < weights.length; i++) {
            long share = 1_000 * RUN_MS * weights[i] / IntStream.of(weights).sum();
            int lanes = classes.get(i).size();
            assertThat(classes.get(i))
                .allSatisfy(
                    sender ->
                        assertThat(sender.sent).isCloseTo(share / lanes, withinPercentage(6)));
          }
        });
  }

  @Test
  void whatALimitedLaneOrClassLeavesGoesToTheOthers() {
    var shaper = new Shaper<Sender>(1_000_000, 0);
    var capped = new Sender(shaper.newLane(shaper.addClass(9, 100_000, 0), 0, 0), 1_000, 0);
    var other = shaper.addClass(1, 0, 0);
    var slow = new Sender(shaper.newLane(other, 50_000, 0), 1_000, 0);
    var greedy = new Sender(shaper.newLane(other, 0, 0), 100_000, 0);
    run(shaper, List.of(capped, slow, greedy));
    assertThat(capped.sent).isCloseTo(100 * RUN_MS, withinPercentage(2));
    assertThat(slow.sent).isCloseTo(50 * RUN_MS, withinPercentage(2));
    assertThat(greedy.sent).isCloseTo(850 * RUN_MS, withinPercentage(2));
  }

  @Test
  void lanesKeepTheirOrderAndNeverExceedTheirRate() {
    SeedRunner.each(
        50,
        seed -> {
          var random = new SplittableRandom(seed);
          var shaper = new Shaper<Integer>(random.nextInt(2) * 50_000L, 0);
          long rate = random.nextLong(100, 100_000);
          var lane = shaper.newLane(shaper.addClass(1, 0, 0), rate, 0);
          int[] sizes = random.ints(100, -5_000, 20_000).map(size -> Math.max(0, size)).toArray();
          for (int i = 0; i < sizes.length; i++) {
            shaper.offer(lane, sizes[i], i);
          }
          long nowMs = 0;
          long sent = 0;
          for (int next = 0; next < sizes.length; ) {
            Integer item = shaper.poll(nowMs);
            if (item == null) {
              assertThat(shaper.delayMs(nowMs)).isStrictlyBetween(0L, Long.MAX_VALUE);
              nowMs += shaper.delayMs(nowMs);
            } else {
              assertThat(item).isEqualTo(next++);
              sent += sizes[item];
              assertThat(sent)
                  .isLessThanOrEqualTo(
                      rate * (nowMs + Shaper.BURST_MS) / 1_000 + Shaper.QUANTUM + 1);
            }
          }
          assertThat(shaper.delayMs(nowMs)).isEqualTo(Long.MAX_VALUE);
        });
  }

  @Test
  void aClearedLaneReleasesNothing() {
    var shaper = new Shaper<String>(0, 0);
    var lane = shaper.newLane(shaper.addClass(1, 0, 0), 10, 0);
    shaper.offer(lane, 100_000, "large");
    assertThat(shaper.poll(0)).isNull();
    shaper.clear(lane);
    assertThat(shaper.delayMs(0)).isEqualTo(Long.MAX_VALUE);
    assertThat(shaper.poll(Integer.MAX_VALUE)).isNull();
  }

  private static void run(Shaper<Sender> shaper, List<Sender> senders) {
    senders.forEach(sender -> shaper.offer(sender.lane, sender.itemBytes, sender));
    for (long nowMs = 0; nowMs < RUN_MS; nowMs += shaper.delayMs(nowMs)) {
      for (Sender sender = shaper.poll(nowMs); sender != null; sender = shaper.poll(nowMs)) {
        sender.sent += sender.itemBytes + sender.laterBytes;
        shaper.offer(sender.lane, sender.itemBytes, sender);
        shaper.charge(sender.lane, sender.laterBytes, nowMs);
      }
    }
  }
}
