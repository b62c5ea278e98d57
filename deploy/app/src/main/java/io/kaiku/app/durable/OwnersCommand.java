package io.kaiku.app.durable;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.OwnerFormat;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.List;
import java.util.function.ToIntFunction;
import picocli.CommandLine.Command;

/** The command {@code kaiku owners}. */
@Command(
    name = "owners",
    description =
        "Show who leads, and who owns how many of the 64 buckets of keys, entities and timers.",
    footer = {"", "Example: kaiku owners --seed 127.0.0.1:4001"})
public final class OwnersCommand extends BusCommand {
  @Override
  ToIntFunction<Output> prepare() {
    return this::run;
  }

  private int run(Output output) {
    List<String> topics =
        ApiStages.join(bus().catalogue().list()).stream().map(TopicDefinition::name).toList();
    OwnerFormat.Report report = ApiStages.join(OwnerFormat.inspect(bus(), topics));
    var rows = new TextColumns("KIND", "NAME", "DECIDED IN", "PEER", "DATA CENTRE", "OWNS");
    for (OwnerFormat.Candidate each : report.candidates()) {
      rows.add(
          each.addTo(JsonFields.event("owner")),
          each.name().kind().keyword(),
          each.name().name(),
          orDash(each.site()),
          orDash(each.peer()),
          orDash(each.dataCentre()),
          each.describeShare());
    }
    rows.print(output, "nothing has an owner");
    if (!report.problems().isEmpty()) {
      throw new CommandException(
          ExitCode.FAILED, "owners may be missing: " + String.join("; ", report.problems()));
    }
    return ExitCode.OK;
  }

  private static String orDash(String text) {
    return text.isEmpty() ? "-" : text;
  }
}
