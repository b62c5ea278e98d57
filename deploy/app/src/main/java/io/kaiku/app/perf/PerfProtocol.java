package io.kaiku.app.perf;

import io.kaiku.app.peer.CommandFutures;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.function.LongConsumer;

/**
 * The protocol {@code /perf/1.0.0} (libp2p specs: perf): the dialer says in eight bytes how many it
 * wants, sends as many as it likes and closes; then the other side sends what was wanted.
 */
public final class PerfProtocol {
  public static final String PROTOCOL = "/perf/1.0.0";

  private static final long RUN_S = 600;

  private PerfProtocol() {}

  /** Serves it; {@code served} hears how many bytes each upload had that was taken to its end. */
  public static void serve(Peer peer, LongConsumer served) {
    var unused = peer.accept(substream -> take(substream, served), PROTOCOL);
  }

  /** The same as {@link #begin}, to its end. */
  static long run(PeerSubstream substream, long up, long down) {
    return CommandFutures.await(begin(substream, up, down), "a round", RUN_S);
  }

  /**
   * Sends and receives so many bytes.
   *
   * @return the time from the first byte to the end of the answer in nanoseconds
   */
  public static CompletableFuture<Long> begin(PeerSubstream substream, long up, long down) {
    var header = Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(down).array());
    var counting = new ByteCounter();
    substream.publisherInPlace().subscribe(counting);
    long start = System.nanoTime();
    ByteGenerator.into(substream.subscriber(), header, up);
    return counting
        .total()
        .thenApply(
            received -> {
              if (received != down) {
                throw new IllegalStateException(received + " of " + down + " bytes arrived");
              }
              return System.nanoTime() - start;
            });
  }

  private static void take(PeerSubstream substream, LongConsumer served) {
    var upload = new Upload();
    substream.publisherInPlace().subscribe(upload);
    var unused =
        upload
            .counting
            .total()
            .whenComplete(
                (received, failure) -> {
                  if (failure != null) {
                    System.err.println("kaiku: an upload broke off");
                    return;
                  }
                  served.accept(received);
                  ByteGenerator.into(substream.subscriber(), Bytes.EMPTY, upload.wanted);
                });
  }

  /** Takes the header off what arrives, and counts the rest. */
  private static final class Upload implements Flow.Subscriber<Bytes> {
    final ByteCounter counting = new ByteCounter();
    long wanted;
    private int headerBytes;

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      counting.onSubscribe(subscription);
    }

    @Override
    public void onNext(Bytes chunk) {
      int at = 0;
      while (headerBytes < Long.BYTES && at < chunk.size()) {
        wanted = (wanted << Byte.SIZE) | chunk.unsignedAt(at);
        at++;
        headerBytes++;
      }
      if (at < chunk.size()) {
        counting.onNext(chunk.slice(at, chunk.size()));
      }
    }

    @Override
    public void onError(Throwable cause) {
      counting.onError(cause);
    }

    @Override
    public void onComplete() {
      if (headerBytes < Long.BYTES || wanted < 0) {
        counting.onError(new IllegalStateException("the upload has no header"));
      } else {
        counting.onComplete();
      }
    }
  }
}
