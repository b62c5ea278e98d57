package io.kaiku.app.telemetry;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.kernel.error.Causes;
import io.kaiku.telemetry.AggregatorDescriptor;
import io.kaiku.telemetry.TelemetryTask;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Creates a task file. */
@Command(
    name = "task",
    description = "Create a task file, of which both aggregators and all reporters need a copy.",
    footer = {
      "",
      "Example: kaiku telemetry task nat.task --metric nat-type \\",
      "           --leader leader.key.pub --helper helper.key.pub"
    })
final class TelemetryTaskCommand implements Runnable {
  @Parameters(paramLabel = "FILE", description = "The file to write; it must not exist.")
  private Path file = Path.of("");

  @Option(
      names = "--metric",
      paramLabel = "NAME",
      required = true,
      description =
          "nat-type, hole-punch, round-trip-ms, or the name of an application's own metric.")
  private String metric = "";

  @Option(
      names = "--leader",
      paramLabel = "FILE",
      required = true,
      description = "The descriptor of the aggregator that receives reports and has the results.")
  private Path leader = Path.of("");

  @Option(
      names = "--helper",
      paramLabel = "FILE",
      required = true,
      description = "The descriptor of the second aggregator, which another party must operate.")
  private Path helper = Path.of("");

  @Option(
      names = "--buckets",
      paramLabel = "LABEL",
      split = ",",
      description = "The buckets of an application's metric. The bucket unknown is added.")
  private List<String> buckets = new ArrayList<>();

  @Option(
      names = "--bounds",
      paramLabel = "NUMBER",
      split = ",",
      description = "The ascending, inclusive upper bounds of the buckets of a numeric metric.")
  private List<Double> bounds = new ArrayList<>();

  @Option(
      names = "--period",
      converter = TimeConverter.WithUnit.class,
      paramLabel = "DURATION",
      description = "How often each peer reports, such as 10m, 6h or 7d (default: 1d).")
  private Duration period = Duration.ofDays(1);

  @Option(
      names = "--min-batch",
      paramLabel = "N",
      description = "Withhold a period with fewer valid reports (default: ${DEFAULT-VALUE}).")
  private int minBatch = 100;

  @Option(
      names = "--max-batch",
      paramLabel = "N",
      description = "Accept at most this many reports for a period (default: ${DEFAULT-VALUE}).")
  private int maxBatch = 100_000;

  @Option(
      names = "--epsilon",
      paramLabel = "NUMBER",
      description = "The privacy loss of one period; less means more noise (default: 1).")
  private double epsilon = 1;

  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public void run() {
    TelemetryTask task = build();
    try {
      Files.writeString(file, task.text(), StandardOpenOption.CREATE_NEW);
    } catch (FileAlreadyExistsException e) {
      throw new CommandException(
          ExitCode.FAILED, file + " already exists; choose another name for a new task", e);
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.FAILED, "cannot write " + file + ": " + Causes.reason(e), e);
    }
    outputOptions
        .output()
        .event(
            JsonFields.event("task")
                .put("id", task.id())
                .put("metric", task.metric())
                .put("buckets", task.buckets())
                .put("errorBound", task.errorBound())
                .put("file", file.toString()),
            () ->
                "wrote "
                    + file
                    + " for the task "
                    + task
                    + "; 99 % of its counts will be within "
                    + task.errorBound()
                    + " of the truth");
  }

  private TelemetryTask build() {
    if (!buckets.isEmpty() && !bounds.isEmpty()) {
      throw new CommandException(ExitCode.USAGE, "give either --buckets or --bounds, not both");
    }
    var builder =
        TelemetryTask.builder(
                metric, AggregatorDescriptor.read(leader), AggregatorDescriptor.read(helper))
            .period(period)
            .minBatch(minBatch)
            .maxBatch(maxBatch)
            .epsilon(epsilon);
    if (!buckets.isEmpty()) {
      builder.buckets(buckets.stream().map(String::strip).toArray(String[]::new));
    }
    if (!bounds.isEmpty()) {
      builder.bounds(bounds.stream().mapToDouble(Double::doubleValue).toArray());
    }
    return builder.build();
  }
}
