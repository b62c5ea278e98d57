package io.kaiku.keepergroup;

import io.kaiku.durable.actor.GroupLogProvider;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.node.carrier.FrameReader;
import io.kaiku.node.carrier.FrameWriter;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.swarm.Swarm;
import java.io.IOException;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The substream for the requests to one peer. The first call opens it, and any error ends it.
 * Thread-safe.
 */
final class RequestLink implements FrameReader.Sink {
  static final int MAX_CALLS = 32;

  private static final long CHECK_MS = 1_000;

  /**
   * The number of checks after which a silent connection is replaced, because TCP's retransmission
   * delay keeps growing.
   */
  private static final int SILENT_CHECKS = 5;

  /** The checks without a response after which the substream ends, whether it is idle or stuck. */
  private static final int IDLE_CHECKS = 60;

  private static final int BUFFER_BYTES = 128 << 10;

  private final PeerId peer;
  private final Swarm swarm;
  private final Alarms alarms;
  private final Consumer<RequestLink> onEnd;
  private final Queue<CompletableFuture<Bytes>> calls = new ConcurrentLinkedQueue<>();
  private final Queue<Bytes> unsent = new ConcurrentLinkedQueue<>();
  private final CompletableFuture<Throwable> ended = new CompletableFuture<>();
  private final AtomicBoolean opened = new AtomicBoolean();
  private final AtomicInteger checksSinceResponse = new AtomicInteger();
  private final FrameReader reader =
      new FrameReader(
          new FrameReader.Credit(RaftFrames.MAX_RESPONSE_BYTES, MAX_CALLS, BUFFER_BYTES),
          new ByteBudget(BUFFER_BYTES),
          this);
  private volatile @Nullable FrameWriter writer;

  RequestLink(PeerId peer, Swarm swarm, Alarms alarms, Consumer<RequestLink> onEnd) {
    this.peer = peer;
    this.swarm = swarm;
    this.alarms = alarms;
    this.onEnd = onEnd;
  }

  CompletableFuture<Bytes> call(List<Bytes> request) {
    var response = new CompletableFuture<Bytes>();
    Bytes length = Varint.encode(request.stream().mapToLong(Bytes::size).sum());
    synchronized (this) {
      if (calls.size() >= MAX_CALLS) {
        return CompletableFuture.failedFuture(new IOException("it does not respond"));
      }
      if (calls.isEmpty()) {
        checksSinceResponse.set(0);
      }
      calls.add(response);
      unsent.add(length.concat(request.getFirst()));
      unsent.addAll(request.subList(1, request.size()));
    }
    FrameWriter current = writer;
    if (ended.isDone()) {
      onError(ended.join());
    } else if (current != null) {
      current.wake();
    } else if (opened.compareAndSet(false, true)) {
      open();
    }
    return response;
  }

  private void open() {
    swarm.clearBackoff(peer);
    var unused =
        swarm
            .open(peer, List.of(GroupLogProvider.PROTOCOL))
            .thenAccept(this::start)
            .exceptionally(
                cause -> {
                  onError(SwarmException.causeOf(cause));
                  return null;
                });
  }

  private void start(Substream substream) {
    Registration protection = swarm.protect(peer);
    var unused =
        ended.thenRun(
            () -> {
              protection.close();
              substream.reset(ErrorCode.NO_ERROR);
            });
    var started = new FrameWriter(substream.outbound(), unsent::poll);
    writer = started;
    started.start();
    substream.inbound().subscribe(reader);
    check(substream.connection(), -1, 0);
  }

  /**
   * Detects an unresponsive peer. It counts checks instead of time, so that a pause of this process
   * causes no timeout.
   */
  private void check(Connection connection, long earlierBytes, int silentChecks) {
    if (ended.isDone()) {
      return;
    }
    long bytes = connection.stats().bytesIn();
    int silent = calls.isEmpty() || bytes != earlierBytes ? 0 : silentChecks + 1;
    if (silent == 1) {
      var unused = connection.ping();
    } else if (silent == SILENT_CHECKS) {
      connection.close(ErrorCode.NO_ERROR, "the keeper does not respond");
    }
    if (silent == SILENT_CHECKS || checksSinceResponse.incrementAndGet() > IDLE_CHECKS) {
      onError(new IOException("it does not respond"));
    } else {
      var unused = alarms.in(CHECK_MS, () -> check(connection, bytes, silent));
    }
  }

  @Override
  public void onFrame(Bytes response) {
    checksSinceResponse.set(0);
    CompletableFuture<Bytes> call = calls.poll();
    if (call == null) {
      onError(new IOException("it has sent a response without a request"));
    } else {
      call.complete(response);
    }
    reader.release(response.size());
  }

  @Override
  public void onComplete() {
    onError(new IOException("it has closed the substream"));
  }

  /** Leaves the failed calls in the queue, so that a late response cannot complete a later call. */
  @Override
  public void onError(Throwable cause) {
    onEnd.accept(this);
    ended.complete(cause);
    calls.forEach(call -> call.completeExceptionally(cause));
  }
}
