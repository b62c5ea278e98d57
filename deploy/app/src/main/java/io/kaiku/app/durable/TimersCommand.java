package io.kaiku.app.durable;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.app.peer.RowFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.Scheduled;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command {@code kaiku timers}. */
@Command(
    name = "timers",
    description =
        "Show the timers of a table that are due first. `kaiku table delete` cancels one.",
    footer = {"", "Example: kaiku timers unpaid --seed 127.0.0.1:4001"})
public final class TimersCommand extends KeeperClientCommand {
  @TypedOnly
  @Option(
      names = "--limit",
      paramLabel = "N",
      description = "The most timers (default: ${DEFAULT-VALUE}).")
  private int limit = 20;

  @Override
  int run(DurableTopic<Bytes> topic, Output output) {
    var rows = new TextColumns("DUE", "PERIOD", "ID");
    for (Scheduled<Bytes> timer :
        ApiStages.join(bus().timers(topic.name(), Codec.bytes()).next(limit))) {
      rows.add(
          RowFormat.withTimer(JsonFields.event("timer"), timer),
          TextColumns.time(Optional.of(timer.dueAt())),
          timer.period().map(period -> TextColumns.duration(period.toMillis())).orElse("-"),
          timer.id());
    }
    rows.print(output, Output.escapeLine(topic.name()) + " has no timers");
    return ExitCode.OK;
  }
}
