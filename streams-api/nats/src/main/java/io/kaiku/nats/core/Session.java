package io.kaiku.nats.core;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.Printable;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The protocol machine of one client connection. It runs the client's commands in order, keeps its
 * subscriptions, and watches its liveness. It has no clock and no thread. Not thread-safe.
 *
 * <p>Two counters tie it to work that takes time. A <em>hold</em> stops the input, which keeps
 * later commands in order and slows the client down. An open <em>effect</em> delays only the next
 * {@code PONG}, on which flush and drain rely to show that all earlier commands have taken effect.
 */
public final class Session {
  public static final int MAX_SUBSCRIPTIONS = 4_096;

  /** The time from the start of a connection in which its client must be admitted. */
  public static final long CONNECT_TIMEOUT_MS = 10_000;

  /** The silence after which a client gets a {@code PING}. It has as long to respond. */
  public static final long PING_MS = 60_000;

  private static final int MAX_ERROR_CHARS = 1_024;

  private final Host host;
  private final ProtocolParser parser = new ProtocolParser();
  private final Map<String, Interest> interests = new HashMap<>();
  private State state = State.NEW;
  private Options options = new Options(false, false, true, false);

  /** The first command of a client that has not sent {@code CONNECT}, until it is admitted. */
  private @Nullable Command deferred;

  private int holds;
  private int effects;
  private boolean owesPong;
  private boolean isRunning;
  private boolean hasInputEnded;
  private boolean hasNewInput;
  private boolean hasPinged;

  /** The start of the connection, and later the last sign of life or {@code PING}. */
  private long sinceMs;

  private enum State {
    NEW,
    AUTHENTICATING,
    OPEN,
    CLOSED
  }

  /** What a session needs from its server. Any method may call the session. */
  public interface Host {
    /** Returns the buffer to which the next frame is appended. */
    ByteBuf output();

    /** Checks the options of {@code CONNECT}. {@link #admit} or {@link #fail} should follow. */
    void authenticate(String options);

    void publish(Command.Publish message);

    void subscribe(Interest interest);

    /** Ends a subscription, which may still get the messages that are on their way. */
    void unsubscribe(Interest interest);

    /** Closes the connection, after all subscriptions have ended. It is called once. */
    void close();
  }

  /** The options of {@code CONNECT} that concern the protocol. */
  public record Options(
      boolean isVerbose, boolean acceptsHeaders, boolean echoes, boolean wantsNoResponders) {}

  /** One subscription of the client. */
  public static final class Interest {
    private final Command.Subscribe request;
    private long delivered;
    private long limit = Long.MAX_VALUE;
    private @Nullable String lastSubject;
    private byte[] frameStart = {};

    private Interest(Command.Subscribe request) {
      this.request = request;
    }

    public String pattern() {
      return request.pattern();
    }

    /** Returns its queue group, or an empty string. */
    public String queue() {
      return request.queue();
    }
  }

  public Session(Host host, long nowMs) {
    this.host = host;
    this.sinceMs = nowMs;
  }

  public Options options() {
    return options;
  }

  public boolean isClosed() {
    return state == State.CLOSED;
  }

  /** Returns whether the server should read from the connection. */
  public boolean wantsInput() {
    return holds == 0 && !owesPong && (state == State.NEW || state == State.OPEN);
  }

  /** Returns the memory that unparsed input takes. */
  public int inputBytes() {
    return parser.capacity();
  }

  /** Takes all readable bytes of a buffer, and runs the commands that are complete. */
  public void onInput(ByteBuf bytes) {
    hasNewInput = true;
    if (state != State.CLOSED) {
      parser.feed(bytes);
      run();
    }
  }

  /** Releases the memory of the parsed input when no more is waiting. */
  public void onInputPaused() {
    if (!isRunning) {
      parser.trim();
    }
  }

  /** Closes the session as soon as it has run the commands that have arrived. */
  public void onInputEnded() {
    hasInputEnded = true;
    run();
  }

  /** Accepts the client after {@link Host#authenticate}. */
  public void admit(Options accepted) {
    if (state == State.AUTHENTICATING) {
      options = accepted;
      state = State.OPEN;
      acknowledge();
      run();
    }
  }

  public void hold() {
    holds++;
  }

  public void release() {
    holds--;
    run();
  }

  public void beginEffect() {
    effects++;
  }

  public void endEffect() {
    effects--;
    run();
  }

  /** Enforces the timeouts. It should be called about once a second. */
  public void tick(long nowMs) {
    if (state == State.NEW || state == State.AUTHENTICATING) {
      if (nowMs - sinceMs >= CONNECT_TIMEOUT_MS) {
        fail("Authentication Timeout");
      }
    } else if (hasNewInput || !wantsInput()) {
      hasNewInput = false;
      hasPinged = false;
      sinceMs = nowMs;
    } else if (nowMs - sinceMs >= PING_MS) {
      if (hasPinged) {
        fail("Stale Connection");
      }
      hasPinged = true;
      sinceMs = nowMs;
      writeLine("PING");
    }
  }

  /** Sends a message, and returns false if the subscription takes no more. */
  public boolean deliver(Interest interest, ClientMessage message) {
    if (state != State.OPEN || interest.delivered >= interest.limit) {
      return false;
    }
    if (!message.subject().equals(interest.lastSubject)) {
      interest.lastSubject = message.subject();
      interest.frameStart = message.startOf(interest.request.sid());
    }
    message.write(host.output(), interest.frameStart, options.acceptsHeaders);
    if (++interest.delivered == interest.limit) {
      end(interest);
    }
    return true;
  }

  /**
   * Reports a dropped message as a permissions violation, because clients close the connection
   * permanently on other errors.
   */
  public void refusePublish(String subject, String reason) {
    writeError("Permissions Violation for Publish to \"" + subject + "\": " + reason);
  }

  /** Ends a subscription, and reports that like {@link #refusePublish}. */
  public void refuse(Interest interest, String reason) {
    String queue = interest.queue().isEmpty() ? "" : " using queue \"" + interest.queue() + "\"";
    writeError(
        "Permissions Violation for Subscription to \""
            + interest.pattern()
            + "\""
            + queue
            + ": "
            + reason);
    interest.limit = 0;
    end(interest);
  }

  /** Sends an error, and closes the session. */
  public void fail(String error) {
    writeError(error);
    close();
  }

  /** Ends all subscriptions and the connection. Idempotent. */
  public void close() {
    if (state != State.CLOSED) {
      state = State.CLOSED;
      parser.discard(); // The socket can refer to this session for seconds.
      List.copyOf(interests.values()).forEach(this::end);
      host.close();
    }
  }

  private void run() {
    if (isRunning) {
      return;
    }
    isRunning = true;
    try {
      for (Command next = nextCommand(); next != null; next = nextCommand()) {
        handle(next);
      }
      if (hasInputEnded && wantsInput()) {
        close();
      }
    } catch (MalformedException e) {
      fail(String.valueOf(e.getMessage()));
    } finally {
      isRunning = false;
    }
  }

  private @Nullable Command nextCommand() throws MalformedException {
    if (owesPong && effects == 0) {
      owesPong = false;
      writeLine("PONG");
    }
    if (!wantsInput()) {
      return null;
    }
    Command next = deferred == null ? parser.next() : deferred;
    deferred = null;
    return next;
  }

  private void handle(Command command) {
    if (state == State.NEW) {
      // Like nats-server, it lets a client without credentials omit CONNECT.
      state = State.AUTHENTICATING;
      deferred = command instanceof Command.Connect ? null : command;
      host.authenticate(command instanceof Command.Connect(String given) ? given : "{}");
      return;
    }
    switch (command) {
      case Command.Publish message -> {
        acknowledge();
        host.publish(message);
      }
      case Command.Subscribe request -> subscribe(request);
      case Command.Unsubscribe(String sid, long limit) -> unsubscribe(interests.get(sid), limit);
      case Command.Ping() -> owesPong = true;
      case Command.Pong() -> {}
      case Command.Connect again -> acknowledge(); // The first one stays in effect.
    }
  }

  private void subscribe(Command.Subscribe request) {
    acknowledge();
    var interest = new Interest(request);
    if (interests.size() >= MAX_SUBSCRIPTIONS) {
      refuse(interest, "a connection can have at most " + MAX_SUBSCRIPTIONS + " subscriptions");
    } else if (!Subjects.isPattern(request.pattern())) {
      refuse(interest, "the subject is invalid");
    } else if (interests.putIfAbsent(request.sid(), interest) == null) {
      host.subscribe(interest);
    }
  }

  private void unsubscribe(@Nullable Interest interest, long limit) {
    acknowledge();
    if (interest != null && limit > interest.delivered) {
      interest.limit = limit;
    } else if (interest != null) {
      end(interest);
    }
  }

  private void end(Interest interest) {
    if (interests.remove(interest.request.sid(), interest)) {
      host.unsubscribe(interest);
    }
  }

  private void acknowledge() {
    if (options.isVerbose) {
      writeLine("+OK");
    }
  }

  private void writeError(String text) {
    String shortened = text.substring(0, Math.min(text.length(), MAX_ERROR_CHARS));
    writeLine("-ERR '" + Printable.replaceControls(shortened, ' ').replace('\'', '`') + "'");
  }

  private void writeLine(String line) {
    if (state != State.CLOSED) {
      ByteBufUtil.writeUtf8(host.output(), line + "\r\n");
    }
  }
}
