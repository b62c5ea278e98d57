package io.kaiku.lab.bench.suite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.lab.LabProcess;
import io.kaiku.lab.bench.BenchCommand;
import io.kaiku.lab.bench.compare.BenchCase;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.ResultTable;
import io.kaiku.lab.bench.compare.Runner;
import io.kaiku.lab.bench.libp2p.PeerBenchmark;
import io.kaiku.lab.bench.suite.Suite.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

class SuiteCommandTest {
  private static final BenchCase ONLY = BenchCase.titled("");

  @TempDir Path directory;

  @Test
  void everyRunIsACommandThatReportsTheFiguresOfItsRows() {
    for (Run run : new Suite(false, directory, new Runner()).runs()) {
      if (SuiteRunner.parse(BenchCommand.class, run) instanceof PeerBenchmark benchmark) {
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
    var once = new Runner();
    var command = CommandSpec.create();
    once.addTo(command);
    new CommandLine(command).parseArgs("--runs=1");

    assertThat(new Suite(false, directory, once).runs().stream().mapToInt(Run::seconds).sum())
        .isLessThanOrEqualTo(50 * 60);
  }

  @Test
  void runsOnlyWhatIsSelected() throws IOException {
    var commands = new ArrayList<String>();

    execute(
        run -> {
          commands.add(run.command());
          return half(run);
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
    execute(
        run -> {
          if (run.command().contains("quic")) {
            throw new CommandException(ExitCode.FAILED, "the peer `exited`\n# early");
          }
          return half(run);
        },
        "--only=handshake");

    assertThat(json().findValuesAsText("result")).containsExactly("failed", "missed");
    assertThat(Files.readString(directory.resolve("results.md")))
        .contains("- `handshake-quic` failed: `the peer 'exited'\\u000a# early`\n");
    assertThat(directory.resolve("ratios.svg")).content().contains("QUIC handshakes: failed.");
  }

  @Test
  void theReportsAreWrittenAfterEachRun() throws IOException {
    var rowsBefore = new ArrayList<Integer>();
    execute(
        run -> {
          rowsBefore.add(json().path("rows").size());
          return half(run);
        },
        "--only=handshake,memory");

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
    var table = new ResultTable();
    for (double rate : new double[] {130, 90, 100}) {
      table.add(ONLY, "kaiku", new Figures().put(Metric.RATE, rate));
    }
    table.add(ONLY, "nats", new Figures().put(Metric.RATE, 200.0));
    table.beginLongWarmUp(180);
    table.add(ONLY, "kaiku", new Figures().put(Metric.RATE, 300.0));
    table.add(ONLY, "nats", new Figures().put(Metric.RATE, 200.0));

    execute(run -> table, "--only=durable-3-rate", "--against=nats");

    assertThat(directory.resolve("results.md"))
        .content()
        .contains("100 (90 to 130)")
        .containsPattern("long warm-up.* 300 .* 1.50 ");
    assertThat(json().at("/rows/0/ratio").asDouble()).isEqualTo(0.5);
  }

  /** Returns a table in which Kaiku has half of go's value in each row of a run. */
  private static ResultTable half(Run run) {
    return tableOf(
        run,
        Map.of("kaiku", List.of(90.0, 100.0, 130.0), "go", List.of(200.0), "rust", List.of(50.0)));
  }

  static ResultTable tableOf(Run run, Map<String, List<Double>> samples) {
    var table = new ResultTable();
    for (var row : run.rows()) {
      samples.forEach(
          (system, values) ->
              values.forEach(
                  value -> table.add(ONLY, system, new Figures().put(row.metric(), value))));
    }
    return table;
  }

  private void execute(SuiteRunner.Benchmarks benchmarks, String... options) throws IOException {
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
