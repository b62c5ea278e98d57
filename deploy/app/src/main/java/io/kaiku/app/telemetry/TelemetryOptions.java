package io.kaiku.app.telemetry;

import io.kaiku.app.admin.AdminService;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.streams.Peer;
import io.kaiku.telemetry.TelemetryAggregator;
import io.kaiku.telemetry.TelemetryReporter;
import io.kaiku.telemetry.TelemetryTask;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The options that make a node report to telemetry tasks, or aggregate them. */
public final class TelemetryOptions {

  @Option(
      names = "--telemetry",
      paramLabel = "TASK",
      arity = "1..*",
      description =
          "Send private reports for the built-in metrics of these task files (default: none).")
  private List<Path> pinnedFiles = new ArrayList<>();

  @Option(
      names = "--aggregate",
      paramLabel = "TASK",
      arity = "1..*",
      description =
          "Run as the leader or helper of these telemetry task files. This needs --data-dir, and"
              + " the --key that they name. A leader leaves overlay monitoring.")
  private List<Path> aggregatedFiles = new ArrayList<>();

  private List<TelemetryTask> pinned = List.of();
  private List<TelemetryTask> aggregated = List.of();

  /** Reads the task files, so that a mistake ends the command before it starts a peer. */
  public void prepare() {
    pinned = pinnedFiles.stream().map(TelemetryTask::read).toList();
    aggregated = aggregatedFiles.stream().map(TelemetryTask::read).toList();
  }

  /** Starts the aggregator and the reporter, which stop with the peer. */
  public void start(Peer peer, AdminService admin) {
    if (!aggregated.isEmpty()) {
      admin.showResultsOf(TelemetryAggregator.start(peer, aggregated));
    }
    if (!pinned.isEmpty()) {
      var reporter = TelemetryReporter.builder(peer);
      pinned.forEach(reporter::builtIn);
      var unused = reporter.start();
    }
  }

  /** Prints the node's role in each task. */
  public void announce(Peer peer, Output output) {
    for (TelemetryTask task : aggregated) {
      boolean leads = task.leader().peer().equals(peer.id());
      Multiaddr address = (leads ? task.leader() : task.helper()).address().withoutPeerId();
      String role = leads ? "leader" : "helper";
      String advice = hasPortOf(peer, address) ? "" : "; use --listen, or forward that port";
      output.notice(
          event(task, role),
          () -> role + " of the telemetry task " + task + ", to be dialed at " + address + advice);
    }
    for (TelemetryTask task : pinned) {
      output.notice(
          event(task, "reporter"),
          () ->
              "reporting to the telemetry task "
                  + task
                  + " at "
                  + task.leader().address()
                  + ", with a privacy loss (epsilon) of "
                  + task.epsilon()
                  + " every "
                  + task.period().toSeconds()
                  + " s");
    }
  }

  private static boolean hasPortOf(Peer peer, Multiaddr address) {
    return peer.addresses().stream()
        .anyMatch(
            own ->
                Stream.of(Protocol.TCP, Protocol.UDP)
                    .allMatch(transport -> own.port(transport).equals(address.port(transport))));
  }

  private static JsonFields event(TelemetryTask task, String role) {
    return JsonFields.event("telemetry")
        .put("task", task.id())
        .put("metric", task.metric())
        .put("role", role)
        .put("epsilon", task.epsilon())
        .put("periodMs", task.period().toMillis());
  }
}
