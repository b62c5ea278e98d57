package io.kaiku.lab.bench.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class BenchmarkTest {
  private static final BenchCase FLOOD = BenchCase.titled("flood");

  /** Compares two systems twice, and records their steps. One of the steps fails. */
  private static final class Recording extends Benchmark {
    final List<String> steps = new ArrayList<>();
    private final String failing;
    private final boolean survives;

    Recording(String failing, boolean survives) {
      this.failing = failing;
      this.survives = survives;
    }

    @Override
    protected void run() throws IOException {
      for (int run = 0; run < 2; run++) {
        compare(FLOOD, List.of("kaiku", "nats"), BenchTrial.Round.repeat(FLOOD, 2), this::trial);
      }
    }

    private BenchTrial trial(String system) {
      return new BenchTrial() {
        @Override
        public void warmUp(Figures figures) {
          step(system + " warms");
        }

        @Override
        public void round(BenchTrial.Round round, Figures figures) {
          step(system + " runs");
          figures.put(Metric.RATE, 1);
        }

        @Override
        public void close() {
          step(system + " ends");
        }
      };
    }

    private void step(String name) {
      steps.add(name);
      BenchTrial.require(!name.equals(failing), "1 missed");
    }

    @Override
    protected boolean survivesFailures() {
      return survives;
    }

    @Override
    protected void addResults(JsonFields json) {}
  }

  @Test
  void theSystemsTakeTurnsOnceAllAreWarm() throws Exception {
    var benchmark = new Recording("", true);

    assertThat(benchmark.measure().row(FLOOD, Metric.RATE).samples())
        .containsOnlyKeys("kaiku", "nats");
    assertThat(String.join(", ", benchmark.steps))
        .startsWith(
            "kaiku warms, nats warms, kaiku runs, nats runs, kaiku runs, nats runs, kaiku ends,"
                + " nats ends, kaiku warms");
  }

  @Test
  void aSystemThatFailsEndsAndIsLeftOutOfLaterRuns() throws Exception {
    var benchmark = new Recording("nats runs", true);

    assertThat(benchmark.call()).isEqualTo(ExitCode.FAILED);
    assertThat(benchmark.steps).containsOnlyOnce("nats warms", "nats runs", "nats ends");
    assertThat(benchmark.table.failures()).containsExactly("nats, flood: 1 missed");
    assertThat(benchmark.table.row(FLOOD, Metric.RATE).samples()).containsOnlyKeys("kaiku");
  }

  @Test
  void aFatalFailureEndsAllTrials() {
    var benchmark = new Recording("kaiku runs", false);

    assertThatThrownBy(benchmark::measure).hasMessage("1 missed");
    assertThat(benchmark.steps).endsWith("kaiku runs", "kaiku ends", "nats ends");
  }
}
