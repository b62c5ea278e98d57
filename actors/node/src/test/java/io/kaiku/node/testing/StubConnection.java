package io.kaiku.node.testing;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamHandler;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** A connection for unit tests, whose substreams the test supplies. */
public final class StubConnection implements Connection {

  /** The event loop of the connection. */
  public volatile Executor loop = Runnable::run;

  private static final AtomicLong IDS = new AtomicLong();

  private final BlockingQueue<PendingOpen> pendingOpens = new LinkedBlockingQueue<>();

  private final long id = IDS.incrementAndGet();
  private final Facts facts;
  private final CompletableFuture<End> closed = new CompletableFuture<>();
  private SubstreamHandler handler;

  /** A call of {@link #open} that the test has yet to complete. */
  public record PendingOpen(List<String> protocols, CompletableFuture<Substream> result) {}

  /** Creates an open connection. */
  public StubConnection(Identity remote, Direction direction, boolean limited, String address) {
    this.facts =
        new Facts(
            direction,
            remote.peerId(),
            remote.publicKey(),
            "",
            Multiaddr.of("/ip4/192.0.2.9/tcp/4001"),
            Multiaddr.of(address),
            "stub",
            "/noise",
            "/yamux/1.0.0",
            limited);
  }

  /** Returns an unlimited inbound connection from 192.0.2.1. */
  public static StubConnection from(Identity remote) {
    return new StubConnection(remote, Direction.INBOUND, false, "/ip4/192.0.2.1/tcp/4001");
  }

  /** Opens a substream from the remote peer, and returns that peer's end. */
  public PipedSubstream inbound(String protocol) {
    PipedSubstream.Pair pair = PipedSubstream.pair(protocol, this, this);
    handler.opened(pair.theirs());
    return pair.ours();
  }

  /** Waits for the next call of {@link #open}. */
  public PendingOpen nextOpen() throws InterruptedException {
    PendingOpen next = pendingOpens.poll(1, TimeUnit.MINUTES);
    if (next == null) {
      throw new AssertionError("no substream was opened");
    }
    return next;
  }

  /** Returns the handler of inbound substreams. */
  public SubstreamHandler handler() {
    return handler;
  }

  /** Returns how the connection was closed, or null if it is open. */
  public End ended() {
    return closed.getNow(null);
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
    PendingOpen pending = new PendingOpen(protocols, new CompletableFuture<>());
    pendingOpens.add(pending);
    return pending.result();
  }

  @Override
  public CompletionStage<Substream> openKnown(String protocol) {
    return open(List.of(protocol));
  }

  @Override
  public void accept(SubstreamHandler given) {
    handler = given;
  }

  @Override
  public CompletionStage<Duration> ping() {
    return CompletableFuture.completedFuture(Duration.ofMillis(1));
  }

  @Override
  public void close(ErrorCode code, String why) {
    closed.complete(new End(End.By.US, code, why));
  }

  @Override
  public CompletionStage<End> closed() {
    return closed.minimalCompletionStage();
  }

  @Override
  public boolean isClosed() {
    return closed.isDone();
  }

  /** Returns the number of callbacks that are registered on {@link #closed}. */
  public int waiting() {
    return closed.getNumberOfDependents();
  }

  @Override
  public Executor loop() {
    return loop;
  }

  @Override
  public Stats stats() {
    return new Stats(0, 0, 0, 0, 0, -1);
  }
}
