package io.kaiku.uplink.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.uplink.core.UplinkResponse.Close;
import io.kaiku.uplink.core.UplinkResponse.Status;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * The server side of the uplink protocol. It passes the messages of each uplink one at a time
 * through the rate limit and into the router, which keeps their order, and returns one result for
 * each. The caller does the I/O, and bounds the uplinks and their unanswered messages.
 *
 * <p>A message is confirmed by the first acknowledgement of a neighbour. A copy that was only
 * written, as to another implementation, could be lost with this process, so it counts only once
 * the router has stopped waiting for acknowledgements.
 */
public final class UplinkServer
    implements Machine<UplinkServer.Command, Void, UplinkServer.Timer, UplinkServer.Event> {
  /**
   * A message without a result by then is unconfirmed, and is no longer published. A much later
   * copy could pass the subscribers' seen caches.
   */
  static final long RESULT_TIMEOUT_MS = 20_000;

  /** An input from the local peer. It is ignored if its uplink has been released. */
  public sealed interface Command {
    long uplink();
  }

  /** A device has opened a substream, and its admission has begun. */
  public record Opened(long uplink) implements Command {}

  /** Admission has ended, with a refusal or with null. */
  public record Decided(long uplink, @Nullable Close refusal) implements Command {}

  /** A message has arrived. */
  public record Received(long uplink, Bytes message) implements Command {}

  /** Answers {@link Pace}, unless the uplink is ending. */
  public record Paced(long uplink) implements Command {}

  /** The message of the latest {@link Publish} is in the router's queue, or has been refused. */
  public record Queued(long uplink) implements Command {}

  /**
   * A neighbour has acknowledged a message, or it was written to one that sends no
   * acknowledgements.
   */
  public record Copied(long uplink, long number, boolean acknowledged) implements Command {}

  /**
   * A {@link Publish} has ended. The status is null if the message is on its way to neighbours of
   * which none has acknowledged it.
   */
  public record Completed(long uplink, long number, @Nullable Status status, String reason)
      implements Command {}

  /** Ends an uplink once its published messages have their results. */
  public record Terminate(long uplink, String reason) implements Command {}

  /** The substream has ended. */
  public record Ended(long uplink) implements Command {}

  /** An output for the local peer. */
  public sealed interface Event {
    long uplink();
  }

  /** Requests {@link Paced} when the rates allow this many bytes. */
  public record Pace(long uplink, int bytes) implements Event {}

  /**
   * Requests that a message is validated and published, followed by {@link Queued} and {@link
   * Completed}.
   */
  public record Publish(long uplink, long number, Bytes message) implements Event {}

  /**
   * Requests that a response is written.
   *
   * @param messageBytes the size of the message that a result answers
   */
  public record Respond(long uplink, UplinkResponse response, int messageBytes) implements Event {}

  /** The last event of an uplink. No publish of it is in progress. */
  public record Released(long uplink) implements Event {}

  /** The deadline of the oldest unanswered message of an uplink. */
  public record Timer(long uplink) {}

  private static final class Pending {
    final long number;
    final Bytes message;
    final long deadlineMs;
    boolean written;
    boolean completed;

    Pending(long number, Bytes message, long deadlineMs) {
      this.number = number;
      this.message = message;
      this.deadlineMs = deadlineMs;
    }
  }

  private static final class Uplink {
    final long id;
    final LinkedHashMap<Long, Pending> unanswered = new LinkedHashMap<>();
    final Queue<Pending> unpublished = new ArrayDeque<>();
    @Nullable Pending pacing;
    @Nullable Close closing;
    long lastNumber;
    int publishing;
    boolean decided;
    boolean validating;
    boolean ended;
    boolean timerSet;

    Uplink(long id) {
      this.id = id;
    }
  }

  private final int maxMessageBytes;
  private final Map<Long, Uplink> uplinks = new HashMap<>();

  /** Creates a server that announces this size limit. */
  public UplinkServer(int maxMessageBytes) {
    this.maxMessageBytes = maxMessageBytes;
  }

  @Override
  public void handle(In<Command, Void, Timer> in, long nowMs, Outbox<Void, Timer, Event> out) {
    Uplink uplink =
        switch (in) {
          case In.Do(Opened(long id)) -> uplinks.computeIfAbsent(id, Uplink::new);
          case In.Do(var command) -> uplinks.get(command.uplink());
          case In.Fired(Timer(long id)) -> uplinks.get(id);
          default -> throw in.unexpected();
        };
    if (uplink == null) {
      return;
    }
    expire(uplink, nowMs, out);
    if (in instanceof In.Do(var command)) {
      onCommand(uplink, command, nowMs, out);
    } else {
      uplink.timerSet = false;
    }
    advance(uplink, nowMs, out);
  }

  private void onCommand(
      Uplink uplink, Command command, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (command) {
      case Opened opened -> {}
      case Decided(long id, Close refusal) -> {
        uplink.decided = true;
        if (refusal == null) {
          respond(uplink, new UplinkResponse.Accept(maxMessageBytes), 0, out);
        } else {
          close(uplink, refusal);
        }
      }
      case Received(long id, Bytes message) -> {
        if (uplink.closing == null) {
          var pending = new Pending(++uplink.lastNumber, message, nowMs + RESULT_TIMEOUT_MS);
          uplink.unanswered.put(pending.number, pending);
          uplink.unpublished.add(pending);
        }
      }
      case Paced paced -> onPaced(uplink, out);
      case Queued queued -> uplink.validating = false;
      case Copied(long id, long number, boolean acknowledged) -> {
        Pending pending = uplink.unanswered.get(number);
        if (pending != null) {
          pending.written = true;
          if (acknowledged || pending.completed) {
            answer(uplink, pending, Status.CONFIRMED, "", out);
          }
        }
      }
      case Completed(long id, long number, Status status, String reason) -> {
        uplink.publishing--;
        Pending pending = uplink.unanswered.get(number);
        if (pending != null) {
          pending.completed = true;
          if (pending.written) {
            answer(uplink, pending, Status.CONFIRMED, "", out);
          } else if (status != null) {
            answer(uplink, pending, status, reason, out);
          }
        }
      }
      case Terminate(long id, String reason) -> close(uplink, new Close(false, reason));
      case Ended ended -> {
        uplink.ended = true;
        close(uplink, new Close(false, ""));
        uplink.unanswered.clear();
      }
    }
  }

  private static void onPaced(Uplink uplink, Outbox<Void, Timer, Event> out) {
    Pending paced = uplink.pacing;
    uplink.pacing = null;
    if (paced != null && uplink.unpublished.remove(paced)) {
      uplink.validating = true;
      uplink.publishing++;
      out.emit(new Publish(uplink.id, paced.number, paced.message));
    }
  }

  private static void close(Uplink uplink, Close close) {
    uplink.closing = Objects.requireNonNullElse(uplink.closing, close);
    uplink.unpublished.forEach(pending -> uplink.unanswered.remove(pending.number));
    uplink.unpublished.clear();
  }

  private static void expire(Uplink uplink, long nowMs, Outbox<Void, Timer, Event> out) {
    while (!uplink.unanswered.isEmpty()
        && uplink.unanswered.firstEntry().getValue().deadlineMs <= nowMs) {
      Pending late = uplink.unanswered.firstEntry().getValue();
      String reason =
          uplink.unpublished.remove(late)
              ? "it waited too long for the uplink server's rate limit or validator"
              : "no subscriber or keeper has received it in time";
      answer(uplink, late, Status.UNCONFIRMED, reason, out);
    }
  }

  private void advance(Uplink uplink, long nowMs, Outbox<Void, Timer, Event> out) {
    if (uplink.decided
        && uplink.pacing == null
        && !uplink.validating
        && !uplink.unpublished.isEmpty()) {
      uplink.pacing = uplink.unpublished.element();
      out.emit(new Pace(uplink.id, uplink.pacing.message.size()));
    }
    if (!uplink.unanswered.isEmpty()) {
      if (!uplink.timerSet) {
        uplink.timerSet = true;
        out.after(
            uplink.unanswered.firstEntry().getValue().deadlineMs - nowMs, new Timer(uplink.id));
      }
    } else if (uplink.closing != null && uplink.decided && uplink.publishing == 0) {
      respond(uplink, uplink.closing, 0, out);
      uplinks.remove(uplink.id);
      out.emit(new Released(uplink.id));
    }
  }

  private static void answer(
      Uplink uplink,
      Pending pending,
      Status status,
      String reason,
      Outbox<Void, Timer, Event> out) {
    uplink.unanswered.remove(pending.number);
    respond(
        uplink,
        new UplinkResponse.Result(pending.number, status, reason),
        pending.message.size(),
        out);
  }

  private static void respond(
      Uplink uplink, UplinkResponse response, int messageBytes, Outbox<Void, Timer, Event> out) {
    if (!uplink.ended) {
      out.emit(new Respond(uplink.id, response, messageBytes));
    }
  }
}
