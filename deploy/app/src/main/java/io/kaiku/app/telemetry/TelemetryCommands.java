package io.kaiku.app.telemetry;

import io.kaiku.app.admin.TelemetryResultsCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Groups the commands of private telemetry. */
@Command(
    name = "telemetry",
    description = "Set up private telemetry, and read its histograms.",
    subcommands = {
      AggregatorKeyCommand.class,
      TelemetryTaskCommand.class,
      TelemetryResultsCommand.class
    },
    footer = {
      "",
      "Run the two aggregators with `kaiku node --aggregate TASK`,",
      "and each reporting peer with `kaiku node --telemetry TASK`."
    })
public final class TelemetryCommands implements Runnable {
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public void run() {
    throw new ParameterException(spec.commandLine(), "specify a subcommand: key, task or results");
  }
}
