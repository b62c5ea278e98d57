package io.kaiku.identify.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.Reason;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The client of the ping protocol (libp2p specs, ping/ping.md). A session sends a number of random
 * payloads to one peer, one at a time and on one stream, and checks that each is echoed.
 *
 * <p>The sessions of one peer run in sequence, because a server accepts only two ping streams per
 * peer. After each result a session waits for {@link Command.Continue}. The caller thereby sets the
 * interval, and a slow caller slows the pings down instead of accumulating results.
 *
 * <p>The actor keeps one stream per peer. It opens the stream for a request if there is none, and
 * discards it when a request fails or yields {@link Rpc.Closed}.
 */
public final class Ping implements Machine<Ping.Command, Ping.Rpc, Void, Ping.Event> {

  /** The protocol ID. */
  public static final String PROTOCOL = "/ipfs/ping/1.0.0";

  /** The size of a payload in bytes. */
  public static final int PAYLOAD_BYTES = 32;

  /** A command from the local peer. Commands for an unknown session are ignored. */
  public sealed interface Command {
    /**
     * Starts a session, or queues it behind the peer's other sessions.
     *
     * @param session an ID that was not used before
     */
    record Start(long session, PeerId peer, int count) implements Command {}

    /** Sends the next ping, or finishes the session if its last result has been reported. */
    record Continue(long session) implements Command {}

    /** Ends a session without further events. A ping in flight is awaited but not reported. */
    record Cancel(long session) implements Command {}
  }

  /** The requests and responses between this state machine and the ping stream to a peer. */
  public sealed interface Rpc {
    /** The request: writes a payload and awaits its echo. */
    record Request(Bytes payload) implements Rpc {}

    /**
     * The outcome of a {@link Request}: the bytes that were read back, and the time since the
     * payload was written.
     */
    record Response(Bytes payload, long roundTripNanos) implements Rpc {}

    /**
     * The outcome of a {@link Request} whose stream the remote peer closed or reset before the echo
     * was complete.
     */
    record Closed() implements Rpc {}

    /** A one-way message: closes the stream, or resets it if {@code code} is an error. */
    record Close(ErrorCode code) implements Rpc {}
  }

  /** The progress of a session. */
  public sealed interface Event {
    /** A ping was echoed. */
    record Succeeded(long session, long roundTripNanos) implements Event {}

    /** A ping failed. The session continues. */
    record Failed(long session, String reason) implements Event {}

    /** All results of the session were consumed. */
    record Finished(long session) implements Event {}
  }

  private static final class Session {
    final Command.Start start;
    int remaining;
    Bytes payload = Bytes.EMPTY;

    /** Whether the last ping succeeded, so that its stream is still open. */
    boolean hasStream;

    Session(Command.Start start) {
      this.start = start;
      this.remaining = start.count;
    }
  }

  private final RandomGenerator random;

  /** The sessions that are neither finished nor cancelled, by ID. */
  private final Map<Long, Session> sessions = new LinkedHashMap<>();

  /** The sessions of each peer. Only the first one is running. */
  private final Map<PeerId, Deque<Session>> queues = new LinkedHashMap<>();

  /** The sessions with a request in flight, by request number. */
  private final Map<Long, Session> inFlight = new LinkedHashMap<>();

  private long lastExchange;

  /**
   * Creates the state machine. A server that can predict {@code random} can fake short round trips.
   */
  public Ping(RandomGenerator random) {
    this.random = random;
  }

  @Override
  public void handle(In<Command, Rpc, Void> in, long nowMs, Outbox<Rpc, Void, Event> out) {
    switch (in) {
      case In.Do<Command, Rpc, Void>(Command command) -> onCommand(command, out);
      case In.Answered<Command, Rpc, Void>(long exchange, Rpc response) ->
          onResponse(exchange, response, "the remote peer closed the stream", out);
      case In.Failed<Command, Rpc, Void>(long exchange, Reason reason) ->
          onResponse(exchange, null, reason.detail(), out);
      default -> throw in.unexpected();
    }
  }

  private void onCommand(Command command, Outbox<Rpc, Void, Event> out) {
    switch (command) {
      case Command.Start start -> {
        var session = new Session(start);
        sessions.put(start.session, session);
        var queue = queues.computeIfAbsent(start.peer, peer -> new ArrayDeque<>());
        queue.add(session);
        if (queue.size() == 1) {
          ping(session, out);
        }
      }
      case Command.Continue(long id) -> {
        Session session = sessions.get(id);
        if (session != null && session.remaining > 0) {
          ping(session, out);
        } else if (session != null) {
          end(session, out);
          out.emit(new Event.Finished(id));
        }
      }
      case Command.Cancel(long id) -> {
        Session session = sessions.remove(id);
        if (session != null && !inFlight.containsValue(session)) {
          end(session, out);
        }
      }
    }
  }

  private void ping(Session session, Outbox<Rpc, Void, Event> out) {
    byte[] payload = new byte[PAYLOAD_BYTES];
    random.nextBytes(payload);
    session.payload = Bytes.wrap(payload);
    inFlight.put(++lastExchange, session);
    out.ask(session.start.peer, lastExchange, new Rpc.Request(session.payload));
  }

  /** Ends a request. {@code failure} is the reason to report if there is no echo. */
  private void onResponse(
      long exchange, @Nullable Rpc response, String failure, Outbox<Rpc, Void, Event> out) {
    Session session = inFlight.remove(exchange);
    if (session == null) {
      return;
    }
    long id = session.start.session;
    boolean reusedStream = session.hasStream;
    session.hasStream = false;
    Event result = new Event.Failed(id, failure);
    if (response instanceof Rpc.Response(Bytes echo, long roundTripNanos)) {
      if (echo.equals(session.payload)) {
        session.hasStream = true;
        result = new Event.Succeeded(id, roundTripNanos);
      } else {
        out.send(session.start.peer, new Rpc.Close(ErrorCode.PROTOCOL_VIOLATION));
        result = new Event.Failed(id, "the response differs from the ping payload");
      }
    }
    if (!sessions.containsKey(id)) {
      end(session, out);
    } else if (response instanceof Rpc.Closed && reusedStream) {
      ping(session, out); // go-libp2p and js-libp2p close a ping stream that is idle for 10 s
    } else {
      session.remaining--;
      out.emit(result);
    }
  }

  /** Removes a session, closes its stream and starts the peer's next session. */
  private void end(Session session, Outbox<Rpc, Void, Event> out) {
    PeerId peer = session.start.peer;
    sessions.remove(session.start.session);
    if (session.hasStream) {
      out.send(peer, new Rpc.Close(ErrorCode.NO_ERROR));
    }
    var queue = Objects.requireNonNull(queues.get(peer));
    boolean wasRunning = queue.getFirst() == session;
    queue.remove(session);
    if (queue.isEmpty()) {
      queues.remove(peer);
    } else if (wasRunning) {
      ping(queue.getFirst(), out);
    }
  }
}
