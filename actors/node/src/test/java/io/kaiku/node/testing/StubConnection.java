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

/** A connection whose substreams a test hands out itself; for tests of units. */
public final class StubConnection implements Connection {

  /** Where links write. */
  public volatile Executor loop = Runnable::run;

  private static final AtomicLong IDS = new AtomicLong();

  private final BlockingQueue<Opening> openings = new LinkedBlockingQueue<>();

  private final long id = IDS.incrementAndGet();
  private final Facts facts;
  private final CompletableFuture<End> closed = new CompletableFuture<>();
  private SubstreamHandler handler;

  /** An opening that waits for its answer. */
  public record Opening(List<String> protocols, CompletableFuture<Substream> answer) {}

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

  /** An unlimited inbound connection from 192.0.2.1. */
  public static StubConnection from(Identity remote) {
    return new StubConnection(remote, Direction.INBOUND, false, "/ip4/192.0.2.1/tcp/4001");
  }

  /** Opens a substream from the other side; what is returned is the far end. */
  public PipedSubstream inbound(String protocol) {
    PipedSubstream.Pair pair = PipedSubstream.pair(protocol, this, this);
    handler.opened(pair.theirs());
    return pair.ours();
  }

  /** What was asked of {@link #open} next, awaited; the test answers it. */
  public Opening nextOpening() throws InterruptedException {
    Opening next = openings.poll(5, TimeUnit.SECONDS);
    if (next == null) {
      throw new AssertionError("nobody opens a substream");
    }
    return next;
  }

  /** Who answers inbound substreams. */
  public SubstreamHandler handler() {
    return handler;
  }

  /** How it was closed, or null. */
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
    Opening opening = new Opening(protocols, new CompletableFuture<>());
    openings.add(opening);
    return opening.answer();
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

  /** How many stages wait until it is closed. */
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
