package io.kaiku.identify.actor;

import io.kaiku.identify.core.Ping;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.swarm.Swarm;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** The outbound streams of the {@link Ping} state machine, at most one per peer. */
final class PingStreams implements Carrier<Ping.Rpc> {
  private static final List<String> PROTOCOLS = List.of(Ping.PROTOCOL);

  private final Host<Ping.Rpc> host;
  private final long timeoutMs;
  private final Map<PeerId, PingStream> streams = new ConcurrentHashMap<>();
  private volatile boolean stopped;

  PingStreams(Host<Ping.Rpc> host, long timeoutMs) {
    this.host = host;
    this.timeoutMs = timeoutMs;
  }

  @Override
  public CompletionStage<Ping.Rpc> ask(PeerId peer, Ping.Rpc request) {
    Bytes payload = ((Ping.Rpc.Request) request).payload();
    var response = new CompletableFuture<Ping.Rpc>();
    return streamTo(peer)
        .thenCompose(
            stream -> {
              host.step(() -> stream.ping(payload, response));
              return response;
            });
  }

  @Override
  public void send(PeerId peer, Ping.Rpc close) {
    PingStream stream = streams.get(peer);
    if (stream != null) {
      stream.close(((Ping.Rpc.Close) close).code());
    }
  }

  @Override
  public void stop() {
    stopped = true;
    streams.values().forEach(stream -> stream.substream.reset(ErrorCode.NO_ERROR));
  }

  /** Returns the peer's stream. A limited relay connection is used only while there is no other. */
  private CompletionStage<PingStream> streamTo(PeerId peer) {
    Swarm swarm = host.context().swarm();
    PingStream open = streams.get(peer);
    if (open != null) {
      if (!isSuperseded(open.substream.connection(), swarm)) {
        return CompletableFuture.completedFuture(open);
      }
      open.close(ErrorCode.NO_ERROR);
    }
    return swarm
        .dial(peer)
        .thenCompose(
            connection ->
                connection.limited()
                    ? swarm.openConnected(peer, PROTOCOLS)
                    : swarm.open(peer, PROTOCOLS))
        .thenApply(
            substream -> {
              var stream = new PingStream(substream);
              streams.put(peer, stream);
              substream.outbound().onSubscribe(stream);
              substream.inbound().subscribe(stream);
              if (stopped) {
                substream.reset(ErrorCode.NO_ERROR);
              }
              return stream;
            });
  }

  /** Returns whether a connection is limited and the peer now has one that is not. */
  private static boolean isSuperseded(Connection connection, Swarm swarm) {
    return connection.limited()
        && swarm.peer(connection.remotePeer()).stream()
            .flatMap(state -> state.connections().stream())
            .anyMatch(other -> !other.limited());
  }

  /**
   * Writes payloads to one stream and reads their echoes. Its state belongs to the actor, but
   * echoes are timestamped on the event loop, so that the mailbox does not add to the round trip.
   */
  private final class PingStream implements Flow.Subscriber<Bytes>, Flow.Subscription {
    final Substream substream;
    private Flow.@Nullable Subscription inbound;
    private @Nullable CompletableFuture<Ping.Rpc> response;
    private Registration timeout = () -> {};
    private Bytes payload = Bytes.EMPTY;
    private Bytes echo = Bytes.EMPTY;
    private long demand;
    private boolean written;
    private boolean reading;
    private boolean ended;
    private long writtenNanos;

    PingStream(Substream substream) {
      this.substream = substream;
    }

    void ping(Bytes newPayload, CompletableFuture<Ping.Rpc> newResponse) {
      payload = newPayload;
      response = newResponse;
      echo = Bytes.EMPTY;
      written = false;
      timeout =
          host.context()
              .tools()
              .alarms()
              .in(timeoutMs, () -> host.step(() -> onTimeout(newResponse)));
      advance();
    }

    /** Writes the payload once there is demand, then reads one chunk at a time. */
    private void advance() {
      if (response != null && ended) {
        reset(ErrorCode.NO_ERROR);
        respond(new Ping.Rpc.Closed());
      }
      if (response != null && !written && demand > 0) {
        demand--;
        written = true;
        writtenNanos = System.nanoTime();
        substream.outbound().onNext(payload);
      }
      if (response != null && written) {
        read();
      }
    }

    private void read() {
      if (!reading && inbound != null) {
        reading = true;
        inbound.request(1);
      }
    }

    private void onChunk(Bytes chunk, long atNanos) {
      reading = false;
      echo = echo.concat(chunk);
      if (echo.size() >= payload.size() || !payload.startsWith(echo)) {
        respond(new Ping.Rpc.Response(echo, atNanos - writtenNanos));
      }
      advance();
    }

    private void respond(Ping.Rpc result) {
      timeout.close();
      if (response != null) {
        response.complete(result);
        response = null;
      }
    }

    private void onTimeout(CompletableFuture<Ping.Rpc> expired) {
      if (!expired.isDone()) {
        response = null;
        reset(ErrorCode.NO_ERROR);
        String what = written ? "no response" : "the ping could not be written";
        expired.completeExceptionally(new TimeoutException(what + " within " + timeoutMs + " ms"));
      }
    }

    /** Resets the stream on an error. Otherwise closes it, and resets it if the peer does not. */
    void close(ErrorCode code) {
      if (!code.equals(ErrorCode.NO_ERROR)) {
        reset(code);
        return;
      }
      streams.remove(substream.connection().remotePeer(), this);
      substream.outbound().onComplete();
      read(); // so that the end of the peer's direction is seen
      Registration timer =
          host.context().tools().alarms().in(timeoutMs, () -> substream.reset(code));
      var unused = substream.closed().thenRun(timer::close);
    }

    private void reset(ErrorCode code) {
      streams.remove(substream.connection().remotePeer(), this);
      substream.reset(code);
    }

    /** Applies a signal of the stream in the actor. */
    private void signal(Runnable change) {
      host.step(
          () -> {
            change.run();
            advance();
          });
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      signal(() -> inbound = subscription);
    }

    @Override
    public void onNext(Bytes chunk) {
      long atNanos = System.nanoTime();
      signal(() -> onChunk(chunk, atNanos));
    }

    @Override
    public void onError(Throwable cause) {
      onComplete();
    }

    @Override
    public void onComplete() {
      signal(() -> ended = true);
    }

    @Override
    public void request(long n) {
      signal(() -> demand = Saturating.add(demand, n));
    }

    @Override
    public void cancel() {
      onComplete();
    }
  }
}
