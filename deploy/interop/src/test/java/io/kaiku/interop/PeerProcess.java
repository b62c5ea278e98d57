package io.kaiku.interop;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Transcript;
import io.kaiku.kernel.error.Causes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A peer that runs as a child process and prints one JSON event per line. The events are recorded
 * in order and can be awaited.
 */
public final class PeerProcess implements AutoCloseable {
  /** The maximum time to wait for an event or for the process to exit. */
  static final Duration TIMEOUT = Duration.ofMinutes(1);

  /** An ephemeral TCP port on the loopback interface. */
  static final String LOCAL = "/ip4/127.0.0.1/tcp/0";

  /** An ephemeral QUIC port on the loopback interface. */
  static final String LOCAL_QUIC = "/ip4/127.0.0.1/udp/0/quic-v1";

  /** An ephemeral WebTransport port on the loopback interface. */
  static final String LOCAL_WEBTRANSPORT = LOCAL_QUIC + "/webtransport";

  /** An ephemeral WebRTC Direct port on the loopback interface. */
  static final String LOCAL_WEBRTC = "/ip4/127.0.0.1/udp/0/webrtc-direct";

  private static final JsonMapper JSON = new JsonMapper();
  private static final int LOG_LINES = 40;
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

  /** The listener that the previous case used, which the next case may reuse. */
  private static @Nullable PeerProcess shared;

  private final String name;
  private final ChildProcess child;
  private final Transcript<JsonNode> events = new Transcript<>();
  private final Transcript<String> log = new Transcript<>(LOG_LINES);
  private String sharedAs = "";

  private PeerProcess(String name, ChildProcess child) {
    this.name = name;
    this.child = child;
    events.endWith(child.readOutput(line -> events.add(parse(line))));
    log.endWith(child.readErrors(log::add));
  }

  /** Starts the {@code kaiku} command. */
  static PeerProcess kaiku(String... arguments) {
    return start("kaiku", List.of(Interop.deploy().resolve("kaiku").toString()), arguments);
  }

  /**
   * Starts {@code kaiku node}. It listens on loopback TCP unless the arguments include {@code
   * --listen}.
   */
  static PeerProcess kaikuNode(String... arguments) {
    List<String> node =
        List.of(arguments).contains("--topic")
            ? List.of("node", "--json", "--print-events")
            : List.of("node", "--json");
    return kaiku(join(node, listening(arguments)));
  }

  /**
   * Starts a program from {@code deploy/} through a wrapper command, such as {@code ip netns exec}.
   */
  public static PeerProcess startWrapped(
      List<String> command, String program, String... arguments) {
    var file = Interop.deploy().resolve(program).toString();
    return start(program, List.of(join(command, file)), arguments);
  }

  /**
   * Starts a program from {@code deploy/} in a network namespace. Spaces separate the arguments.
   */
  public static PeerProcess startIn(String namespace, String program, String line) {
    return startWrapped(List.of("ip", "netns", "exec", namespace), program, line.split(" "));
  }

  /** Starts a go, rust or js peer with {@code deploy/interop/peer}. */
  static PeerProcess foreign(String language, String... arguments) {
    var program = Interop.deploy().resolve("interop/peer").toString();
    return start(language, List.of(program, language), arguments);
  }

  /**
   * Starts a listening foreign peer. It uses loopback TCP unless the arguments include {@code
   * --listen}.
   */
  static PeerProcess foreignListener(String language, String... arguments) {
    return foreign(language, join(List.of("listen"), listening(arguments)));
  }

  /**
   * Returns the shared listener if it has this name and is running. Otherwise stops it and starts a
   * new one.
   */
  static synchronized PeerProcess shared(String name, Supplier<PeerProcess> start) {
    PeerProcess last = shared;
    if (last != null && last.sharedAs.equals(name) && last.child.process().isAlive()) {
      return last;
    }
    if (last != null) {
      last.close();
    }
    PeerProcess next = start.get();
    next.sharedAs = name;
    shared = next;
    return next;
  }

  private static String[] listening(String... arguments) {
    return List.of(arguments).contains("--listen")
        ? arguments
        : join(List.of("--listen", LOCAL), arguments);
  }

  static String[] join(List<String> first, String... rest) {
    return Stream.concat(first.stream(), Stream.of(rest)).toArray(String[]::new);
  }

  /** Starts any command. Failure messages identify it by {@code program} and the arguments. */
  public static PeerProcess start(String program, List<String> command, String... arguments) {
    var name = program + " " + String.join(" ", arguments);
    try {
      return new PeerProcess(name, new ChildProcess(new ProcessBuilder(join(command, arguments))));
    } catch (IOException e) {
      throw new UncheckedIOException("cannot start " + name, e);
    }
  }

  /** Returns a predicate that matches the events of the given type. */
  public static Predicate<JsonNode> is(String kind) {
    return has("event", kind);
  }

  /** Returns a predicate that matches the events in which a field has a text. */
  public static Predicate<JsonNode> has(String field, String text) {
    return event -> event.path(field).asText().equals(text);
  }

  /** Returns a predicate that matches the events whose {@code peerId} is that of the given peer. */
  public static Predicate<JsonNode> about(PeerProcess peer) {
    return has("peerId", peer.peerId());
  }

  /** Waits for the {@code ready} event and returns its peer ID. */
  public String peerId() {
    return await("ready", is("ready")).path("peerId").asText();
  }

  /** Waits for the {@code ready} event and returns its first address. */
  public String address() {
    var addresses = await("ready", is("ready")).path("addresses");
    if (addresses.isEmpty()) {
      throw new InteropException(name + " is ready without an address");
    }
    return addresses.path(0).asText();
  }

  /** Waits for the first matching event, which may already have been recorded. */
  public JsonNode await(String description, Predicate<JsonNode> matcher) {
    return awaitCount(description, 1, matcher).getFirst();
  }

  /** Waits for the first {@code count} matching events. */
  public List<JsonNode> awaitCount(String description, int count, Predicate<JsonNode> matcher) {
    List<JsonNode> found = new ArrayList<>();
    int seen = 0;
    // Periodic events, such as scores, must not keep the wait going for ever.
    long endNanos = System.nanoTime() + TIMEOUT.multipliedBy(10).toNanos();
    while (found.size() < count) {
      var newEvents = eventsFrom(seen, TIMEOUT);
      if (newEvents.isEmpty() || System.nanoTime() - endNanos > 0) {
        throw failed("reported only " + found.size() + " of " + count + " × " + description);
      }
      seen += newEvents.size();
      newEvents.stream().filter(matcher).forEach(found::add);
    }
    return found.subList(0, count);
  }

  /** Waits for a recent log line that contains the text, and returns the line from that text on. */
  public String awaitLog(String text) {
    return log.awaitFirst(line -> line.contains(text), TIMEOUT)
        .map(line -> line.substring(line.indexOf(text)))
        .orElseThrow(() -> failed("has not logged '" + text + "'"));
  }

  /** Returns the matching events that have been recorded so far. */
  public List<JsonNode> events(Predicate<JsonNode> matcher) {
    return events.entries().stream().filter(matcher).toList();
  }

  /**
   * Waits until more than {@code seen} events have been recorded, and returns the additional ones.
   * Returns an empty list on timeout or if the process's output has ended.
   */
  public List<JsonNode> eventsFrom(int seen, Duration timeout) {
    if (!events.await(all -> all.size() > seen, timeout)
        && Thread.currentThread().isInterrupted()) {
      throw new InteropException(name + ": interrupted");
    }
    return events.from(seen);
  }

  /**
   * Returns an exception that describes a problem with this peer, with its last event and log
   * lines.
   */
  public InteropException failed(String description) {
    List<JsonNode> last = events.last(1);
    List<String> logged = log.entries();
    return new InteropException(
        name
            + (events.hasEnded() ? ", which has exited, " : " ")
            + description
            + (last.isEmpty() ? "" : "; its last event is " + last.getFirst())
            + (logged.isEmpty() ? "" : "; its log ends with: " + String.join(" ⏎ ", logged)));
  }

  /** Writes a line to the process's standard input. */
  public void command(String line) {
    write((line + "\n").getBytes(StandardCharsets.UTF_8));
  }

  /** Sends a command, and returns the first matching event that follows. */
  public JsonNode request(String line, Predicate<JsonNode> response) {
    int before = events(response).size();
    command(line);
    return awaitCount("a response to " + line, before + 1, response).getLast();
  }

  /** Fails with a description of the problem unless a condition holds. */
  void require(boolean condition, String description) {
    if (!condition) {
      throw failed(description);
    }
  }

  void write(byte[] bytes) {
    try {
      child.write(bytes);
    } catch (IOException e) {
      throw Causes.attach(failed("has closed its input: " + e.getMessage()), e);
    }
  }

  /** Closes the process's standard input. */
  public void endInput() {
    child.closeInput();
  }

  /** Waits for the process to exit, and fails unless the exit code is 0. */
  public void awaitSuccess() {
    awaitExit();
    if (child.process().exitValue() != 0) {
      throw failed("exited with code " + child.process().exitValue());
    }
  }

  /** Waits for the process to exit, and fails if the exit code is 0. */
  public void awaitFailure() {
    awaitExit();
    if (child.process().exitValue() == 0) {
      throw failed("has succeeded");
    }
  }

  /** Kills the process with SIGKILL and waits for it to exit, so that its ports are free. */
  public void kill() {
    child.process().destroyForcibly();
    awaitExit();
  }

  /** Requests termination, and kills the process if it does not exit in time. */
  @Override
  public void close() {
    child.process().destroy();
    child.awaitExitOrKill(STOP_TIMEOUT);
  }

  private void awaitExit() {
    if (!child.awaitExit(TIMEOUT)) {
      throw failed("did not exit in time");
    }
  }

  private JsonNode parse(String line) {
    try {
      return JSON.readTree(line);
    } catch (JsonProcessingException e) {
      log.add("not JSON: " + line);
      return JSON.createObjectNode();
    }
  }
}
