package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Registration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The base class for carriers whose streams continue after the first response, with more messages
 * or with raw bytes. The relay, DCUtR and AutoNAT need this; {@link Requests} closes a stream after
 * one response.
 *
 * <p>For an inbound stream, this class enforces the quota and the deadline, reads the first
 * message, and passes it to the state machine as a request. The state machine's response arrives at
 * {@link #respond} together with the stream, which the subclass then takes over. For outbound
 * streams, a subclass implements {@link #ask} with {@link #open}.
 *
 * <p>The final protected methods are thread-safe.
 *
 * @param <M> the state machine's message type
 */
public abstract class MultiStepProtocolHandler<M> implements Carrier<M> {

  /**
   * A stream that waits for the state machine's response. {@code released} completes when the
   * stream is taken or ends.
   */
  private record Pending(FramedStream stream, CompletableFuture<Void> released) {}

  /** The actor that runs the state machine. */
  protected final Host<M> host;

  /** Gives access to the local peer's identity, swarm, peerstore, clock and counters. */
  protected final ProtocolContext context;

  private final long timeoutMs;
  private final int maxMessageBytes;
  private final List<String> servedProtocols;
  private final PeerQuota quota;
  private final AtomicLong ids = new AtomicLong();
  private final Map<Long, Pending> pending = new ConcurrentHashMap<>();
  private Registration handler = () -> {};

  /**
   * Creates a carrier. Create a new one each time the actor starts or restarts.
   *
   * @param bounds the timeout of each step of an exchange, and the quota of inbound requests
   * @param servedProtocols the protocol ids whose inbound streams this carrier accepts
   */
  protected MultiStepProtocolHandler(
      Host<M> host, Requests.Bounds bounds, int maxMessageBytes, List<String> servedProtocols) {
    this.host = host;
    this.context = host.context();
    this.timeoutMs = bounds.deadlineMs();
    this.maxMessageBytes = maxMessageBytes;
    this.servedProtocols = List.copyOf(servedProtocols);
    this.quota = new PeerQuota(bounds.served());
  }

  /**
   * Decodes the first message of an inbound stream. Called on the connection's event loop. Required
   * unless {@link #accept} is overridden.
   *
   * @throws MalformedException to reset the stream and report a protocol violation
   */
  protected M decodeRequest(FramedStream stream, Bytes message) throws MalformedException {
    throw new IllegalStateException(
        getClass().getName() + " accepts no requests on " + stream.protocol());
  }

  /**
   * Writes the state machine's response and takes over the stream, on which no deadline is running.
   * Called in the actor, and not at all if the stream has already ended. Required unless {@link
   * #accept} is overridden.
   */
  protected void respond(long requestId, FramedStream stream, M response) {
    throw new IllegalStateException(getClass().getName() + " cannot send responses: " + response);
  }

  /**
   * Handles an inbound stream on the connection's event loop. Override it to handle the stream
   * without the state machine and without the quota.
   */
  protected void accept(Substream substream) {
    PeerId peer = substream.connection().remotePeer();
    if (!quota.enter(peer)) {
      substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      return;
    }
    // A request counts against the quota until it has left the actor's mailbox, even if its stream
    // is reset before that.
    CompletableFuture<Void> released = new CompletableFuture<>();
    CompletableFuture<Void> handled = new CompletableFuture<>();
    var unusedQuota = CompletableFuture.allOf(released, handled).thenRun(() -> quota.leave(peer));
    FramedStream stream = framed(substream);
    var unused =
        stream
            .read(message -> decodeOrReport(stream, message))
            .whenComplete(
                (request, failure) -> {
                  if (failure == null) {
                    long id = register(stream, released);
                    host.asked(peer, id, request, () -> handled.complete(null));
                  } else {
                    stream.reset(ErrorCode.PROTOCOL_VIOLATION);
                    released.complete(null);
                    handled.complete(null);
                  }
                });
  }

  private M decodeOrReport(FramedStream stream, Bytes message) throws MalformedException {
    try {
      return decodeRequest(stream, message);
    } catch (MalformedException malformed) {
      host.violated(stream.connection().remotePeer(), malformed);
      throw malformed;
    }
  }

  /** Opens a stream on an existing connection to a peer, and starts its deadline. */
  protected final CompletionStage<FramedStream> open(PeerId peer, List<String> protocols) {
    return context.swarm().openConnected(peer, protocols).thenApply(this::framed);
  }

  /** Wraps a substream for reading and writing messages, and starts its deadline. */
  protected final FramedStream framed(Substream substream) {
    FramedStream stream = new FramedStream(substream, maxMessageBytes);
    startDeadline(stream);
    return stream;
  }

  /**
   * Resets a stream after the timeout, unless {@link FramedStream#clearDeadline} is called first.
   */
  protected final void startDeadline(FramedStream stream) {
    var unused = stream.deadline(context.tools().alarms(), timeoutMs);
  }

  /**
   * Passes a follow-up request to the state machine, whose response arrives at {@link #respond}
   * with the same stream. The request does not count against the quota.
   */
  protected final void continueWith(FramedStream stream, M request) {
    host.asked(stream.connection().remotePeer(), hold(stream), request, () -> {});
  }

  /**
   * Keeps a stream until {@link #take} is called or the stream ends. It is reset if the carrier
   * stops first.
   *
   * @return the id by which the state machine can refer to the stream
   */
  protected final long hold(FramedStream stream) {
    return register(stream, new CompletableFuture<>());
  }

  /**
   * Takes over the stream of a pending request, or a stream that {@link #hold} has kept for a later
   * step, and clears its deadline.
   *
   * @return the stream, or empty if it has ended or was already taken
   */
  protected final Optional<FramedStream> take(long id) {
    Pending taken = pending.remove(id);
    if (taken == null) {
      return Optional.empty();
    }
    taken.stream().clearDeadline();
    taken.released().complete(null);
    return Optional.of(taken.stream());
  }

  private long register(FramedStream stream, CompletableFuture<Void> released) {
    long id = ids.incrementAndGet();
    pending.put(id, new Pending(stream, released));
    var unused =
        stream
            .closed()
            .thenRun(
                () -> {
                  pending.remove(id);
                  released.complete(null);
                });
    return id;
  }

  @Override
  public final void start(Host<M> sameHost) {
    handler = context.swarm().handle(servedProtocols, this::accept);
  }

  @Override
  public final void reply(long requestId, M response) {
    take(requestId).ifPresent(stream -> respond(requestId, stream, response));
  }

  @Override
  public final void stop() {
    handler.close();
    pending.values().forEach(entry -> entry.stream().reset(ErrorCode.NO_ERROR));
  }
}
