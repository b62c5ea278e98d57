package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.kaiku.interop.PeerProcess;
import io.kaiku.natlab.HostLayout.Host;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** A running or killed {@link DeliveryProcess}, as the case sees it. */
final class Service {
  final Host host;

  /** The name of its host, followed by the number of the start if it is a restart. */
  final String name;

  /** Its publisher number; 0 for a subscriber. */
  final int publisher;

  final HistoryFile.Reader history;

  private final PeerProcess process;
  private JsonNode state = MissingNode.getInstance();
  private JsonNode ready = MissingNode.getInstance();
  private int seen;
  private boolean killed;

  /** Starts a JVM with default options and a 1 GiB heap. Its history and log go to a directory. */
  Service(
      Host host, String name, int publisher, Path directory, String settings, List<Host> seeds) {
    this.host = host;
    this.name = name;
    this.publisher = publisher;
    Path file = directory.resolve(name + ".history");
    this.history = new HistoryFile.Reader(file);
    String log = directory.resolve(name + ".log").toString();
    List<String> command = new ArrayList<>(List.of("sh", "-c", "exec \"$@\" 2> \"$0\"", log));
    command.addAll(
        Lab.javaCommand(
            host.namespace(),
            List.of("-Xmx1g", "-XX:+ExitOnOutOfMemoryError"),
            DeliveryProcess.class));
    command.addAll(List.of("" + publisher, file.toString(), host.dataCentre(), settings));
    seeds.stream()
        .filter(seed -> !seed.equals(host))
        .forEach(seed -> command.add(seed.address() + ":4001"));
    this.process = PeerProcess.start(name, command);
  }

  /** Reads what the process has printed, after waiting up to a timeout for its next line. */
  void update(Duration timeout) {
    for (JsonNode event : process.eventsFrom(seen, timeout)) {
      seen++;
      state = PeerProcess.is("state").test(event) ? event : state;
      ready = PeerProcess.is("ready").test(event) ? event : ready;
    }
    if (isReady() && !killed && ProcessHandle.of(pid()).isEmpty()) {
      throw process.failed("was expected to keep running");
    }
  }

  /** Returns a number from the latest state. */
  long get(String field) {
    return state.path(field).asLong();
  }

  String lastFailure() {
    return state.path("lastFailure").asText();
  }

  /** Returns the highest event of a publisher that this process has published or handled. */
  long position(Service source) {
    return get("publisher") == source.publisher ? get("position") : 0;
  }

  /** Returns whether the topic's {@code ready()} has completed. */
  boolean isReady() {
    return !ready.isMissingNode();
  }

  /** Returns when it did. On Linux, all processes share the clock of {@link System#nanoTime}. */
  long readyNanos() {
    return ready.path("nanos").asLong();
  }

  /** Returns whether it is connected to another service, and knows that service's subscription. */
  boolean knows(Service other) {
    return lists("connected", other) && (other.publisher > 0 || lists("subscribers", other));
  }

  /** Sets the events per second of a publisher. */
  void setRate(int rate) {
    process.command(Integer.toString(rate));
  }

  void signal(String signal) {
    Lab.sh("kill -" + signal + " " + pid());
  }

  void kill() {
    killed = true;
    process.kill();
  }

  boolean isKilled() {
    return killed;
  }

  private long pid() {
    return ready.path("pid").asLong();
  }

  private boolean lists(String field, Service other) {
    for (JsonNode id : state.path(field)) {
      if (id.equals(other.ready.path("peerId"))) {
        return true;
      }
    }
    return false;
  }
}
