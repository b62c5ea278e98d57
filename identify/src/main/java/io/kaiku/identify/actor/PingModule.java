package io.kaiku.identify.actor;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.swarm.Swarm;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.jspecify.annotations.Nullable;

/**
 * Ping for a peer (specs ping/ping.md): whoever opens a substream is sent back what it writes; and
 * measures round trips to others in the same way.
 */
public final class PingModule implements ProtocolModule<Void> {
  /** The protocol id. */
  public static final String PROTOCOL = "/ipfs/ping/1.0.0";

  /** Bytes of a ping. */
  private static final int SIZE = 32;

  /** What became of one ping. */
  public sealed interface Result {
    /** It came back. */
    record Pong(Duration roundTrip) implements Result {}

    /** It did not, for this reason. */
    record Failed(String reason) implements Result {}
  }

  /** Why a ping, or all of them, did not come back. */
  public static final class FailedException extends Exception {
    FailedException(String message) {
      super(message, null, false, false);
    }
  }

  private final PingSettings settings;
  private final PeerQuota served;

  /** Those who ping, each on a virtual thread, and the local peer that they do it for. */
  private final Map<Thread, PeerId> pinging = new ConcurrentHashMap<>();

  /** The last who pings a peer: the next one begins after it, as peers answer few at a time. */
  private final Map<PeerId, CompletableFuture<?>> last = new ConcurrentHashMap<>();

  /** A module with these settings. */
  public PingModule(PingSettings settings) {
    this.settings = settings;
    this.served = new PeerQuota(settings.served());
  }

  /**
   * Pings a peer, which is dialed if it is not connected. A limited relay connection is used while
   * there is no better one.
   *
   * @param peer started with this module
   * @param interval from the end of one ping to the beginning of the next
   * @param each told of every ping as soon as it is over, on a virtual thread
   * @return completes when all are over, failed pings included; fails with {@link FailedException}
   *     if our peer stops before. If the caller completes or cancels it, no further ping begins
   */
  public CompletionStage<Void> ping(
      PeerHandle peer, PeerId remote, int count, Duration interval, Consumer<Result> each) {
    if (count < 1 || interval.isNegative()) {
      throw new IllegalArgumentException(
          "pings need count >= 1 and interval >= 0, not " + count + " and " + interval);
    }
    CompletableFuture<Void> over = new CompletableFuture<>();
    CompletableFuture<?> before = last.put(remote, over);
    Thread thread =
        Thread.ofVirtual()
            .name("kaiku-ping")
            .unstarted(
                () -> {
                  try {
                    if (before != null) {
                      before.handle((done, failure) -> done).get();
                    }
                    run(peer, remote, count, interval, each, over);
                    over.complete(null);
                  } catch (InterruptedException stopped) {
                    over.completeExceptionally(
                        new FailedException("our peer, or ping, was stopped"));
                  } catch (Throwable thrown) {
                    over.completeExceptionally(thrown);
                  } finally {
                    last.remove(remote, over);
                    pinging.remove(Thread.currentThread());
                  }
                });
    pinging.put(thread, peer.id());
    thread.start();
    return over;
  }

  /**
   * Pings on one substream, which is opened anew when the other side has ended it: go and js do so
   * after 10 s without a ping.
   */
  private void run(
      PeerHandle peer,
      PeerId remote,
      int count,
      Duration interval,
      Consumer<Result> each,
      CompletableFuture<Void> over)
      throws InterruptedException {
    Pings open = null;
    try {
      for (int done = 0; done < count; done++) {
        if (done > 0 && isDoneWithin(interval, over)) {
          return;
        }
        if (peer.protocol(this).isClosed()) {
          throw new InterruptedException();
        }
        if (open != null && isSuperseded(open.substream.connection(), peer.swarm())) {
          open.close(peer.tools().alarms(), settings.deadlineMs());
          open = null;
        }
        Result result = null;
        while (result == null) {
          boolean fresh = open == null;
          try {
            open = open == null ? open(peer, remote) : open;
            result = new Result.Pong(open.ping(peer, settings.deadlineMs()));
          } catch (FailedException failed) {
            boolean again = open != null && open.ended && !fresh;
            open = null;
            result = again ? null : new Result.Failed(String.valueOf(failed.getMessage()));
          }
        }
        boolean answered = result instanceof Result.Pong;
        peer.tools().counters().count(answered ? "ping.succeeded" : "ping.failed");
        each.accept(result);
      }
    } finally {
      if (open != null) {
        open.close(peer.tools().alarms(), settings.deadlineMs());
      }
    }
  }

  /** Returns whether a connection is limited and the peer now has one that is not. */
  private static boolean isSuperseded(Connection connection, Swarm swarm) {
    return connection.limited()
        && swarm.peer(connection.remotePeer()).stream()
            .flatMap(state -> state.connections().stream())
            .anyMatch(other -> !other.limited());
  }

  private static boolean isDoneWithin(Duration time, CompletableFuture<?> stage)
      throws InterruptedException {
    try {
      stage.get(TimeUnit.NANOSECONDS.convert(time), TimeUnit.NANOSECONDS);
      return true;
    } catch (TimeoutException notYet) {
      return false;
    } catch (ExecutionException | CancellationException done) {
      return true;
    }
  }

  private static Pings open(PeerHandle peer, PeerId remote)
      throws InterruptedException, FailedException {
    Swarm swarm = peer.swarm();
    var opening =
        swarm
            .dial(remote)
            .thenCompose(
                connection ->
                    connection.limited()
                        ? swarm.openConnected(remote, List.of(PROTOCOL))
                        : swarm.open(remote, List.of(PROTOCOL)))
            .toCompletableFuture();
    try {
      return new Pings(opening.get());
    } catch (ExecutionException failed) {
      Throwable cause = failed.getCause();
      throw new FailedException(String.valueOf(cause == null ? null : cause.getMessage()));
    } catch (InterruptedException stopped) {
      var unused = opening.thenAccept(late -> late.reset(ErrorCode.NO_ERROR));
      throw stopped;
    }
  }

  /** One substream to ping on; used by one thread. */
  private static final class Pings implements Flow.Subscriber<Bytes>, Flow.Subscription {
    final Substream substream;
    final Semaphore room = new Semaphore(0);
    final BlockingQueue<Piece> pieces = new LinkedBlockingQueue<>();
    private Flow.@Nullable Subscription inbound;
    boolean ended;

    /** A piece of a pong; without bytes the end of the substream. */
    private record Piece(Bytes bytes, long atNanos) {}

    Pings(Substream substream) {
      this.substream = substream;
      substream.outbound().onSubscribe(this);
      substream.inbound().subscribe(this);
    }

    Duration ping(PeerHandle peer, long deadlineMs) throws InterruptedException, FailedException {
      byte[] ping = new byte[SIZE];
      peer.tools().random().nextBytes(ping);
      if (!room.tryAcquire(deadlineMs, TimeUnit.MILLISECONDS)) {
        throw reset(ErrorCode.NO_ERROR, "no ping could be written within " + deadlineMs + " ms");
      }
      long sentNanos = System.nanoTime();
      substream.outbound().onNext(Bytes.copyOf(ping));
      int matched = 0;
      long atNanos = sentNanos;
      while (matched < SIZE) {
        long leftNanos = sentNanos + TimeUnit.MILLISECONDS.toNanos(deadlineMs) - System.nanoTime();
        Piece piece = pieces.poll(leftNanos, TimeUnit.NANOSECONDS);
        if (piece == null) {
          throw reset(ErrorCode.NO_ERROR, "no answer after " + deadlineMs + " ms");
        }
        Bytes bytes = piece.bytes();
        ended = bytes.isEmpty();
        if (ended) {
          throw reset(ErrorCode.NO_ERROR, "the other side has ended the substream");
        }
        int size = bytes.size();
        if (matched + size > SIZE || !bytes.equals(Bytes.wrap(ping, matched, size))) {
          throw reset(ErrorCode.PROTOCOL_VIOLATION, "what came back is not the ping");
        }
        matched += size;
        atNanos = piece.atNanos();
        request();
      }
      return Duration.ofNanos(atNanos - sentNanos);
    }

    /** Ends it in order, with a deadline for the other side to do the same. */
    void close(Alarms alarms, long deadlineMs) {
      substream.outbound().onComplete();
      Registration alarm = alarms.in(deadlineMs, () -> substream.reset(ErrorCode.NO_ERROR));
      var unused = substream.closed().thenAccept(end -> alarm.close());
    }

    private FailedException reset(ErrorCode code, String why) {
      substream.reset(code);
      return new FailedException(why);
    }

    private void request() {
      if (inbound != null) {
        inbound.request(1);
      }
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      inbound = subscription;
      request();
    }

    @Override
    public void onNext(Bytes bytes) {
      if (!bytes.isEmpty()) {
        pieces.add(new Piece(bytes, System.nanoTime()));
      }
    }

    @Override
    public void onError(Throwable cause) {
      onComplete();
    }

    @Override
    public void onComplete() {
      pieces.add(new Piece(Bytes.EMPTY, 0));
    }

    @Override
    public void request(long n) {
      room.release((int) Math.min(n, Integer.MAX_VALUE - room.availablePermits()));
    }

    @Override
    public void cancel() {
      onComplete();
    }
  }

  @Override
  public String name() {
    return "ping";
  }

  @Override
  public List<String> protocols() {
    return List.of(PROTOCOL);
  }

  /** Answers as long as it lives; with it ends who pings in its name. */
  @Override
  public Behavior<Void> behavior(ProtocolContext context) {
    Registration handler =
        context.swarm().handle(protocols(), substream -> answer(substream, context.tools()));
    return Behaviors.receive(Void.class)
        .onSignal(
            PostStop.class,
            stopped -> {
              handler.close();
              pinging.forEach(
                  (thread, self) -> {
                    if (self.equals(context.localPeer())) {
                      thread.interrupt();
                    }
                  });
              return Behaviors.same();
            })
        .build();
  }

  private void answer(Substream substream, Tools tools) {
    PeerId peer = substream.connection().remotePeer();
    if (!served.enter(peer)) {
      tools.counters().count("ping.refused");
      tools.log().note("ping.refused", peer, () -> "it has opened too many substreams to ping");
      substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      return;
    }
    Echo echo = new Echo(substream, tools, settings.idleMs());
    echo.watch();
    substream.inbound().subscribe(echo);
    var unused =
        substream
            .closed()
            .thenAccept(
                end -> {
                  served.leave(peer);
                  echo.forget();
                });
  }

  /** Sends back what comes on a substream, and ends it when nothing does. */
  private static final class Echo implements Flow.Subscriber<Bytes> {
    private final Substream substream;
    private final Tools tools;
    private final long idleMs;
    private long bytes;
    private volatile boolean heard;
    private @Nullable Registration alarm;
    private boolean over;

    Echo(Substream substream, Tools tools, long idleMs) {
      this.substream = substream;
      this.tools = tools;
      this.idleMs = idleMs;
    }

    /** One alarm at a time: it looks whether anything came since the one before. */
    synchronized void watch() {
      if (!over) {
        heard = false;
        alarm = tools.alarms().in(idleMs, this::look);
      }
    }

    private void look() {
      if (heard) {
        watch();
      } else {
        substream.reset(ErrorCode.NO_ERROR);
      }
    }

    synchronized void forget() {
      over = true;
      if (alarm != null) {
        alarm.close();
      }
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      substream.outbound().onSubscribe(subscription);
    }

    @Override
    public void onNext(Bytes chunk) {
      heard = true;
      bytes += chunk.size();
      substream.outbound().onNext(chunk);
    }

    @Override
    public void onError(Throwable cause) {
      substream.outbound().onError(cause);
    }

    @Override
    public void onComplete() {
      if (bytes % SIZE == 0) {
        substream.outbound().onComplete();
      } else {
        tools.counters().count("ping.malformed");
        substream.reset(ErrorCode.PROTOCOL_VIOLATION);
      }
    }
  }
}
