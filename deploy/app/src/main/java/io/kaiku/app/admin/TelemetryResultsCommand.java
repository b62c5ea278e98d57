package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Prints the results of private telemetry that a running leader has. */
@Command(
    name = "results",
    description = "Show the latest histograms of a running leader.",
    footer = {"", "Example: kaiku telemetry results --admin 9100 --periods 7"})
public final class TelemetryResultsCommand implements Runnable {
  @Option(
      names = "--periods",
      paramLabel = "N",
      description =
          "Show this many periods of each task, up to "
              + TelemetryEndpoint.MAX_PERIODS
              + " (default: ${DEFAULT-VALUE}).")
  private int periods = 1;

  @Option(
      names = "--admin-token-file",
      paramLabel = "FILE",
      description = "File with a token of the node, if it requires one for reading.")
  private @Nullable Path tokenFile;

  @Mixin private final AdminClient node = new AdminClient();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public void run() {
    if (periods < 1 || periods > TelemetryEndpoint.MAX_PERIODS) {
      throw new CommandException(
          ExitCode.USAGE, "--periods must be 1 to " + TelemetryEndpoint.MAX_PERIODS);
    }
    node.setReadToken(new TokenFile(tokenFile));
    JsonNode tasks = node.json(node.get("/api/telemetry?periods=" + periods)).path("tasks");
    if (tasks.isEmpty()) {
      throw new CommandException(
          ExitCode.FAILED,
          "this node aggregates no telemetry task; query the leader, which runs with --aggregate");
    }
    for (JsonNode task : tasks) {
      var fields = JsonFields.event("results");
      task.properties().forEach(field -> fields.put(field.getKey(), field.getValue()));
      outputOptions.output().event(fields, () -> text(task));
    }
  }

  private static String text(JsonNode task) {
    List<String> lines = new ArrayList<>();
    String id = task.path("id").asText();
    String name =
        task.path("metric").asText() + " (" + id.substring(0, Math.min(8, id.length())) + ")";
    if (task.path("role").asText().equals("leader")) {
      lines.add(
          name
              + ": "
              + (task.path("results").isEmpty() ? "no result yet; " : "")
              + Output.count(task.path("pendingReports").asLong(), "pending report"));
    } else {
      lines.add(name + ": this is the helper; the leader has the results");
    }
    if (task.hasNonNull("problem")) {
      lines.add("  delayed: " + task.path("problem").asText());
    }
    task.path("results").forEach(result -> addResult(task, result, lines));
    return lines.stream()
        .map(Output::escapeLine)
        .collect(Collectors.joining(System.lineSeparator()));
  }

  private static void addResult(JsonNode task, JsonNode result, List<String> lines) {
    lines.add(
        String.format(
            Locale.ROOT,
            "  %s to %s: %s, %d rejected; %s",
            Instant.ofEpochMilli(result.path("startMs").asLong()),
            Instant.ofEpochMilli(result.path("endMs").asLong()),
            Output.count(result.path("reports").asLong(), "report"),
            result.path("rejected").asLong(),
            result.hasNonNull("withheld")
                ? "withheld: " + result.path("withheld").asText()
                : "each count is within " + task.path("errorBound") + " at 99 % confidence"));
    for (int bucket = 0; bucket < result.path("counts").size(); bucket++) {
      lines.add(
          String.format(
              Locale.ROOT,
              "  %9d  %s",
              result.path("counts").path(bucket).asLong(),
              task.path("buckets").path(bucket).asText()));
    }
  }
}
