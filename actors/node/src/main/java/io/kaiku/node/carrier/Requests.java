package io.kaiku.node.carrier;

import com.typesafe.config.Config;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.swarm.Swarm;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A carrier for request/response protocols, which opens a new substream for each request.
 *
 * <p>The state machine sends a request with {@code Out.Ask}, and receives either {@code
 * In.Answered} or {@code In.Failed} for it. A peer that is not connected is dialed first. An
 * inbound request reaches the state machine as {@code In.Asked}, and the state machine responds
 * with {@code Out.Reply}.
 *
 * <p>Messages are limited in size by {@link Frames}. Requests are limited in duration, and inbound
 * ones also in number, by {@link Bounds}. A substream that exceeds a limit is reset.
 *
 * <p>An instance belongs to one actor, and must not be reused after that actor restarts.
 *
 * @param <M> the state machine's message type
 */
public final class Requests<M> implements Carrier<M> {

  /**
   * Orders connections from the oldest to the newest. The newest is preferred, because an older one
   * may have died without being detected yet.
   */
  private static final Comparator<Connection> BY_AGE = Comparator.comparingLong(Connection::id);

  /** How long a persistent substream may be idle between two requests. */
  private static final long IDLE_TIMEOUT_MS = 60_000;

  /**
   * The number of bytes that may be buffered in addition to the expected messages, because a
   * received chunk can contain more than those.
   */
  private static final int CHUNK_SLACK = 128 << 10;

  /**
   * The wire format of one request/response protocol. Requests and responses consist of zero or
   * more frames, to which the carrier adds length prefixes. Implementations must be thread-safe and
   * must not block.
   *
   * @param <M> the state machine's message type
   */
  public interface Protocol<M> {

    /** Returns the protocol id, such as {@code /example/census/1.0.0}. */
    String id();

    /**
     * Returns the limits of a request, or {@link Frames#NONE} if opening the substream is the
     * request.
     */
    Frames question();

    /**
     * Returns the limits of the response to a request, or {@link Frames#NONE} if the responder only
     * closes the substream.
     */
    Frames answer(M request);

    /**
     * Returns whether a response that is longer than {@link #answer} allows is truncated to that
     * size instead of rejected. Only for responses of one frame. The default is false.
     */
    default boolean truncatesResponses() {
      return false;
    }

    /**
     * Returns whether the given request is sent with this protocol. A carrier with several
     * protocols uses the first that returns true. The default is true.
     */
    default boolean asks(M request) {
      return true;
    }

    /**
     * Returns whether every peer can be assumed to support this protocol. If so, a request is
     * written without waiting for protocol negotiation, and fails if the peer is not connected. The
     * default is false.
     */
    default boolean spokenByAll() {
      return false;
    }

    /**
     * Returns whether a remote peer may send successive requests of one frame each on the same
     * substream. Outbound requests always use a new substream. The default is false.
     */
    default boolean isConversation() {
      return false;
    }

    /** Returns whether inbound requests are accepted. The default is true. */
    default boolean isServed() {
      return true;
    }

    /** Encodes a request or a response as frames without length prefixes. */
    List<Bytes> encode(M message);

    /**
     * Decodes an inbound request.
     *
     * @param frames may be fewer than {@link #question} allows, or none, if the substream ended
     *     early
     * @throws MalformedException to reset the substream and report a protocol violation
     */
    M readQuestion(Connection connection, List<Bytes> frames) throws MalformedException;

    /**
     * Decodes the response to an outbound request.
     *
     * @param frames may be fewer than {@link #answer} allows, or none, if the substream ended early
     * @throws MalformedException to fail the request and report a protocol violation
     */
    M readAnswer(Connection connection, List<Bytes> frames) throws MalformedException;
  }

  /**
   * The limits of a request or a response.
   *
   * @param maxFrames the maximum number of frames
   * @param maxFrameBytes the maximum size of one frame
   * @param maxBytes the maximum size of all frames together
   * @param untilEnd whether the message is complete only when the sender closes the substream;
   *     otherwise it is also complete once {@code maxFrames} frames have arrived
   */
  public record Frames(int maxFrames, int maxFrameBytes, int maxBytes, boolean untilEnd) {

    /** The size limits of a request or response that is empty, that is, has no frames. */
    public static final Frames NONE = new Frames(0, 1, 0, true);

    /** Returns the limits of a single frame, which is handled as soon as it has arrived. */
    public static Frames one(int maxBytes) {
      return new Frames(1, maxBytes, maxBytes, false);
    }
  }

  /**
   * The timeout of a request, and the quota of concurrent inbound requests.
   *
   * <p>An inbound request counts against the quota until the state machine has handled it, even if
   * its substream is reset earlier. Otherwise a peer could fill the mailbox by opening and
   * resetting substreams.
   *
   * @param deadlineMs the time from the opening of a substream to the end of the response, in
   *     milliseconds
   * @param served the quota of inbound requests
   */
  public record Bounds(long deadlineMs, PeerQuota.Bounds served) {

    /**
     * Reads the settings {@code timeout}, {@code serve.max-per-peer} and {@code serve.max-total}.
     *
     * @param section the path of {@code config}, for error messages
     * @throws IllegalArgumentException if a value is out of range
     */
    public static Bounds parse(Config config, String section) {
      long deadlineMs = config.getDuration("timeout").toMillis();
      if (deadlineMs < 1) {
        throw new IllegalArgumentException(section + ".timeout must be positive");
      }
      return new Bounds(deadlineMs, PeerQuota.Bounds.parse(config, section));
    }
  }

  /** An inbound request that waits for the state machine's response. */
  private record Pending<M>(Substream substream, Consumer<M> respond) {}

  private final Bounds bounds;
  private final List<Protocol<M>> protocols;
  private final AtomicLong requestIds = new AtomicLong();
  private final Map<Long, Pending<M>> pending = new ConcurrentHashMap<>();
  private final PeerQuota quota;
  private final List<Registration> handlers = new ArrayList<>();
  private @Nullable Host<M> host;

  /**
   * Creates a carrier whose protocols share one quota of inbound requests. Create a new one each
   * time the actor starts or restarts.
   */
  public Requests(Bounds bounds, List<? extends Protocol<M>> protocols) {
    this.bounds = bounds;
    this.quota = new PeerQuota(bounds.served());
    this.protocols = List.copyOf(protocols);
  }

  @Override
  public void start(Host<M> newHost) {
    host = newHost;
    Swarm swarm = newHost.context().swarm();
    for (Protocol<M> protocol : protocols) {
      if (protocol.isServed()) {
        handlers.add(swarm.handle(List.of(protocol.id()), substream -> serve(protocol, substream)));
      }
    }
  }

  @Override
  public CompletionStage<M> ask(PeerId to, M request) {
    Protocol<M> protocol =
        protocols.stream().filter(candidate -> candidate.asks(request)).findFirst().orElseThrow();
    return open(to, protocol)
        .thenCompose(
            substream -> {
              var response =
                  read(substream, protocol.answer(request), protocol.truncatesResponses());
              write(substream, protocol.encode(request));
              return response.thenCompose(frames -> decodeResponse(protocol, substream, frames));
            });
  }

  @Override
  public void reply(long requestId, M response) {
    Pending<M> request = pending.remove(requestId);
    if (request != null) {
      request.respond().accept(response);
    }
  }

  @Override
  public void stop() {
    handlers.forEach(Registration::close);
    pending.values().forEach(request -> request.substream().reset(ErrorCode.NO_ERROR));
  }

  private CompletionStage<Substream> open(PeerId to, Protocol<M> protocol) {
    Swarm swarm = host().context().swarm();
    if (!protocol.spokenByAll()) {
      return swarm.peer(to).isPresent()
          ? swarm.openConnected(to, List.of(protocol.id()))
          : swarm.open(to, List.of(protocol.id()));
    }
    return swarm
        .peer(to)
        .flatMap(state -> state.connections().stream().max(BY_AGE))
        .map(newest -> newest.openKnown(protocol.id()))
        .orElseGet(() -> CompletableFuture.failedFuture(new SwarmException.NotConnected(to)));
  }

  private CompletionStage<M> decodeResponse(
      Protocol<M> protocol, Substream substream, List<Bytes> frames) {
    try {
      return CompletableFuture.completedFuture(protocol.readAnswer(substream.connection(), frames));
    } catch (MalformedException malformed) {
      host().violated(substream.connection().remotePeer(), malformed);
      return CompletableFuture.failedFuture(malformed);
    }
  }

  /** Handles an inbound substream on the connection's event loop. */
  private void serve(Protocol<M> protocol, Substream substream) {
    if (protocol.isConversation()) {
      new PersistentStream(protocol, substream).start();
      return;
    }
    PeerId peer = substream.connection().remotePeer();
    if (!enterQuota(peer, substream)) {
      return;
    }
    CompletableFuture<Void> handled = new CompletableFuture<>();
    substream.closed().thenCombine(handled, (end, none) -> peer).thenAccept(quota::leave);
    BiConsumer<M, M> respond = (request, response) -> write(substream, protocol.encode(response));
    if (protocol.question().maxFrames() == 0) {
      startDeadline(substream, () -> substream.reset(ErrorCode.NO_ERROR));
      substream.inbound().subscribe(ChunkSubscriber.expectingNothing(substream));
      removeOnClose(substream, dispatch(protocol, substream, List.of(), respond, handled));
      return;
    }
    var unused =
        read(substream, protocol.question(), false)
            .whenComplete(
                (frames, cause) -> {
                  if (frames != null) {
                    removeOnClose(
                        substream, dispatch(protocol, substream, frames, respond, handled));
                  } else {
                    recordFailure(peer, cause);
                    handled.complete(null);
                  }
                });
  }

  /** Acquires a permit from the quota, or resets the substream and returns false. */
  private boolean enterQuota(PeerId peer, Substream substream) {
    boolean admitted = quota.enter(peer);
    if (!admitted) {
      tools().counters().count("requests.refused");
      substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    }
    return admitted;
  }

  /** Decodes a request, passes it to the state machine, and returns its id for {@link #reply}. */
  private long dispatch(
      Protocol<M> protocol,
      Substream substream,
      List<Bytes> frames,
      BiConsumer<M, M> respond,
      CompletableFuture<Void> handled) {
    PeerId peer = substream.connection().remotePeer();
    long requestId = requestIds.incrementAndGet();
    try {
      M request = protocol.readQuestion(substream.connection(), frames);
      pending.put(
          requestId, new Pending<>(substream, response -> respond.accept(request, response)));
      host().asked(peer, requestId, request, () -> handled.complete(null));
    } catch (MalformedException malformed) {
      handled.complete(null);
      substream.reset(ErrorCode.PROTOCOL_VIOLATION);
      recordFailure(peer, malformed);
      host().violated(peer, malformed);
    }
    return requestId;
  }

  private void removeOnClose(Substream substream, long requestId) {
    var unused = substream.closed().thenAccept(end -> pending.remove(requestId));
  }

  private void countSent(List<Bytes> frames) {
    tools().counters().count("requests.sent");
    tools().counters().count("requests.sent_bytes", frames.stream().mapToLong(Bytes::size).sum());
  }

  private void recordFailure(PeerId peer, Throwable cause) {
    String detail = "cannot read a request: " + Causes.describe(cause);
    tools().counters().count("requests.failed");
    tools().log().note("requests.failed", peer, () -> detail);
  }

  /** Writes frames with their length prefixes, and then closes the substream for writing. */
  private void write(Substream substream, List<Bytes> frames) {
    countSent(frames);
    Iterator<Bytes> remaining = frames.iterator();
    FrameWriter writer =
        new FrameWriter(
            substream.outbound(),
            () -> remaining.hasNext() ? Varint.delimited(remaining.next()) : null);
    writer.finish();
    writer.start();
  }

  private CompletionStage<List<Bytes>> read(Substream substream, Frames limits, boolean truncate) {
    FrameCollector collector = new FrameCollector(substream, limits, bounds.deadlineMs());
    startDeadline(substream, collector::onTimeout);
    substream
        .inbound()
        .subscribe(
            truncate
                ? new FrameTruncator(limits.maxFrameBytes(), collector.reader)
                : collector.reader);
    return collector.result;
  }

  private void startDeadline(Substream substream, Runnable onTimeout) {
    Registration timer = tools().alarms().in(bounds.deadlineMs(), onTimeout);
    var unused = substream.closed().thenAccept(end -> timer.close());
  }

  private static ErrorCode resetCodeFor(Throwable cause) {
    return cause instanceof MalformedException ? ErrorCode.PROTOCOL_VIOLATION : ErrorCode.NO_ERROR;
  }

  private Host<M> host() {
    return Objects.requireNonNull(host, "Requests.start has not been called");
  }

  private Tools tools() {
    return host().context().tools();
  }

  /** Serves the requests of one substream in turn, until the peer closes it or is idle too long. */
  private final class PersistentStream implements FrameReader.Sink {
    private final Protocol<M> protocol;
    private final Substream substream;
    private final PeerId peer;
    private final Queue<Bytes> responses = new ConcurrentLinkedQueue<>();
    private final FrameWriter writer;
    private final FrameReader reader;
    private volatile Registration timer = () -> {};
    private volatile CompletableFuture<Void> responded = new CompletableFuture<>();
    private volatile long requestId;
    private volatile boolean closed;

    PersistentStream(Protocol<M> protocol, Substream substream) {
      this.protocol = protocol;
      this.substream = substream;
      this.peer = substream.connection().remotePeer();
      this.writer = new FrameWriter(substream.outbound(), responses::poll);
      int maxBytes = protocol.question().maxFrameBytes();
      this.reader =
          new FrameReader(
              new FrameReader.Credit(maxBytes, 1, maxBytes),
              new ByteBudget((long) maxBytes + CHUNK_SLACK),
              this);
    }

    void start() {
      resetAfter(bounds.deadlineMs());
      var unused = substream.closed().thenAccept(end -> onClosed());
      writer.start();
      substream.inbound().subscribe(reader);
    }

    private void resetAfter(long delayMs) {
      timer.close();
      timer = tools().alarms().in(delayMs, () -> substream.reset(ErrorCode.NO_ERROR));
      if (closed) {
        timer.close(); // otherwise each substream that a peer resets at once would leak a timer
      }
    }

    @Override
    public void onFrame(Bytes message) {
      if (!enterQuota(peer, substream)) {
        return;
      }
      resetAfter(bounds.deadlineMs());
      CompletableFuture<Void> handled = new CompletableFuture<>();
      responded = new CompletableFuture<>();
      var unused = responded.thenCombine(handled, (one, other) -> peer).thenAccept(quota::leave);
      requestId =
          dispatch(
              protocol,
              substream,
              List.of(message),
              (request, response) -> respond(request, response, message.size()),
              handled);
      if (closed) {
        onClosed();
      }
    }

    /**
     * Writes a response. If the requester expects frames but the response has none, closes the
     * substream for writing, so that the requester does not keep waiting.
     */
    private void respond(M request, M response, int requestBytes) {
      List<Bytes> frames = protocol.encode(response);
      countSent(frames);
      frames.forEach(frame -> responses.add(Varint.delimited(frame)));
      if (frames.isEmpty() && protocol.answer(request).maxFrames() > 0) {
        writer.finish();
      } else {
        writer.wake();
      }
      resetAfter(IDLE_TIMEOUT_MS);
      responded.complete(null);
      reader.release(requestBytes);
    }

    private void onClosed() {
      closed = true;
      timer.close();
      pending.remove(requestId);
      responded.complete(null);
    }

    @Override
    public void onComplete() {
      writer.finish();
    }

    @Override
    public void onError(Throwable cause) {
      recordFailure(peer, cause);
      substream.reset(resetCodeFor(cause));
    }
  }

  /**
   * Collects the frames of one request or response, and resets a substream that exceeds a limit.
   */
  private static final class FrameCollector implements FrameReader.Sink {
    final FrameReader reader;
    final CompletableFuture<List<Bytes>> result = new CompletableFuture<>();
    private final Substream substream;
    private final Frames limits;
    private final long timeoutMs;
    private final List<Bytes> frames = new ArrayList<>();
    private int bytes;

    FrameCollector(Substream substream, Frames limits, long timeoutMs) {
      this.substream = substream;
      this.limits = limits;
      this.timeoutMs = timeoutMs;
      var credit =
          new FrameReader.Credit(
              limits.maxFrameBytes(), limits.maxFrames() + 1, Math.max(1, limits.maxBytes()));
      this.reader =
          new FrameReader(credit, new ByteBudget((long) limits.maxBytes() + CHUNK_SLACK), this);
    }

    @Override
    public void onFrame(Bytes frame) {
      reader.release(frame.size());
      bytes += frame.size();
      if (frames.size() == limits.maxFrames()) {
        onError(new MalformedException("received more than " + limits.maxFrames() + " messages"));
      } else if (bytes > limits.maxBytes()) {
        onError(new MalformedException("received more than " + limits.maxBytes() + " bytes"));
      } else {
        frames.add(frame);
        if (frames.size() == limits.maxFrames() && !limits.untilEnd()) {
          reader.cancel();
          result.complete(List.copyOf(frames));
        }
      }
    }

    @Override
    public void onComplete() {
      result.complete(List.copyOf(frames));
    }

    /**
     * Resets the substream on timeout, even if all frames have arrived and the remote peer has only
     * failed to close it.
     */
    void onTimeout() {
      String detail = "the exchange timed out after " + timeoutMs + " ms";
      onError(new SubstreamResetException(new End(End.By.US, ErrorCode.NO_ERROR, detail)));
      substream.reset(ErrorCode.NO_ERROR);
    }

    @Override
    public void onError(Throwable cause) {
      if (result.completeExceptionally(cause)) {
        reader.cancel();
        substream.reset(resetCodeFor(cause));
      }
    }
  }
}
