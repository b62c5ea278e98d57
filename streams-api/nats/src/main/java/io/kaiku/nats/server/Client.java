package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.kernel.access.Permission;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.ProtocolParser;
import io.kaiku.nats.core.Session;
import io.kaiku.nats.transport.Link;
import io.kaiku.streams.internal.spi.InputBudget;
import io.netty.buffer.ByteBuf;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One connected client. It ties the {@link Session} to its socket, and controls the flow. */
final class Client implements Link.Listener, ClientLimits.Member {
  /** The server version in {@code INFO}, from which clients infer the supported API requests. */
  private static final String PROTOCOL_VERSION = "2.10.0";

  /** A client is dropped when this much output waits, or it has taken none for this time. */
  private static final long MAX_OUTPUT_BYTES = 64 << 20;

  private static final long MAX_STALL_MS = 10_000;

  /**
   * Reading pauses while the bus has not finished this many bytes of the client's messages. Each
   * message counts with {@link #MESSAGE_OVERHEAD_BYTES} added.
   */
  private static final long MAX_BACKLOG_BYTES = 4 << 20;

  private static final int MESSAGE_OVERHEAD_BYTES = 256;

  /** What a JetStream request adds to the backlog. This allows about 64 of them at a time. */
  static final long REQUEST_WEIGHT = 64 << 10;

  /** The longest that a {@code PONG} waits for a subscription. */
  private static final long MAX_EFFECT_MS = 4_000;

  /** How long a publisher pauses after each read while one of its subscribers is behind. */
  private static final long YIELD_MS = 5;

  final Context context;

  /** Identifies it among the clients of all gateways of this peer. */
  final String uniqueId;

  final Session session;
  final Link link;
  final long connectedMs = Context.nowMs();

  /** Its open pull requests, and the tokens in the patterns of its subscriptions. */
  int pulls;

  int patternTokens;

  /** Completes when the gateway is a member of the queue groups that it has joined. */
  CompletableFuture<?> joined = CompletableFuture.completedFuture(true);

  private final ClientLimits limits;
  private final OpenRequests requests;
  private final long id;
  private final InputBudget.Share input;
  private final Set<Runnable> waitingConsumers = new HashSet<>();
  private Access.Credentials credentials = Access.Credentials.NONE;
  private String service = "";
  private long outputBytes;
  private long backlogBytes;
  private long sentBytes;
  private long progressMs = connectedMs;
  private boolean isSlow;
  private boolean isThrottled;
  private boolean shouldYield;

  Client(
      Context context,
      ClientLimits limits,
      OpenRequests requests,
      Link link,
      long id,
      Session.Host host) {
    this.context = context;
    this.limits = limits;
    this.requests = requests;
    this.link = link;
    this.id = id;
    this.uniqueId = context.id + "." + id;
    this.input = InputBudget.SHARED.newShare(() -> context.execute(() -> drop(InputBudget.CAUSE)));
    this.session = new Session(host, connectedMs);
  }

  /** Returns its service, which is empty in a network without certificates. */
  String service() {
    return service;
  }

  boolean may(Permission wanted) {
    return context.access.allows(service, wanted);
  }

  /** Returns why it lacks a permission, which is also logged, or null if it has it. */
  @Nullable String denialOf(Permission wanted) {
    return context.access.denial(service, wanted);
  }

  /** Throws {@link ApiError}, which names {@code first}, if it has none of the permissions. */
  void require(Permission first, Permission... others) {
    String denial =
        others.length > 0 && Stream.of(others).anyMatch(this::may) ? null : denialOf(first);
    if (denial != null) {
      throw ApiError.denied(denial);
    }
  }

  Access.Credentials credentials() {
    return credentials;
  }

  @Override
  public long outputBytes() {
    return outputBytes;
  }

  @Override
  public void onOpen() {
    context.counters.count("client.connected");
    ObjectNode info =
        Json.object()
            .put("server_id", context.bus.id() + "-" + context.id)
            .put("server_name", "kaiku")
            .put("version", PROTOCOL_VERSION)
            .put("proto", 1)
            .put("host", link.localAddress().getHostString())
            .put("port", link.localAddress().getPort())
            .put("headers", true)
            .put("jetstream", true)
            .put("max_payload", ProtocolParser.MAX_PAYLOAD_BYTES)
            .put("client_id", id)
            .put("client_ip", link.remoteHost())
            .put("auth_required", context.access.needsCredentials())
            .put("tls_required", link.upgradesToTls());
    link.greet("INFO " + info + "\r\n");
    if (limits.isOverfull()) {
      context.report("client.refused", 1, () -> "refused " + this + ": too many are connected");
      session.fail("maximum connections exceeded");
    }
  }

  void admit(Access.Credentials presented, String proven, Session.Options options) {
    credentials = presented;
    service = proven;
    resume(() -> session.admit(options));
  }

  /** Closes the connection because of its credentials. Only the log has the reason. */
  void reject(@Nullable String reason) {
    if (!session.isClosed()) {
      context.report("client.refused", 1, () -> "refused " + this + ": " + reason);
      session.fail("Authorization Violation");
    }
  }

  /** Closes the connection without an error, after which the client connects again. */
  void drop(String reason) {
    if (!session.isClosed()) {
      context.report("client.dropped", 1, () -> "disconnected " + this + ": " + reason);
      session.close();
    }
  }

  @Override
  public void dropAsSlow() {
    drop("it reads too slowly, and " + link.unsentBytes() + " bytes of messages are lost");
  }

  void tick(long nowMs) {
    if (link.unsentBytes() == 0 || link.sentBytes() != sentBytes) {
      sentBytes = link.sentBytes();
      progressMs = nowMs;
    }
    if (link.isBusy() && nowMs - progressMs >= MAX_STALL_MS) {
      dropAsSlow();
    }
    if (!session.wantsInput()) {
      input.touch(); // It waits for the gateway.
    }
    session.tick(nowMs);
    onBuffersChanged();
  }

  @Override
  public void onInput(ByteBuf bytes) {
    input.touch();
    session.onInput(bytes);
    link.setReading(session.wantsInput());
  }

  @Override
  public void onInputPaused() {
    if (shouldYield) {
      shouldYield = false;
      session.hold();
      context.schedule(YIELD_MS, () -> resume(session::release));
    }
    session.onInputPaused();
    link.setReading(session.wantsInput());
    onBuffersChanged();
  }

  /** Runs a step after which the session may go on. A fault ends only this connection. */
  private void resume(Runnable step) {
    try {
      step.run();
      onInputPaused();
    } catch (RuntimeException e) {
      Context.LOG.error("closing the connection of {} after a fault", this, e);
      session.close();
    }
  }

  /** Slows this client down, because a subscriber of its messages is behind. */
  void yieldToSubscriber() {
    shouldYield = true;
  }

  /** Stops the input until a stage is done, and runs an action before the next command. */
  void holdUntil(CompletionStage<?> stage, Runnable action) {
    session.hold();
    context.after(
        stage,
        (value, failure) ->
            resume(
                () -> {
                  action.run();
                  session.release();
                }));
  }

  /** Delays the next {@code PONG} until a stage is done. */
  void confirmAfter(CompletionStage<?> stage) {
    session.beginEffect();
    context.after(
        stage.toCompletableFuture().copy().orTimeout(MAX_EFFECT_MS, TimeUnit.MILLISECONDS),
        (value, failure) -> resume(session::endEffect));
  }

  /** Returns what a message adds to the backlog. */
  static long weightOf(Command.Publish message) {
    return (long) MESSAGE_OVERHEAD_BYTES + message.size();
  }

  /** Counts work in the backlog until its stage is done, and then calls back on the loop. */
  <T> void track(
      CompletionStage<T> stage, long weight, BiConsumer<T, @Nullable Throwable> callback) {
    addBacklog(weight);
    context.after(
        stage,
        (value, failure) -> {
          callback.accept(value, failure);
          addBacklog(-weight);
        });
  }

  private void addBacklog(long bytes) {
    backlogBytes += bytes;
    limits.addBacklog(bytes);
    updateThrottle();
  }

  @Override
  public void updateThrottle() {
    boolean wasThrottled = isThrottled;
    isThrottled = backlogBytes > MAX_BACKLOG_BYTES || (backlogBytes > 0 && limits.isBacklogFull());
    if (isThrottled && limits.isBacklogFull()) {
      limits.awaitBacklog(this);
    }
    if (isThrottled && !wasThrottled) {
      session.hold();
    } else if (wasThrottled && !isThrottled) {
      resume(session::release);
    }
  }

  /** Sends a message, and returns false if the subscription or the connection takes no more. */
  boolean send(Session.Interest interest, ClientMessage message) {
    if (!isSlow && (outputBytes > MAX_OUTPUT_BYTES || limits.isOutputExhausted())) {
      isSlow = true;
      context.execute(this::dropAsSlow); // The caller may be iterating over its subscriptions.
    }
    if (isSlow || !session.deliver(interest, message)) {
      return false;
    }
    requests.onSent(message);
    if (limits.isOutputScarce()) {
      link.flush();
    }
    countOutput();
    return true;
  }

  private void countOutput() {
    long unsent = session.isClosed() ? 0 : link.unsentBytes();
    limits.addOutput(unsent - outputBytes);
    outputBytes = unsent;
  }

  @Override
  public void onOutputSent() {
    countOutput();
  }

  /** Reports a message that the gateway has dropped. */
  void refuse(String subject, @Nullable String reason) {
    context.report(
        "message.refused",
        1,
        () -> "refused a message on " + subject + " from " + this + ": " + reason);
    session.refusePublish(subject, String.valueOf(reason));
  }

  /** Wakes a consumer when the connection is no longer busy. */
  void wakeWhenDrained(Runnable consumer) {
    waitingConsumers.add(consumer);
  }

  @Override
  public void onDrained() {
    waitingConsumers.forEach(Runnable::run);
    waitingConsumers.clear();
    onBuffersChanged();
  }

  @Override
  public void onBuffersChanged() {
    countOutput();
    input.set(session.isClosed() ? 0 : session.inputBytes() + link.undecodedBytes());
    if (!session.isClosed()) {
      limits.dropLargestIfOverfull();
    }
  }

  @Override
  public void onClosed() {
    session.onInputEnded();
  }

  @Override
  public String toString() {
    return "the NATS client at " + link + (service.isEmpty() ? "" : " (" + service + ")");
  }
}
