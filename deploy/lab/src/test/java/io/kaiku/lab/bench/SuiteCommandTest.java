package io.kaiku.lab.bench;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.lab.LabProcess;
import io.kaiku.lab.bench.Suite.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class SuiteCommandTest {
  private static final Figures HALF =
      figure ->
          Map.of("kaiku", series(90.0, 100.0, 130.0), "go", series(200.0), "rust", series(50.0));

  @TempDir Path directory;

  @Test
  void everyRunIsACommandThatReportsTheFiguresOfItsRows() {
    for (Run run : new Suite(false, directory, new Runner()).runs()) {
      if (SuiteRunner.parse(run) instanceof Benchmark benchmark) {
        assertThat(benchmark.supportedContenders())
            .containsAll(run.rivals().stream().map(Rival::label).toList());
        for (var row : run.rows()) {
          assertThat(benchmark.metrics())
              .as(row.name())
              .anyMatch(
                  metric ->
                      metric.name().equals(row.metric().name())
                          && metric.higherIsBetter() == row.metric().higherIsBetter());
        }
      }
    }
  }

  @Test
  void oneRunOfEachSystemIsExpectedToTakeAtMost50Minutes() {
    Runner once = CommandLine.populateCommand(new Runner(), "--runs=1");

    assertThat(new Suite(false, directory, once).runs().stream().mapToInt(Run::seconds).sum())
        .isLessThanOrEqualTo(50 * 60);
  }

  @Test
  void runsOnlyWhatIsSelected() throws IOException {
    var commands = new ArrayList<String>();

    execute(
        run -> {
          commands.add(run.command());
          return () -> HALF;
        },
        "--only=quic,request-p99",
        "--against=go");

    assertThat(commands)
        .containsExactly(
            "kaiku bench handshake --transport quic --rounds 5 --warm-up 30 --against go",
            "kaiku bench request --rounds 5 --warm-up 30 --against go",
            "kaiku bench quic --mib 512 --rounds 5 --warm-up 30 --against go");
    assertThat(json().findValuesAsText("name"))
        .containsExactly("handshake-quic", "request-p99", "first-quic", "substream-quic");
    assertThat(json().findValuesAsText("result"))
        .containsExactly("missed", "met", "missed", "missed");
  }

  @Test
  void continuesAfterAFailure() throws IOException {
    Measurable failing =
        () -> {
          throw new CommandException(ExitCode.FAILED, "the peer `exited`\n# early");
        };

    execute(run -> run.command().contains("quic") ? failing : () -> HALF, "--only=handshake");

    assertThat(json().findValuesAsText("result")).containsExactly("failed", "missed");
    assertThat(Files.readString(directory.resolve("results.md")))
        .contains("- `handshake-quic` failed: `the peer 'exited'\\u000a# early`\n");
    assertThat(directory.resolve("ratios.svg")).content().contains("QUIC handshakes: failed.");
  }

  @Test
  void theReportsAreWrittenAfterEachRun() throws IOException {
    var rowsBefore = new ArrayList<Integer>();
    Measurable observing =
        () -> {
          rowsBefore.add(json().path("rows").size());
          return HALF;
        };

    execute(run -> observing, "--only=handshake,memory");

    assertThat(rowsBefore).containsExactly(0, 1, 2);
  }

  @Test
  @Tag("long")
  void measuresARowOfEachKindOfBenchmark() throws IOException {
    try (var bench =
        new LabProcess(
            directory,
            "bench",
            "all",
            "--quick",
            "--json",
            "--only=wan,bus-128,rpc-rate,durable-1-rate",
            "--against=floor,nats",
            "--output=" + directory)) {
      JsonNode printed = new JsonMapper().readTree(bench.output());

      assertThat(printed).isEqualTo(json());
      assertThat(printed.findValues("ratio")).hasSize(4).allMatch(ratio -> ratio.asDouble() > 0);
    }
  }

  @Test
  @Tag("long")
  void exitsWith1IfARowFails() throws Exception {
    // Without the launcher, the command does not find the go peer.
    try (var bench =
        new LabProcess(directory, "bench", "all", "--only=handshake", "--output=" + directory)) {
      assertThat(bench.exitCode()).isEqualTo(ExitCode.FAILED);
      assertThat(json().findValuesAsText("error"))
          .hasSize(2)
          .allMatch(error -> error.contains("needs the peers in deploy/interop"));
    }
  }

  @Test
  void reportsTheRangeAndTheFigureAfterALongWarmUp() throws IOException {
    var table = new Measurements<String>(title -> title);
    for (double rate : new double[] {130, 90, 100}) {
      table.add("", "kaiku", Map.of(BusWorkload.RATE, rate));
    }
    table.add("", "nats", Map.of(BusWorkload.RATE, 200.0));
    table.beginLongWarmUp(180);
    table.add("", "kaiku", Map.of(BusWorkload.RATE, 300.0));
    table.add("", "nats", Map.of(BusWorkload.RATE, 200.0));

    execute(run -> () -> table, "--only=durable-3-rate", "--against=nats");

    assertThat(directory.resolve("results.md"))
        .content()
        .contains("100 (90 to 130)")
        .containsPattern("long warm-up.* 300 .* 1.50 ");
    assertThat(json().at("/rows/0/ratio").asDouble()).isEqualTo(0.5);
  }

  static SampleSeries series(Double... values) {
    return new SampleSeries(List.of(values));
  }

  private void execute(Function<Run, Measurable> benchmarks, String... options) throws IOException {
    List<Run> runs =
        CommandLine.populateCommand(new SuiteCommand(), options)
            .select(new Suite(false, directory, new Runner()).runs());
    new SuiteRunner(benchmarks, directory, line -> {})
        .run(runs, SuiteConditions.current(directory, 30, false, Map.of()));
  }

  private JsonNode json() throws IOException {
    return new JsonMapper().readTree(directory.resolve("results.json").toFile());
  }
}
