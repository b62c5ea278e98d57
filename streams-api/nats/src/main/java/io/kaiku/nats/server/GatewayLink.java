package io.kaiku.nats.server;

import com.google.protobuf.CodedOutputStream;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nats.core.LinkFrames;
import io.kaiku.nats.proto.Wire;
import io.kaiku.services.call.CallFailure;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One streaming call between two gateways. The called one sends its subscriptions and the replies,
 * and the caller sends its requests. Frames are lost with the call, as NATS allows.
 */
final class GatewayLink {
  /** Senders slow down at the first size, and the link ends at the second. */
  private static final long BUSY_BYTES = 1 << 20;

  private static final long MAX_UNSENT_BYTES = 32 << 20;

  /** The longest that a client waits for another gateway. */
  static final long PATIENCE_MS = 1_000;

  private static final long PING_MS = 2_000;
  private static final long TIMEOUT_MS = 10_000;
  private static final int MAX_PINGS = 4_096;
  private static final int MAX_EFFECTS = 1_024;

  final String id = HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
  final PeerId peer;
  final String peerName;

  /** Completes when it has ended. */
  final CompletableFuture<Boolean> closed = new CompletableFuture<>();

  private final Context context;
  private final BiConsumer<GatewayLink, Wire.Frame> receiver;
  private final BlockingQueue<Wire.Frame> unsent = new LinkedBlockingQueue<>();
  private final AtomicLong unsentBytes = new AtomicLong();
  private final Deque<Ping> pings = new ArrayDeque<>();
  private @Nullable CompletableFuture<Boolean> nextPong;
  private long heardMs = Context.nowMs();

  /** Completes when the frames so far have taken effect. */
  private CompletableFuture<?> applied = CompletableFuture.completedFuture(true);

  private int effects;
  private int unanswered;

  private record Ping(long sentMs, CompletableFuture<Boolean> pong) {}

  /** The input of a call, which returns null at its end. */
  @FunctionalInterface
  interface Input {
    @Nullable Bytes receive() throws CallFailure;
  }

  /** The output of a call. */
  @FunctionalInterface
  interface Output {
    void send(Bytes message) throws CallFailure;
  }

  GatewayLink(Context context, PeerId peer, BiConsumer<GatewayLink, Wire.Frame> receiver) {
    this.context = context;
    this.peer = peer;
    this.peerName = peer.toString();
    this.receiver = receiver;
  }

  /** Carries the frames of a call until the link ends. It blocks. */
  void run(Input input, Output output) {
    List<Thread> threads =
        Stream.<Runnable>of(() -> read(input), () -> write(output))
            .map(Thread.ofVirtual().name("kaiku-nats-link")::start)
            .toList();
    closed.join();
    threads.forEach(Thread::interrupt);
  }

  private void read(Input input) {
    try {
      for (Bytes next = input.receive(); next != null; next = input.receive()) {
        List<Wire.Frame> frames = LinkFrames.decode(next);
        context.run(() -> frames.forEach(this::onFrame));
      }
    } catch (MalformedException e) {
      fail(Causes.describe(e));
    } catch (CallFailure | RejectedExecutionException e) {
      Context.LOG.debug("the link to {} has ended", peer, e);
    } finally {
      close();
    }
  }

  private void write(Output output) {
    try {
      while (!closed.isDone()) {
        Bytes message = LinkFrames.encode(unsent.take(), unsent);
        output.send(message);
        unsentBytes.addAndGet(-message.size());
      }
    } catch (CallFailure | InterruptedException e) {
      Context.LOG.debug("the link to {} has ended", peer, e);
    } finally {
      close();
    }
  }

  private void onFrame(Wire.Frame frame) {
    heardMs = Context.nowMs();
    if (closed.isDone()) {
      return;
    } else if (frame.hasPing() && ++unanswered > MAX_PINGS) {
      fail("it sends too many pings");
    } else if (frame.hasPing()) {
      context.after(
          applied,
          (done, failure) -> {
            unanswered--;
            send(Wire.Frame.newBuilder().setPong(true));
          });
    } else if (frame.hasPong() && !pings.isEmpty()) {
      pings.remove().pong.complete(true);
    } else {
      receiver.accept(this, frame);
    }
  }

  /** Delays the next pong until a frame has taken effect. */
  void awaitEffect(CompletionStage<?> effect) {
    CompletableFuture<Boolean> done = effect.handle((value, failure) -> true).toCompletableFuture();
    applied = CompletableFuture.allOf(applied, done);
    context.after(done, (value, failure) -> effects--);
    if (++effects > MAX_EFFECTS) {
      fail("it announces changes faster than the keepers report them");
    }
  }

  void send(Wire.Frame.Builder builder) {
    Wire.Frame frame = builder.build();
    if (unsentBytes.addAndGet(CodedOutputStream.computeMessageSize(1, frame)) > MAX_UNSENT_BYTES) {
      fail("it reads too slowly");
    } else if (!closed.isDone()) {
      unsent.add(frame);
    }
  }

  boolean isBusy() {
    return unsentBytes.get() > BUSY_BYTES;
  }

  /** Returns whether the other gateway has left a ping without a response. */
  boolean isSilent() {
    return !pings.isEmpty() && Context.nowMs() - pings.getFirst().sentMs >= PATIENCE_MS;
  }

  /**
   * Returns a future that completes when the frames so far have been applied, or that is overdue.
   */
  CompletableFuture<Boolean> sync() {
    if (isSilent() || closed.isDone() || pings.size() >= MAX_PINGS / 2) {
      return CompletableFuture.completedFuture(false);
    } else if (nextPong == null) {
      var pong =
          new CompletableFuture<Boolean>()
              .completeOnTimeout(false, PATIENCE_MS, TimeUnit.MILLISECONDS);
      nextPong = pong;
      context.execute(
          () -> {
            nextPong = null;
            pings.add(new Ping(Context.nowMs(), pong));
            send(Wire.Frame.newBuilder().setPing(true));
          });
      return pong;
    }
    return nextPong;
  }

  void tick(long nowMs) {
    if (nowMs - heardMs >= TIMEOUT_MS) {
      close();
    } else if (nowMs - heardMs >= PING_MS && pings.isEmpty()) {
      var unused = sync();
    }
  }

  /** Releases those who wait for a link that has ended. */
  void endPings() {
    pings.forEach(ping -> ping.pong.complete(false));
  }

  /** Ends it, and reports why. Thread-safe. */
  void fail(@Nullable String cause) {
    if (closed.complete(true)) {
      context.report(
          "link.failed", 1, () -> "ended the link to the gateway " + peer + ": " + cause);
    }
  }

  /** Ends it. Thread-safe. */
  void close() {
    closed.complete(true);
  }
}
