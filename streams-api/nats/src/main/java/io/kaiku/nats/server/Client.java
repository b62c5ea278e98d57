package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.ProtocolParser;
import io.kaiku.nats.core.Session;
import io.kaiku.nats.transport.Link;
import io.kaiku.streams.internal.spi.InputBudget;
import io.netty.buffer.ByteBuf;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** One connected client. It ties the {@link Session} to its socket and to the bus. */
final class Client implements Session.Host, Link.Listener {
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
  private static final long POLICY_POLL_MS = 100;

  /** The longest that a {@code PONG} waits for a subscription. */
  private static final long MAX_EFFECT_MS = 4_000;

  /** How long a publisher pauses after each read while one of its subscribers is behind. */
  private static final long YIELD_MS = 5;

  final Gateway gateway;

  /** Identifies it among the clients of all gateways of this peer. */
  final String uniqueId;

  final Session session;
  final Link link;
  final long connectedMs = Gateway.nowMs();

  /** Its open pull requests, and the tokens in the patterns of its subscriptions. */
  int pulls;

  int patternTokens;

  /** Completes when the gateway is a member of the queue groups that it has joined. */
  CompletableFuture<?> joined = CompletableFuture.completedFuture(true);

  private final long id;
  private final InputBudget.Share input;
  private final Set<JetStreamConsumer> waitingConsumers = new HashSet<>();
  private Access.Credentials credentials = Access.Credentials.NONE;
  private String service = "";
  private long outputBytes;
  private long backlogBytes;
  private long sentBytes;
  private long progressMs = connectedMs;
  private boolean isSlow;
  private boolean isThrottled;
  private boolean shouldYield;

  Client(Gateway gateway, Link link, long id) {
    this.gateway = gateway;
    this.link = link;
    this.id = id;
    this.uniqueId = gateway.id + "." + id;
    this.input = InputBudget.SHARED.newShare(() -> gateway.execute(() -> drop(InputBudget.CAUSE)));
    this.session = new Session(this, connectedMs);
  }

  /** Returns its service, which is empty in a network without certificates. */
  String service() {
    return service;
  }

  Access.Credentials credentials() {
    return credentials;
  }

  long outputBytes() {
    return outputBytes;
  }

  @Override
  public void onOpen() {
    gateway.counters.count("client.connected");
    ObjectNode info =
        Json.object()
            .put("server_id", gateway.bus.id() + "-" + gateway.id)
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
            .put("auth_required", gateway.access.needsCredentials())
            .put("tls_required", link.upgradesToTls());
    link.greet("INFO " + info + "\r\n");
    if (gateway.clients.isOverfull()) {
      gateway.report("client.refused", 1, () -> "refused " + this + ": too many are connected");
      session.fail("maximum connections exceeded");
    }
  }

  @Override
  public void authenticate(String options) {
    JsonNode given;
    try {
      given = Json.parse(Bytes.utf8(options));
    } catch (ApiError e) {
      session.fail("Parser Error");
      return;
    }
    if (gateway.access.awaitsPolicy()) {
      // The client would not repeat a subscription that was refused meanwhile.
      if (!session.isClosed()) {
        gateway.report(
            "client.waiting", 1, () -> "clients wait, because no policy has arrived yet");
        gateway.schedule(POLICY_POLL_MS, () -> authenticate(options));
      }
      return;
    }
    String token = given.path("auth_token").asText("");
    var presented =
        new Access.Credentials(
            token.isEmpty() ? given.path("pass").asText("") : token, link.certificates());
    var accepted =
        new Session.Options(
            given.path("verbose").asBoolean(false),
            given.path("headers").asBoolean(false),
            given.path("echo").asBoolean(true),
            given.path("no_responders").asBoolean(false));
    gateway.after(
        Gateway.inBackground(() -> serviceOf(presented)),
        (found, failure) -> {
          if (failure instanceof MalformedException) {
            reject(Causes.describe(failure));
          } else if (failure != null) {
            drop("its credentials cannot be checked: " + Causes.describe(failure));
          } else {
            credentials = presented;
            service = found;
            resume(() -> session.admit(accepted));
          }
        });
  }

  private String serviceOf(Access.Credentials presented) {
    try {
      return gateway.access.serviceOf(presented);
    } catch (MalformedException e) {
      throw new CompletionException(e);
    }
  }

  /** Closes the connection because of its credentials. Only the log has the reason. */
  void reject(@Nullable String reason) {
    if (!session.isClosed()) {
      gateway.report("client.refused", 1, () -> "refused " + this + ": " + reason);
      session.fail("Authorization Violation");
    }
  }

  /** Closes the connection without an error, after which the client connects again. */
  void drop(String reason) {
    if (!session.isClosed()) {
      gateway.report("client.dropped", 1, () -> "disconnected " + this + ": " + reason);
      session.close();
    }
  }

  void dropAsSlow() {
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
      gateway.schedule(YIELD_MS, () -> resume(session::release));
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
      Gateway.LOG.error("closing the connection of {} after a fault", this, e);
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
    gateway.after(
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
    gateway.after(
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
    gateway.after(
        stage,
        (value, failure) -> {
          callback.accept(value, failure);
          addBacklog(-weight);
        });
  }

  private void addBacklog(long bytes) {
    backlogBytes += bytes;
    gateway.clients.addBacklog(bytes);
    updateThrottle();
  }

  /** Stops or resumes the input according to the backlog. */
  void updateThrottle() {
    boolean wasThrottled = isThrottled;
    isThrottled =
        backlogBytes > MAX_BACKLOG_BYTES || (backlogBytes > 0 && gateway.clients.isBacklogFull());
    if (isThrottled && gateway.clients.isBacklogFull()) {
      gateway.clients.awaitBacklog(this);
    }
    if (isThrottled && !wasThrottled) {
      session.hold();
    } else if (wasThrottled && !isThrottled) {
      resume(session::release);
    }
  }

  /** Sends a message, and returns false if the subscription or the connection takes no more. */
  boolean send(Session.Interest interest, ClientMessage message) {
    if (!isSlow && (outputBytes > MAX_OUTPUT_BYTES || gateway.clients.isOutputExhausted())) {
      isSlow = true;
      gateway.execute(this::dropAsSlow); // The caller may be iterating over its subscriptions.
    }
    if (isSlow || !session.deliver(interest, message)) {
      return false;
    }
    gateway.requests.open.onSent(message);
    if (gateway.clients.isOutputScarce()) {
      link.flush();
    }
    countOutput();
    return true;
  }

  private void countOutput() {
    long unsent = session.isClosed() ? 0 : link.unsentBytes();
    gateway.clients.addOutput(unsent - outputBytes);
    outputBytes = unsent;
  }

  @Override
  public void onOutputSent() {
    countOutput();
  }

  /** Sends a message of the gateway to this client's subscriptions of its subject. */
  void reply(ClientMessage message) {
    gateway.subscribers.of(this, message.subject()).forEach(subscriber -> subscriber.send(message));
  }

  /** Reports that a request has reached no responder, if the client has asked for that. */
  void replyNoResponders(String inbox) {
    if (session.options().wantsNoResponders() && !inbox.isEmpty()) {
      reply(ClientMessage.of(inbox, HeaderBlock.ofStatus("503")));
    }
  }

  /** Reports a message that the gateway has dropped. */
  void refuse(String subject, @Nullable String reason) {
    gateway.report(
        "message.refused",
        1,
        () -> "refused a message on " + subject + " from " + this + ": " + reason);
    session.refusePublish(subject, String.valueOf(reason));
  }

  /** Wakes a consumer when the connection is no longer busy. */
  void wakeWhenDrained(JetStreamConsumer consumer) {
    waitingConsumers.add(consumer);
  }

  @Override
  public void onDrained() {
    waitingConsumers.forEach(JetStreamConsumer::wake);
    waitingConsumers.clear();
    onBuffersChanged();
  }

  @Override
  public void onBuffersChanged() {
    countOutput();
    input.set(session.isClosed() ? 0 : session.inputBytes() + link.undecodedBytes());
    if (!session.isClosed()) {
      gateway.clients.dropLargestIfOverfull();
    }
  }

  @Override
  public void onClosed() {
    session.onInputEnded();
  }

  @Override
  public ByteBuf output() {
    return link.output();
  }

  @Override
  public void publish(Command.Publish message) {
    gateway.publications.publish(this, message);
  }

  @Override
  public void subscribe(Session.Interest interest) {
    gateway.subscribers.add(this, interest);
  }

  @Override
  public void unsubscribe(Session.Interest interest) {
    gateway.subscribers.remove(interest);
  }

  @Override
  public void close() {
    gateway.clients.remove(this);
    onBuffersChanged();
    link.close();
  }

  @Override
  public String toString() {
    return "the NATS client at " + link + (service.isEmpty() ? "" : " (" + service + ")");
  }
}
