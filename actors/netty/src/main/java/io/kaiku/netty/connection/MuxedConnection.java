package io.kaiku.netty.connection;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamHandler;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.substream.SubstreamExecutor;
import io.kaiku.wire.MuxStream;
import io.kaiku.wire.yamux.ReceiveBudget;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.ScheduledFuture;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * An upgraded connection on top of a {@link Muxer}. Its public methods may be called from any
 * thread; all work runs on the connection's event loop.
 *
 * <p>It queues substreams that cannot be negotiated yet. Inbound ones wait for a handler and until
 * fewer than the maximum are being negotiated; outbound ones wait until the muxer can open another
 * stream.
 */
public final class MuxedConnection implements Connection, SubstreamExecutor {
  private static final AtomicLong IDS = new AtomicLong();

  private final long id = IDS.incrementAndGet();
  private final RawConnection raw;
  private final Facts facts;
  private final ConnectionCounters counters;
  private final AtomicBoolean accepted = new AtomicBoolean();
  private final CompletableFuture<End> closed = new CompletableFuture<>();
  private final ArrayDeque<InboundNegotiation> pendingInbound = new ArrayDeque<>(0);
  private final ArrayDeque<OutboundNegotiation> pendingOutbound = new ArrayDeque<>(0);
  private final ArrayDeque<MuxedSubstream> pendingProposals = new ArrayDeque<>(0);
  private List<CompletableFuture<Duration>> pings = List.of();
  private @Nullable SubstreamHandler handler;
  private int negotiating;
  private boolean startingNegotiations;
  private @Nullable End end;
  private @Nullable Muxer muxer;

  /** Null unless the connection has begun early. It is set before the connection is passed on. */
  private @Nullable CompletableFuture<Connection> confirmed;

  public MuxedConnection(RawConnection raw, Facts facts, ConnectionCounters counters) {
    this.raw = raw;
    this.facts = facts;
    this.counters = counters;
  }

  /** Sets the muxer. Must be called once, before any other method. */
  public void setMuxer(Muxer newMuxer) {
    muxer = newMuxer;
  }

  /** Makes the connection {@linkplain #isEarly early} until the future completes. */
  void awaitHandshake(CompletableFuture<Connection> handshake) {
    confirmed = handshake;
  }

  @Override
  public boolean isEarly() {
    return confirmed != null && confirmed.state() != Future.State.SUCCESS;
  }

  @Override
  public CompletionStage<Connection> confirmed() {
    return confirmed == null ? Connection.super.confirmed() : confirmed.minimalCompletionStage();
  }

  /** Returns the memory budget that all connections share. */
  public ReceiveBudget memory() {
    return raw.context().memory();
  }

  @Override
  public long id() {
    return id;
  }

  @Override
  public Facts facts() {
    return facts;
  }

  @Override
  public CompletionStage<Substream> open(List<String> protocols) {
    return open(new OutboundNegotiation(this, protocols, false));
  }

  @Override
  public CompletionStage<Substream> openKnown(String protocol) {
    return open(new OutboundNegotiation(this, List.of(protocol), true));
  }

  @Override
  public void accept(SubstreamHandler substreamHandler) {
    Objects.requireNonNull(substreamHandler, "handler");
    if (!accepted.compareAndSet(false, true)) {
      throw new IllegalStateException("this connection already has a substream handler");
    }
    run(
        () -> {
          handler = substreamHandler;
          startInboundNegotiations();
        });
  }

  @Override
  public CompletionStage<Duration> ping() {
    CompletableFuture<Duration> pending = new CompletableFuture<>();
    run(
        () -> {
          if (end != null) {
            pending.completeExceptionally(new TransportException.ConnectionClosed(end));
            return;
          }
          pings = pings.isEmpty() ? new ArrayList<>(1) : pings;
          pings.add(pending);
          muxer().ping();
          long timeoutMs = raw.context().config().timeouts().keepAliveMs();
          ScheduledFuture<?> timeout =
              raw.schedule(timeoutMs, () -> onPingTimeout(pending, timeoutMs));
          var unused = pending.whenComplete((roundTrip, cause) -> timeout.cancel(false));
        });
    return failIfLoopTerminated(pending);
  }

  @Override
  public void close(ErrorCode code, String cause) {
    run(() -> muxer().close(code, cause));
  }

  @Override
  public CompletionStage<End> closed() {
    return closed.minimalCompletionStage();
  }

  @Override
  public boolean isClosed() {
    return closed.isDone();
  }

  @Override
  public Stats stats() {
    return counters.stats();
  }

  @Override
  public String toString() {
    return "connection " + id + " " + direction() + " " + remoteAddress() + " " + remotePeer();
  }

  // Called by substreams.

  RawConnection raw() {
    return raw;
  }

  long negotiationTimeoutMs() {
    return raw.context().config().timeouts().negotiationMs();
  }

  @Override
  public boolean inEventLoop() {
    return loop().inEventLoop();
  }

  @Override
  public void execute(Runnable task) {
    if (inEventLoop()) {
      task.run();
      return;
    }
    try {
      loop().execute(task);
    } catch (RejectedExecutionException loopTerminated) {
      // The transport is already closed, and so is the connection that this task was for.
      return;
    }
  }

  /** Runs a command on the event loop and schedules a flush of its output. */
  void run(Runnable command) {
    execute(
        () -> {
          command.run();
          scheduleFlush();
        });
  }

  /** Schedules a flush of the muxer's pending output. */
  void scheduleFlush() {
    muxer().scheduleFlush();
  }

  void proposeBeforeFlush(MuxedSubstream substream) {
    pendingProposals.add(substream);
  }

  /** Records that an inbound negotiation has succeeded or failed, so that another one can start. */
  void onNegotiationDone() {
    negotiating--;
    startInboundNegotiations();
  }

  TransportException tooManySubstreams() {
    return new TransportException.TooManySubstreams(
        raw.context().config().yamux().limits().maxOutboundStreams());
  }

  // Called by the muxer.

  /** Queues a stream opened by the remote peer. The muxer's backlog bounds the queue. */
  public void onInboundStream(MuxStream stream) {
    counters.inbound.increment();
    pendingInbound.removeIf(InboundNegotiation::isDone);
    pendingInbound.add(new InboundNegotiation(this, stream));
    startInboundNegotiations();
  }

  /** Opens waiting outbound substreams, now that the muxer is below its stream limit. */
  public void onCanOpen() {
    while (!pendingOutbound.isEmpty()) {
      OutboundNegotiation next = pendingOutbound.element();
      if (!next.isDone() && !tryOpen(next)) {
        return;
      }
      pendingOutbound.remove();
    }
  }

  /**
   * Fails waiting outbound substreams, because the remote peer accepts no new streams. Streams that
   * it has already opened are still negotiated.
   */
  void onGoAway() {
    failPendingOutbound(goAwayReceived());
  }

  public void onPingAck(long rttNanos) {
    List<CompletableFuture<Duration>> pending = pings;
    pings = List.of();
    pending.forEach(ping -> ping.complete(Duration.ofNanos(rttNanos)));
  }

  /**
   * Writes the proposals of lazily negotiated substreams. The muxer calls this before it flushes.
   */
  public void sendPendingProposals() {
    for (MuxedSubstream next = pendingProposals.poll();
        next != null;
        next = pendingProposals.poll()) {
      next.propose();
    }
  }

  /**
   * Fails waiting opens and pings. All streams have ended; only {@link #onChannelClosed} follows.
   */
  public void onSessionEnded(End reason) {
    end = reason;
    TransportException cause = new TransportException.ConnectionClosed(reason);
    failPendingOutbound(cause);
    List<CompletableFuture<Duration>> failed = pings;
    pings = List.of();
    failed.forEach(ping -> ping.completeExceptionally(cause));
  }

  public void onChannelClosed() {
    closed.complete(Objects.requireNonNull(end));
  }

  private CompletionStage<Substream> open(OutboundNegotiation request) {
    run(
        () -> {
          request.start();
          if (!pendingOutbound.isEmpty() || !tryOpen(request)) {
            pendingOutbound.removeIf(OutboundNegotiation::isDone);
            if (pendingOutbound.size() < raw.context().config().substreams().maxWaitingOpens()) {
              pendingOutbound.add(request);
            } else {
              request.fail(tooManySubstreams());
            }
          }
        });
    return failIfLoopTerminated(request.result());
  }

  /**
   * Opens or fails the requested substream. Returns false if it must wait because the muxer is at
   * its stream limit.
   */
  private boolean tryOpen(OutboundNegotiation request) {
    if (end != null) {
      request.fail(new TransportException.ConnectionClosed(end));
      return true;
    }
    if (!muxer().canOpenStreams()) {
      request.fail(goAwayReceived());
      return true;
    }
    MuxStream stream = muxer().open();
    if (stream != null) {
      counters.outbound.increment();
      request.onStreamOpened(stream);
    }
    return stream != null;
  }

  private void failPendingOutbound(TransportException cause) {
    for (OutboundNegotiation request = pendingOutbound.poll();
        request != null;
        request = pendingOutbound.poll()) {
      request.fail(cause);
    }
  }

  private void startInboundNegotiations() {
    if (startingNegotiations || handler == null) {
      return;
    }
    startingNegotiations = true;
    int limit = raw.context().config().substreams().maxNegotiating();
    while (negotiating < limit && !pendingInbound.isEmpty()) {
      InboundNegotiation next = pendingInbound.remove();
      if (!next.isDone()) {
        negotiating++;
        next.start(handler);
      }
    }
    startingNegotiations = false;
  }

  /**
   * Fails the future if the event loop is shutting down, since the task that completes it may never
   * run.
   */
  private <T> CompletionStage<T> failIfLoopTerminated(CompletableFuture<T> future) {
    if (loop().isShuttingDown() && !inEventLoop()) {
      End reason = closed.getNow(new End(End.By.US, ErrorCode.SHUTDOWN, "the transport is closed"));
      future.completeExceptionally(new TransportException.ConnectionClosed(reason));
    }
    return future;
  }

  private static TransportException goAwayReceived() {
    String cause = "the remote peer accepts no new substreams";
    return new TransportException.ConnectionClosed(new End(End.By.PEER, ErrorCode.SHUTDOWN, cause));
  }

  private void onPingTimeout(CompletableFuture<Duration> ping, long timeoutMs) {
    muxer().markPingLost();
    ping.completeExceptionally(new TransportException.PingTimeout(timeoutMs));
    pings = new ArrayList<>(pings);
    pings.removeIf(CompletableFuture::isDone);
  }

  private Muxer muxer() {
    return Objects.requireNonNull(muxer, "muxer");
  }

  @Override
  public EventLoop loop() {
    return raw.channel().eventLoop();
  }
}
