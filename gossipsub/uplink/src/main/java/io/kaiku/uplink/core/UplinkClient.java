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
 * The device side of the uplink protocol. It keeps an uplink open to each relay, sends each message
 * to the active one, and takes each publish to exactly one {@link Finished}. The caller does the
 * I/O, identifies relays by their index, and bounds the number of publishes.
 *
 * <p>A relay stays active until its uplink ends or <em>stalls</em>, that is, returns no result for
 * a while. Its unanswered messages then go to another relay, and the first confirmation counts. A
 * stalled uplink stays open, so a slow link never carries a message twice to one relay.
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
   * @param windowBytes the most unanswered bytes per relay, which a single message may exceed
   */
  public record Config(long failoverMs, long minRate, long timeoutMs, long windowBytes) {}

  /** An input from the local peer. */
  public sealed interface Command {}

  /** Opens the uplinks. Any other command does so too. */
  public record Start() implements Command {}

  /** Publishes an encoded message. Tokens must increase. */
  public record Publish(long token, UplinkFrame frame) implements Command {}

  /** A response has arrived on the substream of the latest {@link Open}. */
  public record Responded(int relay, UplinkResponse response) implements Command {}

  /**
   * The substream of the latest {@link Open} has ended, or could not be opened.
   *
   * @param refused whether the relay does not serve the protocol
   */
  public record Ended(int relay, boolean refused, String reason) implements Command {}

  /** An output for the local peer. */
  public sealed interface Event {}

  /** Requests a new substream to a relay. */
  public record Open(int relay) implements Event {}

  /** Requests that a message is written as one frame. */
  public record Send(int relay, long token, UplinkFrame frame) implements Event {}

  /** A relay has accepted the uplink. */
  public record Accepted(int relay) implements Event {}

  /** An uplink is over. Its substream must be reset, and no more of its inputs passed on. */
  public record Closed(int relay, String reason) implements Event {}

  /** Another relay has become the active one. */
  public record FailedOver(int from, int to) implements Event {}

  /**
   * The result of a publish.
   *
   * @param relay the relay that has confirmed the message; meaningless for another status
   */
  public record Finished(long token, Status status, int relay, String reason) implements Event {}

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

    /** The relays whose current uplink carries the message. */
    final BitSet sentTo = new BitSet();

    /** The relays that have failed to deliver the message. */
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

  private static final class Relay {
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
    boolean takesHeaders;
    boolean full;
    boolean stalled;
    boolean refused;
    String problem = "connecting";

    Relay(int index, String name) {
      this.index = index;
      this.name = name;
    }

    /** Returns whether messages should go to this relay, or wait for its first attempt to open. */
    boolean isCandidate() {
      return state != State.CLOSED && !stalled;
    }
  }

  private final Config config;
  private final RandomGenerator random;
  private final List<Relay> relays = new ArrayList<>();
  private final LinkedHashMap<Long, Publication> unfinished = new LinkedHashMap<>();

  /** The unfinished publishes that need a relay, by token. */
  private final TreeMap<Long, Publication> waiting = new TreeMap<>();

  private Relay active;

  /**
   * Grows with each stall until nothing is unfinished, so that a link below {@code minRate} is not
   * flooded with repeats.
   */
  private int stallDoublings;

  private long lastResultMs = Long.MIN_VALUE;
  private long timerDueMs = Long.MAX_VALUE;

  /**
   * Creates a client for at least one relay, in order of preference. The names appear in error
   * messages.
   */
  public UplinkClient(List<String> relayNames, Config config, RandomGenerator random) {
    this.config = config;
    this.random = random;
    relayNames.forEach(name -> relays.add(new Relay(relays.size(), name)));
    this.active = relays.getFirst();
  }

  /** Describes the state of each relay. */
  public String status() {
    return relays.stream()
        .map(
            relay ->
                relay.name
                    + ": "
                    + (relay.state != State.OPEN
                        ? relay.problem
                        : relay.stalled ? "not responding" : "connected"))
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
    for (Relay relay : relays) {
      if (deadlineMs(relay) <= nowMs) {
        onDeadline(relay, nowMs, out);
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
      case Responded(int relay, var response) ->
          onResponse(relays.get(relay), response, nowMs, out);
      case Ended(int relay, boolean refused, String reason) ->
          close(relays.get(relay), refused, reason, nowMs, out);
    }
  }

  private void onResponse(
      Relay relay, UplinkResponse response, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (response) {
      case UplinkResponse.Accept(int maxMessageBytes, boolean takesHeaders)
          when relay.state == State.OPENING -> {
        relay.takesHeaders = takesHeaders;
        relay.state = State.OPEN;
        relay.stateMs = nowMs;
        relay.maxMessageBytes = maxMessageBytes;
        relay.stalled = false;
        relay.refused = false;
        out.emit(new Accepted(relay.index));
      }
      case UplinkResponse.Result result when relay.unanswered.containsKey(result.number()) ->
          onResult(relay, result, nowMs, out);
      case UplinkResponse.Close(boolean denied, String reason) ->
          close(relay, denied, (denied ? "denied: " : "") + reason, nowMs, out);
      default -> close(relay, false, "it sent an unexpected response", nowMs, out);
    }
  }

  private void onResult(
      Relay relay, UplinkResponse.Result result, long nowMs, Outbox<Void, Timer, Event> out) {
    Publication publication = Objects.requireNonNull(relay.unanswered.remove(result.number()));
    publication.sentTo.clear(relay.index);
    relay.unansweredBytes -= publication.message.size();
    relay.progressMs = nowMs;
    relay.stalled = false;
    relay.failures = 0;
    lastResultMs = nowMs;
    if (!unfinished.containsKey(publication.token)) {
      return;
    }
    String reason = relay.name + ": " + result.reason();
    switch (result.status()) {
      case CONFIRMED -> {
        if (publication.declinedBy.get(active.index)) {
          activate(relay, out);
        }
        finish(publication, Status.CONFIRMED, relay, "", out);
      }
      case REJECTED -> finish(publication, Status.REJECTED, relay, reason, out);
      case NO_SUBSCRIBERS, UNCONFIRMED, DECLINED ->
          decline(publication, relay, result.status(), reason);
    }
  }

  /** A message that may still arrive through one relay stays unconfirmed. */
  private void decline(Publication publication, Relay relay, Status status, String reason) {
    if (status == Status.UNCONFIRMED
        || (status == Status.DECLINED && publication.declinedAs != Status.UNCONFIRMED)) {
      publication.declinedAs = status;
      publication.reason = reason;
    }
    publication.declinedBy.set(relay.index);
    waiting.put(publication.token, publication);
  }

  private long deadlineMs(Relay relay) {
    return switch (relay.state) {
      case CLOSED -> relay.stateMs;
      case OPENING -> relay.stateMs + (relay.stalled ? OPEN_TIMEOUT_MS : config.failoverMs);
      case OPEN -> {
        long stallMs =
            (config.failoverMs + transmissionMs(relay.unansweredBytes)) << stallDoublings;
        yield relay.unanswered.isEmpty()
            ? Long.MAX_VALUE
            : relay.progressMs + stallMs + (relay.stalled ? config.timeoutMs : 0);
      }
    };
  }

  private void onDeadline(Relay relay, long nowMs, Outbox<Void, Timer, Event> out) {
    if (relay.state == State.CLOSED) {
      relay.state = State.OPENING;
      relay.stateMs = nowMs;
      out.emit(new Open(relay.index));
    } else if (relay.stalled) {
      close(relay, false, "it did not respond in time", nowMs, out);
    } else {
      relay.stalled = true;
      if (requeue(relay)) {
        stallDoublings = Math.min(stallDoublings + 1, MAX_STALL_DOUBLINGS);
      }
    }
  }

  private void close(
      Relay relay, boolean refused, String reason, long nowMs, Outbox<Void, Timer, Event> out) {
    if (relay.state == State.OPEN && nowMs - relay.stateMs >= BACKOFF.maxMs()) {
      relay.failures = 0;
    }
    long backoffMs = BACKOFF.delayMs(relay.failures++);
    var unused = requeue(relay);
    relay.unanswered.values().forEach(publication -> publication.sentTo.clear(relay.index));
    relay.unanswered.clear();
    relay.unansweredBytes = 0;
    relay.lastNumber = 0;
    relay.state = State.CLOSED;
    relay.stateMs = nowMs + backoffMs - random.nextLong(backoffMs / 2);
    relay.stalled = true; // no message waits for the next attempt if another relay is open
    relay.refused = refused;
    relay.problem = reason;
    out.emit(new Closed(relay.index, reason));
  }

  /**
   * Lets the unanswered messages of a relay wait for another one. Returns whether there are any.
   */
  private boolean requeue(Relay relay) {
    int before = waiting.size();
    for (Publication publication : relay.unanswered.values()) {
      if (unfinished.containsKey(publication.token)) {
        waiting.put(publication.token, publication);
      }
    }
    return waiting.size() > before;
  }

  /**
   * Fails the publishes that have timed out, and all of them while every relay refuses the uplink.
   */
  private void failHopeless(long nowMs, Outbox<Void, Timer, Event> out) {
    boolean refused = relays.stream().allMatch(relay -> relay.refused);
    while (!unfinished.isEmpty() && (refused || oldestDeadlineMs() <= nowMs)) {
      Publication oldest = unfinished.firstEntry().getValue();
      if (refused && oldest.deadlineMs == Long.MAX_VALUE) {
        finish(
            oldest, Status.REJECTED, active, "no relay accepts the uplink (" + status() + ")", out);
      } else {
        finish(
            oldest,
            Status.UNCONFIRMED,
            active,
            "no relay has confirmed it (" + status() + ")",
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

  /** Sends the waiting messages in order, until one has no relay or no room. */
  private void dispatch(long nowMs, Outbox<Void, Timer, Event> out) {
    while (!waiting.isEmpty()) {
      Publication next = waiting.firstEntry().getValue();
      int size = next.message.size();
      Relay relay = relayFor(next, out);
      if (relay == null && !next.declinedBy.isEmpty() && next.sentTo.isEmpty()) {
        finish(next, next.declinedAs, active, next.reason, out);
      } else if (relay == null ? !next.declinedBy.isEmpty() : next.sentTo.get(relay.index)) {
        waiting.remove(next.token); // a result or the end of an uplink brings it back
      } else if (relay == null || relay.state != State.OPEN) {
        return;
      } else if (next.frame.hasAttributes() && !relay.takesHeaders) {
        decline(
            next,
            relay,
            Status.DECLINED,
            relay.name
                + " runs release 1.0, which carries no keys, subjects or headers; upgrade it");
      } else if (size + next.frame.headerBytes() > relay.maxMessageBytes) {
        finish(
            next,
            Status.REJECTED,
            relay,
            "it has "
                + size
                + " bytes with its signature, but "
                + relay.name
                + " allows "
                + relay.maxMessageBytes
                + ": split it, or raise kaiku.uplink.serve.max-message-bytes there",
            out);
      } else if (hasRoom(relay, size)) {
        send(relay, next, nowMs, out);
      } else {
        return;
      }
    }
  }

  private @Nullable Relay relayFor(Publication publication, Outbox<Void, Timer, Event> out) {
    if (!active.isCandidate()) {
      relays.stream()
          .filter(relay -> relay.isCandidate() && relay.state == State.OPEN)
          .findFirst()
          .ifPresent(relay -> activate(relay, out));
    }
    return Stream.concat(Stream.of(active), relays.stream())
        .filter(relay -> relay.isCandidate() && !publication.declinedBy.get(relay.index))
        .findFirst()
        .orElse(null);
  }

  private void activate(Relay relay, Outbox<Void, Timer, Event> out) {
    out.emit(new FailedOver(active.index, relay.index));
    active = relay;
  }

  /**
   * Returns whether a message fits into the window. A window that was full must first be half
   * empty, as in TCP's avoidance of the silly window syndrome, so that a backlog of small messages
   * shares its packets.
   */
  private boolean hasRoom(Relay relay, int size) {
    int count = relay.unanswered.size();
    boolean halfEmpty =
        2 * count <= UplinkResponse.MAX_UNANSWERED
            && 2 * relay.unansweredBytes <= config.windowBytes;
    boolean fits =
        count == 0
            || (count < UplinkResponse.MAX_UNANSWERED
                && relay.unansweredBytes + size <= config.windowBytes);
    relay.full = !fits || (relay.full && !halfEmpty);
    return !relay.full;
  }

  private void send(
      Relay relay, Publication publication, long nowMs, Outbox<Void, Timer, Event> out) {
    int size = publication.message.size();
    if (relay.unanswered.isEmpty()) {
      relay.progressMs = nowMs;
    }
    relay.unanswered.put(++relay.lastNumber, publication);
    relay.unansweredBytes += size;
    publication.sentTo.set(relay.index);
    publication.deadlineMs =
        Math.min(publication.deadlineMs, nowMs + config.timeoutMs + transmissionMs(size));
    waiting.remove(publication.token);
    out.emit(
        new Send(
            relay.index,
            publication.token,
            relay.takesHeaders ? publication.frame : UplinkFrame.of(publication.message)));
  }

  private void finish(
      Publication publication,
      Status status,
      Relay relay,
      String reason,
      Outbox<Void, Timer, Event> out) {
    unfinished.remove(publication.token);
    waiting.remove(publication.token);
    if (unfinished.isEmpty()) {
      stallDoublings = 0;
    }
    out.emit(new Finished(publication.token, status, relay.index, reason));
  }

  private long transmissionMs(long bytes) {
    return 1_000 * bytes / config.minRate;
  }

  private void setTimer(long nowMs, Outbox<Void, Timer, Event> out) {
    long dueMs = unfinished.isEmpty() ? Long.MAX_VALUE : oldestDeadlineMs();
    for (Relay relay : relays) {
      dueMs = Math.min(dueMs, deadlineMs(relay));
    }
    if (dueMs < timerDueMs) {
      timerDueMs = dueMs;
      out.after(Math.max(1, dueMs - nowMs), new Timer(dueMs));
    }
  }
}
