package io.kaiku.netty.connection;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamHandler;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.substream.SubstreamExecutor;
import io.kaiku.wire.MuxStream;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.ScheduledFuture;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * An upgraded connection; everything happens on its event loop, whoever asks for it. It decides
 * which substreams are negotiated and which wait: inbound ones for a handler and for their turn,
 * outbound ones for room in the muxer.
 */
final class MuxedConnection implements Connection, SubstreamExecutor {
  private static final AtomicLong IDS = new AtomicLong();

  private final long id = IDS.incrementAndGet();
  private final RawConnection pipe;
  private final Facts facts;
  private final ConnectionCounters traffic;
  private final AtomicBoolean accepted = new AtomicBoolean();
  private final CompletableFuture<End> closed = new CompletableFuture<>();
  private final ArrayDeque<InboundNegotiation> arrived = new ArrayDeque<>(0);
  private final ArrayDeque<OutboundNegotiation> wanted = new ArrayDeque<>(0);
  private final ArrayDeque<MuxedSubstream> proposing = new ArrayDeque<>(0);
  private List<CompletableFuture<Duration>> pings = List.of();
  private @Nullable SubstreamHandler handler;
  private int negotiating;
  private boolean beginning;
  private @Nullable End end;
  private @Nullable Muxer muxer;

  MuxedConnection(RawConnection pipe, Facts facts, ConnectionCounters traffic) {
    this.pipe = pipe;
    this.facts = facts;
    this.traffic = traffic;
  }

  /** Says what carries it; called once, first. */
  void over(Muxer carrying) {
    muxer = carrying;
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
  public void accept(SubstreamHandler answering) {
    Objects.requireNonNull(answering, "handler");
    if (!accepted.compareAndSet(false, true)) {
      throw new IllegalStateException("somebody answers the substreams of this connection already");
    }
    run(
        () -> {
          handler = answering;
          negotiateArrived();
        });
  }

  @Override
  public CompletionStage<Duration> ping() {
    CompletableFuture<Duration> answered = new CompletableFuture<>();
    run(
        () -> {
          if (end != null) {
            answered.completeExceptionally(new TransportException.ConnectionClosed(end));
            return;
          }
          pings = pings.isEmpty() ? new ArrayList<>(1) : pings;
          pings.add(answered);
          muxer().ping();
          long withinMs = pipe.context().config().timeouts().keepAliveMs();
          ScheduledFuture<?> deadline = pipe.after(withinMs, () -> unanswered(answered, withinMs));
          var unused = answered.whenComplete((roundTrip, cause) -> deadline.cancel(false));
        });
    return failingWhenUnreachable(answered);
  }

  @Override
  public void close(ErrorCode code, String why) {
    run(() -> muxer().close(code, why));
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
    return traffic.stats();
  }

  @Override
  public String toString() {
    return "connection " + id + " " + direction() + " " + remoteAddress() + " " + remotePeer();
  }

  // What substreams need of it.

  RawConnection pipe() {
    return pipe;
  }

  long negotiationMs() {
    return pipe.context().config().timeouts().negotiationMs();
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
    } catch (RejectedExecutionException loopHasEnded) {
      // The transport was closed before, and with it everything that this could be for.
      return;
    }
  }

  /** Runs a command on the event loop, and then sends what came of it. */
  void run(Runnable command) {
    execute(
        () -> {
          command.run();
          touch();
        });
  }

  /** Something is to be sent at the end of this turn. */
  void touch() {
    muxer().touch();
  }

  void proposesThisTurn(MuxedSubstream substream) {
    proposing.add(substream);
  }

  /** An inbound substream has its protocol, or will never have one. */
  void negotiated() {
    negotiating--;
    negotiateArrived();
  }

  TransportException tooManySubstreams() {
    return new TransportException.TooManySubstreams(
        pipe.context().config().yamux().limits().maxOutboundStreams());
  }

  // What the muxer tells.

  /** The other side opened a stream; how many may wait is bounded by the muxer's backlog. */
  void opened(MuxStream stream) {
    traffic.inbound.increment();
    arrived.removeIf(InboundNegotiation::isOver);
    arrived.add(new InboundNegotiation(this, stream));
    negotiateArrived();
  }

  /** A stream that found no room would find it now. */
  void mayOpen() {
    while (!wanted.isEmpty()) {
      OutboundNegotiation next = wanted.element();
      if (!next.isOver() && !tryOpen(next)) {
        return;
      }
      wanted.remove();
    }
  }

  /** The other side takes no more streams; what it has opened is negotiated nevertheless. */
  void goingAway() {
    failWaiting(shutDown());
  }

  void ponged(long rttNanos) {
    List<CompletableFuture<Duration>> answered = pings;
    pings = List.of();
    answered.forEach(ping -> ping.complete(Duration.ofNanos(rttNanos)));
  }

  /** Everything of this turn must be written now. */
  void turnEnds() {
    for (MuxedSubstream next = proposing.poll(); next != null; next = proposing.poll()) {
      next.propose();
    }
  }

  /** Every stream has ended, and nothing is heard any more but {@link #pipeClosed}. */
  void ended(End how) {
    end = how;
    TransportException why = new TransportException.ConnectionClosed(how);
    failWaiting(why);
    List<CompletableFuture<Duration>> unanswered = pings;
    pings = List.of();
    unanswered.forEach(ping -> ping.completeExceptionally(why));
  }

  void pipeClosed() {
    closed.complete(Objects.requireNonNull(end));
  }

  private CompletionStage<Substream> open(OutboundNegotiation wish) {
    run(
        () -> {
          wish.begin();
          if (!wanted.isEmpty() || !tryOpen(wish)) {
            wanted.removeIf(OutboundNegotiation::isOver);
            if (wanted.size() < pipe.context().config().substreams().maxWaitingOpens()) {
              wanted.add(wish);
            } else {
              wish.fail(tooManySubstreams());
            }
          }
        });
    return failingWhenUnreachable(wish.result());
  }

  /** Opens a substream; returns false if there is no room. */
  private boolean tryOpen(OutboundNegotiation wish) {
    if (end != null) {
      wish.fail(new TransportException.ConnectionClosed(end));
      return true;
    }
    if (!muxer().takesStreams()) {
      wish.fail(shutDown());
      return true;
    }
    MuxStream stream = muxer().open();
    if (stream != null) {
      traffic.outbound.increment();
      wish.opened(stream);
    }
    return stream != null;
  }

  private void failWaiting(TransportException why) {
    for (OutboundNegotiation wish = wanted.poll(); wish != null; wish = wanted.poll()) {
      wish.fail(why);
    }
  }

  private void negotiateArrived() {
    if (beginning || handler == null) {
      return;
    }
    beginning = true;
    int most = pipe.context().config().substreams().maxNegotiating();
    while (negotiating < most && !arrived.isEmpty()) {
      InboundNegotiation next = arrived.remove();
      if (!next.isOver()) {
        negotiating++;
        next.begin(handler);
      }
    }
    beginning = false;
  }

  /** A stage that also ends when the event loop has ended, which no longer runs anything. */
  private <T> CompletionStage<T> failingWhenUnreachable(CompletableFuture<T> stage) {
    if (loop().isShuttingDown() && !inEventLoop()) {
      End how = closed.getNow(new End(End.By.US, ErrorCode.SHUTDOWN, "the transport is closed"));
      stage.completeExceptionally(new TransportException.ConnectionClosed(how));
    }
    return stage;
  }

  private static TransportException shutDown() {
    String why = "the connection takes no more substreams";
    return new TransportException.ConnectionClosed(new End(End.By.PEER, ErrorCode.SHUTDOWN, why));
  }

  private void unanswered(CompletableFuture<Duration> ping, long afterMs) {
    muxer().giveUpPing();
    ping.completeExceptionally(new TransportException.PingTimeout(afterMs));
    pings = new ArrayList<>(pings);
    pings.removeIf(CompletableFuture::isDone);
  }

  private Muxer muxer() {
    return Objects.requireNonNull(muxer, "muxer");
  }

  @Override
  public EventLoop loop() {
    return pipe.channel().eventLoop();
  }
}
