package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.streams.overlay.Overlay;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The rates that {@code kaiku top} shows. */
class EventRatesTest {
  private final EventRates rates = new EventRates();

  @Test
  void aSteadyRateIsExactFromTheSecondReportOn() {
    var shown = new ArrayList<Double>();
    for (long nowMs = 101_900; nowMs < 130_000; nowMs += 1_000) {
      long reportedMs = nowMs - nowMs % 2_000;
      shown.add(read(nowMs, reportedMs, reportedMs / 10));
    }

    assertThat(shown.getFirst()).isZero();
    assertThat(shown.subList(1, shown.size())).containsOnly(100.0);
  }

  @Test
  void resetCountersGiveNoNegativeRate() {
    read(0, 0, 5_000);

    assertThat(read(2_000, 2_000, 10)).isZero();
    assertThat(read(4_000, 4_000, 210)).isEqualTo(100.0);
  }

  private double read(long nowMs, long reportedMs, long published) {
    var topic = new Overlay.Membership("orders", true, List.of(), published, 0, 0);
    var member =
        new Overlay.Member(
            "a",
            "a",
            "eu",
            "",
            true,
            0L,
            List.of(),
            List.of(),
            List.of(),
            List.of(topic),
            List.of());
    rates.update(
        new Overlay(nowMs, "self", null, null, 0, List.of(member), List.of(), List.of(), List.of()),
        Map.of("a", reportedMs));
    return rates.of(member, topic).published();
  }
}
