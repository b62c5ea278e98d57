package io.kaiku.interop;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A peer as a process that prints one JSON object a line; its events are kept in order and can be
 * awaited.
 */
public final class PeerProcess implements AutoCloseable {
  /** How long something awaited may take before it counts as failed. */
  static final Duration PATIENCE = Duration.ofMinutes(1);

  /** Any port on loopback. */
  static final String LOCAL = "/ip4/127.0.0.1/tcp/0";

  /** The same for QUIC. */
  static final String LOCAL_QUIC = "/ip4/127.0.0.1/udp/0/quic-v1";

  private static final JsonMapper JSON = new JsonMapper();
  private static final int LOG_LINES = 40;
  private static final long END_S = 10;

  /** What the last probe has dialed; the next may dial it, too. */
  private static @Nullable PeerProcess shared;

  private final String name;
  private final Process process;
  private final List<JsonNode> events = new ArrayList<>();
  private final Deque<String> log = new ArrayDeque<>();
  private String sharedAs = "";
  private boolean ended;

  private PeerProcess(String name, Process process) {
    this.name = name;
    this.process = process;
  }

  /** Our command line. */
  static PeerProcess ours(String... arguments) {
    return start("kaiku", List.of(Interop.deploy().resolve("kaiku").toString()), arguments);
  }

  /** Our node that listens on loopback, with plain TCP unless its arguments say where. */
  static PeerProcess ourNode(String... arguments) {
    return ours(join(List.of("node", "--json"), listening(arguments)));
  }

  /** One of these by a command in front of it, such as {@code ip netns exec}. */
  static PeerProcess by(List<String> command, String program, String... arguments) {
    var file = Interop.deploy().resolve(program).toString();
    return start(program, List.of(join(command, file)), arguments);
  }

  /** A foreign peer: {@code deploy/interop/peer} with these arguments. */
  static PeerProcess foreign(String language, String... arguments) {
    var program = Interop.deploy().resolve("interop/peer").toString();
    return start(language, List.of(program, language), arguments);
  }

  /** A foreign peer that listens on loopback, with plain TCP unless its arguments say where. */
  static PeerProcess foreignListener(String language, String... arguments) {
    return foreign(language, join(List.of("listen"), listening(arguments)));
  }

  /** A listener of this name that is running already, or a new one in place of the former. */
  static synchronized PeerProcess shared(String name, Supplier<PeerProcess> start) {
    PeerProcess last = shared;
    if (last != null && last.sharedAs.equals(name) && last.process.isAlive()) {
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

  /** Any command; {@code program} and the arguments name it in failures. */
  public static PeerProcess start(String program, List<String> command, String... arguments) {
    var name = program + " " + String.join(" ", arguments);
    try {
      var peer = new PeerProcess(name, new ProcessBuilder(join(command, arguments)).start());
      // Platform threads: a blocked pipe read holds its carrier and can starve all virtual threads.
      Thread.ofPlatform().daemon().start(peer::readEvents);
      Thread.ofPlatform().daemon().start(peer::readLog);
      return peer;
    } catch (IOException e) {
      throw new UncheckedIOException("cannot start " + name, e);
    }
  }

  public static Predicate<JsonNode> is(String kind) {
    return event -> event.path("event").asText().equals(kind);
  }

  public String peerId() {
    return await("ready", is("ready")).path("peerId").asText();
  }

  /** The first address of the event {@code ready}. */
  public String address() {
    var addresses = await("ready", is("ready")).path("addresses");
    if (addresses.isEmpty()) {
      throw new InteropException(name + " is ready without an address");
    }
    return addresses.path(0).asText();
  }

  /** The first event that fits, now or as soon as it comes. */
  public JsonNode await(String what, Predicate<JsonNode> fits) {
    return awaitCount(what, 1, fits).getFirst();
  }

  /** The first so many events that fit. */
  public List<JsonNode> awaitCount(String what, int count, Predicate<JsonNode> fits) {
    List<JsonNode> found = new ArrayList<>();
    int seen = 0;
    while (found.size() < count) {
      var news = eventsFrom(seen, PATIENCE);
      if (news.isEmpty()) {
        throw failed("has " + found.size() + " of " + count + " × " + what);
      }
      seen += news.size();
      news.stream().filter(fits).forEach(found::add);
    }
    return found.subList(0, count);
  }

  /** The first of the last lines of its log that has this text, as soon as there is one. */
  synchronized String awaitLog(String text) {
    long endNanos = System.nanoTime() + PATIENCE.toNanos();
    while (!ended && System.nanoTime() - endNanos < 0) {
      for (String line : log) {
        if (line.contains(text)) {
          return line.substring(line.indexOf(text));
        }
      }
      var unused = eventsFrom(events.size(), Duration.ofMillis(50));
    }
    throw failed("has not logged '" + text + "'");
  }

  /** All events so far that fit. */
  public synchronized List<JsonNode> events(Predicate<JsonNode> fits) {
    return events.stream().filter(fits).toList();
  }

  /**
   * The events after the first {@code seen}, as soon as there are any; none if none comes within
   * the time given, or ever.
   */
  public synchronized List<JsonNode> eventsFrom(int seen, Duration patience) {
    long deadlineNanos = System.nanoTime() + patience.toNanos();
    long leftMs = patience.toMillis();
    try {
      while (events.size() <= seen && !ended && leftMs > 0) {
        wait(leftMs);
        leftMs = (deadlineNanos - System.nanoTime()) / 1_000_000;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InteropException(name + ": interrupted");
    }
    return List.copyOf(events.subList(Math.min(seen, events.size()), events.size()));
  }

  /** What to throw when this peer does not do what it should. */
  public synchronized InteropException failed(String what) {
    return new InteropException(
        name
            + (ended ? ", which has ended, " : " ")
            + what
            + (events.isEmpty() ? "" : "; its last event is " + events.getLast())
            + (log.isEmpty() ? "" : "; its log ends with: " + String.join(" ⏎ ", log)));
  }

  /** Writes a line to the process. */
  public void command(String line) {
    write((line + "\n").getBytes(StandardCharsets.UTF_8));
  }

  void write(byte[] bytes) {
    try {
      OutputStream stdin = process.getOutputStream();
      stdin.write(bytes);
      stdin.flush();
    } catch (IOException e) {
      throw failed("does not read: " + e.getMessage());
    }
  }

  public void endInput() {
    try {
      process.getOutputStream().close();
    } catch (IOException e) {
      throw failed("does not read: " + e.getMessage());
    }
  }

  /** Waits for the end and fails unless the exit code is 0. */
  public void awaitSuccess() {
    awaitEnd();
    if (process.exitValue() != 0) {
      throw failed("exits with " + process.exitValue());
    }
  }

  /** Ends it without a goodbye (SIGKILL), and waits until its address is free again. */
  public void kill() {
    process.destroyForcibly();
    awaitEnd();
  }

  /** Asks it to end, and makes sure that it does. */
  @Override
  public void close() {
    process.destroy();
    try {
      if (!process.waitFor(END_S, TimeUnit.SECONDS)) {
        process.destroyForcibly();
      }
    } catch (InterruptedException e) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
    }
  }

  private void awaitEnd() {
    try {
      if (!process.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS)) {
        throw failed("does not end");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InteropException(name + ": interrupted");
    }
  }

  private void readEvents() {
    try (var lines = process.inputReader(StandardCharsets.UTF_8)) {
      for (var line = lines.readLine(); line != null; line = lines.readLine()) {
        var event = parse(line);
        synchronized (this) {
          events.add(event);
          notifyAll();
        }
      }
    } catch (IOException e) {
      note("stdout: " + e.getMessage());
    }
    synchronized (this) {
      ended = true;
      notifyAll();
    }
  }

  private JsonNode parse(String line) {
    try {
      return JSON.readTree(line);
    } catch (JsonProcessingException e) {
      note("not JSON: " + line);
      return JSON.createObjectNode();
    }
  }

  private void readLog() {
    try (var lines = process.errorReader(StandardCharsets.UTF_8)) {
      for (var line = lines.readLine(); line != null; line = lines.readLine()) {
        note(line);
      }
    } catch (IOException e) {
      note("stderr: " + e.getMessage());
    }
  }

  private synchronized void note(String line) {
    log.add(line);
    if (log.size() > LOG_LINES) {
      log.remove();
    }
  }
}
