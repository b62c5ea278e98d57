package io.kaiku.resume;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.netty.substream.InboundPublisher;
import io.kaiku.netty.substream.OutboundSubscriber;
import io.kaiku.netty.substream.SubstreamExecutor;
import io.kaiku.node.concurrent.DrainLoop;
import io.kaiku.node.metrics.Counters;
import io.kaiku.resume.core.ResumeFrame;
import io.kaiku.resume.core.ResumeSession;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Flow;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a {@link ResumeSession} between the application and the carriers. All work is queued, and is
 * done on the event loop of {@link #connection}.
 */
final class ResumableSubstream implements Substream, CarrierStream.Listener {
  private static final Logger LOG = LoggerFactory.getLogger(ResumableSubstream.class);

  /** The application's source is paused while this much waits to be sent. */
  private static final int MAX_QUEUED_BYTES = 128 << 10;

  /** What a substream needs of the table that holds it. */
  interface Account {
    boolean reserve(int bytes);

    void release(int bytes);

    /** Frees all that was reserved. */
    void onEnded();

    void onReleased();
  }

  /**
   * What the substreams of one table share.
   *
   * @param carriesConnections see {@link ResumableStreams#forConnections}
   */
  record Environment(
      CarrierSelector.Factory selectors,
      boolean carriesConnections,
      long timeoutMs,
      LongSupplier clock,
      Counters counters) {}

  private final Environment environment;
  private final PeerId owner;
  private final long id;
  private final String protocol;
  private final Direction direction;
  private final Account account;
  private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
  private final DrainLoop loop = new DrainLoop(this::drain);
  private final ResumeSession<CarrierStream> session;
  private final CarrierSelector selector;
  private final InboundPublisher inbound;
  private final OutboundSubscriber outbound;
  private final CompletableFuture<Substream> opened = new CompletableFuture<>();
  private final CompletableFuture<End> closed = new CompletableFuture<>();
  private volatile Connection connection;

  /** The last confirmed carrier, or the first one. */
  private volatile Substream lastCarrier;

  private volatile boolean needsTicks = true;
  private long transferredBytes;
  private long bytesAtTick;
  private long receivedFrames;
  private long acknowledgements;
  private boolean isWatched;

  ResumableSubstream(
      Environment environment,
      PeerId owner,
      ResumeFrame.Open open,
      Direction direction,
      Substream first,
      Account account) {
    this.environment = environment;
    this.owner = owner;
    this.id = open.id();
    this.protocol = open.protocol();
    this.direction = direction;
    this.connection = first.connection();
    this.lastCarrier = first;
    this.account = account;
    this.session =
        new ResumeSession<>(
            id, direction, environment.timeoutMs, environment.carriesConnections, new Effects());
    this.selector = environment.selectors.create(owner, direction, new SelectorClient());
    var application = new Application();
    this.inbound = new InboundPublisher(application, application);
    this.outbound = new OutboundSubscriber(application, application);
  }

  /** Sends OPEN. The stage completes with the response. */
  CompletionStage<Substream> open(Substream first) {
    execute(
        () -> {
          var carrier = new CarrierStream(first, this);
          session.open(carrier, protocol, nowMs());
          carrier.start();
        });
    return opened;
  }

  /** Takes over an inbound carrier, whose first frame has been read. */
  void adopt(CarrierStream carrier, ResumeFrame first) {
    execute(
        () -> {
          if (first instanceof ResumeFrame.Resume resume) {
            session.onProposal(carrier, resume, nowMs());
          } else {
            session.accept(carrier);
          }
          readFrames(carrier);
        });
    carrier.setListener(this);
  }

  /** Runs the timers of the session and of the selector. */
  void tick() {
    if (needsTicks) {
      execute(
          () -> {
            session.tick(nowMs());
            bytesAtTick = transferredBytes;
            isWatched =
                direction == Direction.OUTBOUND
                    && session.isRunning()
                    && selector.tick(lastCarrier);
          });
    }
  }

  /** Leaves a connection that has closed, and tries one that is new. */
  void onConnectionsChanged() {
    execute(
        () -> {
          CarrierStream carrier = session.carrier();
          if (carrier == null) {
            session.retry(nowMs());
          } else if (selector.isDead(carrier.substream())) {
            session.onCarrierEnded(
                carrier, new End(End.By.NETWORK, ErrorCode.NO_ERROR, ""), nowMs());
          } else {
            improve();
          }
        });
  }

  /** Ends the substream without notifying the remote peer. */
  void abandon(End reason) {
    execute(() -> session.abandon(reason, nowMs()));
  }

  @Override
  public long id() {
    return id;
  }

  @Override
  public String protocol() {
    return protocol;
  }

  Substream lastCarrier() {
    return lastCarrier;
  }

  /**
   * Returns the connection of the last confirmed carrier, or that of the first one if the substream
   * carries a connection, which cannot change its event loop.
   */
  @Override
  public Connection connection() {
    return connection;
  }

  @Override
  public Direction direction() {
    return direction;
  }

  @Override
  public Flow.Publisher<Bytes> inbound() {
    return inbound;
  }

  @Override
  public Flow.Subscriber<Bytes> outbound() {
    return outbound;
  }

  @Override
  public void reset(ErrorCode code) {
    reset(code, "");
  }

  void reset(ErrorCode code, String detail) {
    execute(() -> session.reset(code, detail, nowMs()));
  }

  @Override
  public CompletionStage<End> closed() {
    return closed.minimalCompletionStage();
  }

  @Override
  public String toString() {
    return "resumable substream of " + protocol + " with " + owner;
  }

  @Override
  public void onInput(CarrierStream carrier, Bytes chunk) {
    execute(
        () -> {
          if (carrier.equals(session.carrier())) {
            // After the end, only the end of the carrier matters.
            if (!closed.isDone()) {
              carrier.decoder.feed(chunk);
              readFrames(carrier);
            }
            carrier.requestInput();
          }
        });
  }

  @Override
  public void onWritable(CarrierStream carrier) {
    loop.signalYielding(this::runOnEventLoop);
  }

  @Override
  public void onEnded(CarrierStream carrier, End end) {
    execute(
        () -> {
          if (carrier.equals(session.carrier()) && !session.isRunning()) {
            selector.onRefused(carrier.substream());
          }
          if (session.onCarrierEnded(carrier, end, nowMs())) {
            carrier.finish();
          }
        });
  }

  private void readFrames(CarrierStream carrier) {
    if (!carrier.equals(session.carrier())) {
      return;
    }
    long nowMs = nowMs();
    try {
      for (var frame = carrier.decoder.poll(); frame != null; frame = carrier.decoder.poll()) {
        receivedFrames++;
        acknowledgements += frame instanceof ResumeFrame.Ack ? 1 : 0;
        session.onFrame(carrier, frame, nowMs);
      }
    } catch (MalformedException e) {
      session.onMalformed(e, nowMs);
    }
  }

  /** Only the opener moves a working carrier, so that the two sides cannot disagree. */
  private void improve() {
    if (direction == Direction.OUTBOUND && session.isRunning()) {
      selector.improve(lastCarrier);
    }
  }

  private void onCarrierOpened(Substream substream) {
    if (session.needsCarrier()
        || (session.isRunning()
            && direction == Direction.OUTBOUND
            && selector.isBetter(substream, lastCarrier))) {
      var carrier = new CarrierStream(substream, this);
      session.resumeOn(carrier, nowMs());
      carrier.start();
    } else {
      substream.reset(ErrorCode.SUPPLANTED);
    }
  }

  private long nowMs() {
    return environment.clock.getAsLong();
  }

  private void execute(Runnable task) {
    tasks.add(task);
    loop.signalYielding(this::runOnEventLoop);
  }

  private void runOnEventLoop(Runnable drain) {
    try {
      connection.loop().execute(drain);
    } catch (RejectedExecutionException stopped) {
      drain.run();
    }
  }

  private void drain() {
    try {
      for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
        task.run();
      }
      do {
        outbound.writable();
      } while (flush());
      needsTicks = !session.isRunning() || isWatched || transferredBytes != bytesAtTick;
    } catch (RuntimeException e) {
      LOG.warn("the {} has failed", this, e);
      session.abandon(new End(End.By.US, ErrorCode.NO_ERROR, e.toString()), nowMs());
    }
  }

  /** Writes what the carrier accepts, and returns whether that was anything. */
  private boolean flush() {
    CarrierStream carrier = session.carrier();
    if (carrier == null) {
      return false;
    }
    boolean wrote = false;
    Bytes chunk;
    while (carrier.isWritable() && (chunk = session.poll()) != null) {
      carrier.write(chunk);
      wrote = true;
    }
    if (session.isOutputComplete()) {
      carrier.finish();
    }
    return wrote;
  }

  private final class SelectorClient implements CarrierSelector.Client {
    @Override
    public void execute(Runnable task) {
      ResumableSubstream.this.execute(task);
    }

    @Override
    public void onOpened(Substream carrier) {
      onCarrierOpened(carrier);
    }

    @Override
    public long transferredBytes() {
      return transferredBytes;
    }

    @Override
    public long receivedFrames() {
      return receivedFrames;
    }

    @Override
    public long acknowledgements() {
      return acknowledgements;
    }

    @Override
    public void requestAck() {
      session.requestAck();
    }

    @Override
    public void abandon(End reason) {
      if (session.needsCarrier()) {
        session.abandon(reason, nowMs());
      }
    }
  }

  private final class Effects implements ResumeSession.Host<CarrierStream> {
    @Override
    public void connect() {
      selector.replace(lastCarrier);
    }

    @Override
    public void drop(CarrierStream carrier) {
      carrier.reset(ErrorCode.SUPPLANTED);
    }

    @Override
    public boolean reserve(int bytes) {
      return account.reserve(bytes);
    }

    @Override
    public void release(int bytes) {
      account.release(bytes);
    }

    @Override
    public void onConfirmed() {
      lastCarrier = Objects.requireNonNull(session.carrier()).substream();
      if (!environment.carriesConnections) {
        connection = lastCarrier.connection();
      }
      environment.counters.count(opened.isDone() ? "resumed" : "opened");
      isWatched = true;
      opened.complete(ResumableSubstream.this);
      execute(ResumableSubstream.this::improve);
    }

    @Override
    public void onData(Bytes data) {
      transferredBytes += data.size();
      inbound.received(data);
    }

    @Override
    public void onFin() {
      inbound.finish();
    }

    @Override
    public void onEnded(End end) {
      End reason = end;
      if (end.by() == End.By.NETWORK) {
        environment.counters.count("lost");
        reason =
            selector.failure().isEmpty()
                ? end
                : new End(end.by(), end.code(), end.detail() + ": " + selector.failure());
      }
      account.onEnded();
      outbound.end();
      // As on a plain substream, a complete input stays readable if the remote peer goes away.
      boolean isGone = end.by() == End.By.NETWORK || end.code().equals(ErrorCode.SHUTDOWN);
      if (!end.finished() && !(isGone && inbound.isFinished())) {
        inbound.fail(new SubstreamResetException(reason));
      }
      opened.completeExceptionally(new SubstreamResetException(reason));
      closed.complete(reason);
    }

    @Override
    public void onReleased() {
      account.onReleased();
    }
  }

  /** Connects the application's subscriber and source to the session, which is not reentrant. */
  private final class Application
      implements SubstreamExecutor, InboundPublisher.Reader, OutboundSubscriber.Writer {
    @Override
    public boolean inEventLoop() {
      return false;
    }

    @Override
    public void execute(Runnable task) {
      ResumableSubstream.this.execute(task);
    }

    @Override
    public void consumed(int bytes) {
      session.consumed(bytes);
    }

    @Override
    public void subscriberThrew(Throwable thrown) {
      execute(() -> session.reset(ErrorCode.NO_ERROR, "its subscriber threw " + thrown, nowMs()));
    }

    @Override
    public boolean isWritable() {
      return session.queuedBytes() < MAX_QUEUED_BYTES;
    }

    @Override
    public int queuedBytes() {
      return (int) Math.min(Integer.MAX_VALUE, session.queuedBytes());
    }

    @Override
    public void write(Bytes data) {
      transferredBytes += data.size();
      session.write(data);
    }

    @Override
    public void finish() {
      session.finish();
    }

    @Override
    public void reset(ErrorCode code) {
      ResumableSubstream.this.reset(code);
    }
  }
}
