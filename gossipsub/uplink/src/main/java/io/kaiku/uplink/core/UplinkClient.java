package io.kaiku.uplink.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.uplink.core.UplinkResponse.Status;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The device side of the uplink protocol. It keeps an uplink open to each server, sends each
 * message to the active one, and takes each publish to exactly one {@link Finished}. The caller
 * does the I/O, identifies servers by their index, and bounds the number of publishes.
 *
 * <p>A server stays active until its uplink ends or <em>stalls</em>, that is, returns no result for
 * a while. Its unanswered messages then go to another server, and the first confirmation counts. A
 * stalled uplink stays open, so a slow link never carries a message twice to one server.
 */
public final class UplinkClient
    implements Machine<UplinkClient.Command, Void, UplinkClient.Timer, UplinkClient.Event> {
  private static final Backoff BACKOFF = new Backoff(250, 10_000);

  /** The limit for dialing and admission together. */
  private static final long OPEN_TIMEOUT_MS = 30_000;

  private static final int MAX_STALL_DOUBLINGS = 3;

  /**
   * The settings of a device.
   *
   * @param failoverMs how long an uplink may return no result, in addition to the time that its
   *     messages take at {@code minRate}
   * @param minRate the lowest expected speed of the link, in bytes per second
   * @param timeoutMs how long a message may wait for its confirmation, or for any progress while it
   *     is unsent
   * @param windowBytes the most unanswered bytes per server, which a single message may exceed
   */
  public record Config(long failoverMs, long minRate, long timeoutMs, long windowBytes) {}

  /** An input from the local peer. */
  public sealed interface Command {}

  /** Opens the uplinks. Any other command does so too. */
  public record Start() implements Command {}

  /** Publishes an encoded message. Tokens must increase. */
  public record Publish(long token, UplinkFrame frame) implements Command {}

  /** A response has arrived on the substream of the latest {@link Open}. */
  public record Responded(int server, UplinkResponse response) implements Command {}

  /**
   * The substream of the latest {@link Open} has ended, or could not be opened.
   *
   * @param refused whether the server does not serve the protocol
   */
  public record Ended(int server, boolean refused, String reason) implements Command {}

  /** An output for the local peer. */
  public sealed interface Event {}

  /** Requests a new substream to a server. */
  public record Open(int server) implements Event {}

  /** Requests that a message is written as one frame. */
  public record Send(int server, long token, UplinkFrame frame) implements Event {}

  /** A server has accepted the uplink. */
  public record Accepted(int server) implements Event {}

  /** An uplink is over. Its substream must be reset, and no more of its inputs passed on. */
  public record Closed(int server, String reason) implements Event {}

  /** Another server has become the active one. */
  public record FailedOver(int from, int to) implements Event {}

  /**
   * The result of a publish.
   *
   * @param server the server that has confirmed the message; meaningless for another status
   */
  public record Finished(long token, Status status, int server, String reason) implements Event {}

  /** The next deadline. */
  public record Timer(long dueMs) {}

  private enum State {
    CLOSED,
    OPENING,
    OPEN
  }

  private static final class Publication {
    final long token;
    final UplinkFrame frame;
    final Bytes message;
    final long addedMs;

    /** The servers whose current uplink carries the message. */
    final BitSet sentTo = new BitSet();

    /** The servers that have failed to deliver the message. */
    final BitSet declinedBy = new BitSet();

    Status declinedAs = Status.NO_SUBSCRIBERS;
    String reason = "";
    long deadlineMs = Long.MAX_VALUE;

    Publication(long token, UplinkFrame frame, long addedMs) {
      this.token = token;
      this.frame = frame;
      this.message = frame.message();
      this.addedMs = addedMs;
    }
  }

  private static final class Server {
    final int index;
    final String name;
    final Map<Long, Publication> unanswered = new LinkedHashMap<>();
    State state = State.CLOSED;

    /** When the state began; in the state CLOSED, when it ends. */
    long stateMs = Long.MIN_VALUE;

    long progressMs;
    long unansweredBytes;
    long lastNumber;
    int maxMessageBytes;
    int failures;
    boolean full;
    boolean stalled;
    boolean refused;
    String problem = "connecting";

    Server(int index, String name) {
      this.index = index;
      this.name = name;
    }

    /** Returns whether messages should go to this server, or wait for its first attempt to open. */
    boolean isCandidate() {
      return state != State.CLOSED && !stalled;
    }
  }

  private final Config config;
  private final RandomGenerator random;
  private final List<Server> servers = new ArrayList<>();
  private final LinkedHashMap<Long, Publication> unfinished = new LinkedHashMap<>();

  /** The unfinished publishes that need a server, by token. */
  private final TreeMap<Long, Publication> waiting = new TreeMap<>();

  private Server active;

  /**
   * Grows with each stall until nothing is unfinished, so that a link below {@code minRate} is not
   * flooded with repeats.
   */
  private int stallDoublings;

  private long lastResultMs = Long.MIN_VALUE;
  private long timerDueMs = Long.MAX_VALUE;

  /**
   * Creates a client for at least one server, in order of preference. The names appear in error
   * messages.
   */
  public UplinkClient(List<String> serverNames, Config config, RandomGenerator random) {
    this.config = config;
    this.random = random;
    serverNames.forEach(name -> servers.add(new Server(servers.size(), name)));
    this.active = servers.getFirst();
  }

  /** Describes the state of each server. */
  public String status() {
    return servers.stream()
        .map(
            server ->
                server.name
                    + ": "
                    + (server.state != State.OPEN
                        ? server.problem
                        : server.stalled ? "not responding" : "connected"))
        .collect(Collectors.joining(", "));
  }

  @Override
  public void handle(In<Command, Void, Timer> in, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (in) {
      case In.Do(var command) -> onCommand(command, nowMs, out);
      case In.Fired(Timer(long dueMs)) ->
          timerDueMs = dueMs == timerDueMs ? Long.MAX_VALUE : timerDueMs;
      default -> throw in.unexpected();
    }
    for (Server server : servers) {
      if (deadlineMs(server) <= nowMs) {
        onDeadline(server, nowMs, out);
      }
    }
    failHopeless(nowMs, out);
    dispatch(nowMs, out);
    setTimer(nowMs, out);
  }

  private void onCommand(Command command, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (command) {
      case Start() -> {}
      case Publish(long token, UplinkFrame frame) -> {
        var publication = new Publication(token, frame, nowMs);
        unfinished.put(token, publication);
        waiting.put(token, publication);
      }
      case Responded(int server, var response) ->
          onResponse(servers.get(server), response, nowMs, out);
      case Ended(int server, boolean refused, String reason) ->
          close(servers.get(server), refused, reason, nowMs, out);
    }
  }

  private void onResponse(
      Server server, UplinkResponse response, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (response) {
      case UplinkResponse.Accept(int maxMessageBytes) when server.state == State.OPENING -> {
        server.state = State.OPEN;
        server.stateMs = nowMs;
        server.maxMessageBytes = maxMessageBytes;
        server.stalled = false;
        server.refused = false;
        out.emit(new Accepted(server.index));
      }
      case UplinkResponse.Result result when server.unanswered.containsKey(result.number()) ->
          onResult(server, result, nowMs, out);
      case UplinkResponse.Close(boolean denied, String reason) ->
          close(server, denied, (denied ? "denied: " : "") + reason, nowMs, out);
      default -> close(server, false, "it sent an unexpected response", nowMs, out);
    }
  }

  private void onResult(
      Server server, UplinkResponse.Result result, long nowMs, Outbox<Void, Timer, Event> out) {
    Publication publication = Objects.requireNonNull(server.unanswered.remove(result.number()));
    publication.sentTo.clear(server.index);
    server.unansweredBytes -= publication.message.size();
    server.progressMs = nowMs;
    server.stalled = false;
    server.failures = 0;
    lastResultMs = nowMs;
    if (!unfinished.containsKey(publication.token)) {
      return;
    }
    String reason = server.name + ": " + result.reason();
    switch (result.status()) {
      case CONFIRMED -> {
        if (publication.declinedBy.get(active.index)) {
          activate(server, out);
        }
        finish(publication, Status.CONFIRMED, server, "", out);
      }
      case REJECTED -> finish(publication, Status.REJECTED, server, reason, out);
      case NO_SUBSCRIBERS, UNCONFIRMED, DECLINED ->
          decline(publication, server, result.status(), reason);
    }
  }

  /** A message that may still arrive through one server stays unconfirmed. */
  private void decline(Publication publication, Server server, Status status, String reason) {
    if (status == Status.UNCONFIRMED
        || (status == Status.DECLINED && publication.declinedAs != Status.UNCONFIRMED)) {
      publication.declinedAs = status;
      publication.reason = reason;
    }
    publication.declinedBy.set(server.index);
    waiting.put(publication.token, publication);
  }

  private long deadlineMs(Server server) {
    return switch (server.state) {
      case CLOSED -> server.stateMs;
      case OPENING -> server.stateMs + (server.stalled ? OPEN_TIMEOUT_MS : config.failoverMs);
      case OPEN -> {
        long stallMs =
            (config.failoverMs + transmissionMs(server.unansweredBytes)) << stallDoublings;
        yield server.unanswered.isEmpty()
            ? Long.MAX_VALUE
            : server.progressMs + stallMs + (server.stalled ? config.timeoutMs : 0);
      }
    };
  }

  private void onDeadline(Server server, long nowMs, Outbox<Void, Timer, Event> out) {
    if (server.state == State.CLOSED) {
      server.state = State.OPENING;
      server.stateMs = nowMs;
      out.emit(new Open(server.index));
    } else if (server.stalled) {
      close(server, false, "it did not respond in time", nowMs, out);
    } else {
      server.stalled = true;
      if (requeue(server)) {
        stallDoublings = Math.min(stallDoublings + 1, MAX_STALL_DOUBLINGS);
      }
    }
  }

  private void close(
      Server server, boolean refused, String reason, long nowMs, Outbox<Void, Timer, Event> out) {
    if (server.state == State.OPEN && nowMs - server.stateMs >= BACKOFF.maxMs()) {
      server.failures = 0;
    }
    long backoffMs = BACKOFF.delayMs(server.failures++);
    var unused = requeue(server);
    server.unanswered.values().forEach(publication -> publication.sentTo.clear(server.index));
    server.unanswered.clear();
    server.unansweredBytes = 0;
    server.lastNumber = 0;
    server.state = State.CLOSED;
    server.stateMs = nowMs + backoffMs - random.nextLong(backoffMs / 2);
    server.stalled = true; // no message waits for the next attempt if another server is open
    server.refused = refused;
    server.problem = reason;
    out.emit(new Closed(server.index, reason));
  }

  /**
   * Lets the unanswered messages of a server wait for another one. Returns whether there are any.
   */
  private boolean requeue(Server server) {
    int before = waiting.size();
    for (Publication publication : server.unanswered.values()) {
      if (unfinished.containsKey(publication.token)) {
        waiting.put(publication.token, publication);
      }
    }
    return waiting.size() > before;
  }

  /**
   * Fails the publishes that have timed out, and all of them while every server refuses the uplink.
   */
  private void failHopeless(long nowMs, Outbox<Void, Timer, Event> out) {
    boolean refused = servers.stream().allMatch(server -> server.refused);
    while (!unfinished.isEmpty() && (refused || oldestDeadlineMs() <= nowMs)) {
      Publication oldest = unfinished.firstEntry().getValue();
      if (refused && oldest.deadlineMs == Long.MAX_VALUE) {
        finish(
            oldest,
            Status.REJECTED,
            active,
            "no uplink server accepts the uplink (" + status() + ")",
            out);
      } else {
        finish(
            oldest,
            Status.UNCONFIRMED,
            active,
            "no uplink server has confirmed it (" + status() + ")",
            out);
      }
    }
  }

  /**
   * A message that was never sent has no fixed deadline, so a backlog that is shrinking does not
   * time out.
   */
  private long oldestDeadlineMs() {
    Publication oldest = unfinished.firstEntry().getValue();
    return oldest.deadlineMs != Long.MAX_VALUE
        ? oldest.deadlineMs
        : Math.max(oldest.addedMs, lastResultMs) + config.timeoutMs;
  }

  /** Sends the waiting messages in order, until one has no server or no room. */
  private void dispatch(long nowMs, Outbox<Void, Timer, Event> out) {
    while (!waiting.isEmpty()) {
      Publication next = waiting.firstEntry().getValue();
      int size = next.message.size();
      Server server = serverFor(next, out);
      if (server == null && !next.declinedBy.isEmpty() && next.sentTo.isEmpty()) {
        finish(next, next.declinedAs, active, next.reason, out);
      } else if (server == null ? !next.declinedBy.isEmpty() : next.sentTo.get(server.index)) {
        waiting.remove(next.token); // a result or the end of an uplink brings it back
      } else if (server == null || server.state != State.OPEN) {
        return;
      } else if (size + next.frame.headerBytes() > server.maxMessageBytes) {
        finish(
            next,
            Status.REJECTED,
            server,
            "it has "
                + size
                + " bytes with its signature, but "
                + server.name
                + " allows "
                + server.maxMessageBytes
                + ": split it, or raise kaiku.uplink.serve.max-message-bytes there",
            out);
      } else if (hasRoom(server, size)) {
        send(server, next, nowMs, out);
      } else {
        return;
      }
    }
  }

  private @Nullable Server serverFor(Publication publication, Outbox<Void, Timer, Event> out) {
    if (!active.isCandidate()) {
      servers.stream()
          .filter(server -> server.isCandidate() && server.state == State.OPEN)
          .findFirst()
          .ifPresent(server -> activate(server, out));
    }
    return Stream.concat(Stream.of(active), servers.stream())
        .filter(server -> server.isCandidate() && !publication.declinedBy.get(server.index))
        .findFirst()
        .orElse(null);
  }

  private void activate(Server server, Outbox<Void, Timer, Event> out) {
    out.emit(new FailedOver(active.index, server.index));
    active = server;
  }

  /**
   * Returns whether a message fits into the window. A window that was full must first be half
   * empty, as in TCP's avoidance of the silly window syndrome, so that a backlog of small messages
   * shares its packets.
   */
  private boolean hasRoom(Server server, int size) {
    int count = server.unanswered.size();
    boolean halfEmpty =
        2 * count <= UplinkResponse.MAX_UNANSWERED
            && 2 * server.unansweredBytes <= config.windowBytes;
    boolean fits =
        count == 0
            || (count < UplinkResponse.MAX_UNANSWERED
                && server.unansweredBytes + size <= config.windowBytes);
    server.full = !fits || (server.full && !halfEmpty);
    return !server.full;
  }

  private void send(
      Server server, Publication publication, long nowMs, Outbox<Void, Timer, Event> out) {
    int size = publication.message.size();
    if (server.unanswered.isEmpty()) {
      server.progressMs = nowMs;
    }
    server.unanswered.put(++server.lastNumber, publication);
    server.unansweredBytes += size;
    publication.sentTo.set(server.index);
    publication.deadlineMs =
        Math.min(publication.deadlineMs, nowMs + config.timeoutMs + transmissionMs(size));
    waiting.remove(publication.token);
    out.emit(new Send(server.index, publication.token, publication.frame));
  }

  private void finish(
      Publication publication,
      Status status,
      Server server,
      String reason,
      Outbox<Void, Timer, Event> out) {
    unfinished.remove(publication.token);
    waiting.remove(publication.token);
    if (unfinished.isEmpty()) {
      stallDoublings = 0;
    }
    out.emit(new Finished(publication.token, status, server.index, reason));
  }

  private long transmissionMs(long bytes) {
    return 1_000 * bytes / config.minRate;
  }

  private void setTimer(long nowMs, Outbox<Void, Timer, Event> out) {
    long dueMs = unfinished.isEmpty() ? Long.MAX_VALUE : oldestDeadlineMs();
    for (Server server : servers) {
      dueMs = Math.min(dueMs, deadlineMs(server));
    }
    if (dueMs < timerDueMs) {
      timerDueMs = dueMs;
      out.after(Math.max(1, dueMs - nowMs), new Timer(dueMs));
    }
  }
}
