package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.harness.HistoryFile;
import io.kaiku.natlab.HostLayout.Host;
import java.nio.file.Path;
import java.util.List;

/** A running or killed {@link DeliveryProcess}, as the case sees it. */
final class Service extends ReportingProcess {
  final Host host;

  /** Its publisher number; 0 for a subscriber. */
  final int publisher;

  final HistoryFile.Reader history;

  /** Starts a JVM with default options and a 1 GiB heap. Its history and log go to a directory. */
  Service(
      Host host, String name, int publisher, Path directory, String settings, List<Host> seeds) {
    super(name, directory, commandOf(host, publisher, historyOf(name, directory), settings, seeds));
    this.host = host;
    this.publisher = publisher;
    this.history = new HistoryFile.Reader(historyOf(name, directory));
  }

  String lastFailure() {
    return state().path("lastFailure").asText();
  }

  /** Returns the highest event of a publisher that this process has published or handled. */
  long position(Service source) {
    return get("publisher") == source.publisher ? get("position") : 0;
  }

  /**
   * Returns when the topic's {@code ready()} completed. On Linux, all processes share the clock of
   * {@link System#nanoTime}.
   */
  long readyNanos() {
    return ready().path("nanos").asLong();
  }

  /** Returns whether it is connected to another service, and knows that service's subscription. */
  boolean knows(Service other) {
    return lists("connected", other) && (other.publisher > 0 || lists("subscribers", other));
  }

  /** Sets the events per second of a publisher. */
  void setRate(int rate) {
    command(Integer.toString(rate));
  }

  private boolean lists(String field, Service other) {
    for (JsonNode id : state().path(field)) {
      if (id.equals(other.ready().path("peerId"))) {
        return true;
      }
    }
    return false;
  }

  private static Path historyOf(String name, Path directory) {
    return directory.resolve(name + ".history");
  }

  private static List<String> commandOf(
      Host host, int publisher, Path history, String settings, List<Host> seeds) {
    List<String> command =
        Lab.javaCommand(
            host.namespace(),
            List.of("-Xmx1g", "-XX:+ExitOnOutOfMemoryError"),
            DeliveryProcess.class);
    command.addAll(List.of("" + publisher, history.toString(), host.dataCentre(), settings));
    seeds.stream()
        .filter(seed -> !seed.equals(host))
        .forEach(seed -> command.add(seed.address() + ":4001"));
    return command;
  }
}
