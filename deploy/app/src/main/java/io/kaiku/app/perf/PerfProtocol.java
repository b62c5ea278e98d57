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
 * The libp2p perf protocol, {@code /perf/1.0.0}. The client sends the download size as eight bytes,
 * uploads any number of bytes and half-closes. The server then sends the requested bytes.
 */
public final class PerfProtocol {
  public static final String PROTOCOL = "/perf/1.0.0";

  private static final long TIMEOUT_S = 600;

  private PerfProtocol() {}

  /** Serves the protocol, and passes the size of each completed upload to {@code served}. */
  public static void serve(Peer peer, LongConsumer served) {
    var unused = peer.accept(substream -> handle(substream, served), PROTOCOL);
  }

  /** Serves the protocol on resumable substreams. */
  public static void serveResumable(Peer peer) {
    var unused = peer.acceptResumable(substream -> handle(substream, received -> {}), PROTOCOL);
  }

  /** Runs a transfer as {@link #start} does, and waits for it. */
  public static long run(PeerSubstream substream, long up, long down) {
    return CommandFutures.await(start(substream, up, down), "the transfer", TIMEOUT_S);
  }

  /**
   * Starts uploading {@code up} bytes and then downloading {@code down} bytes.
   *
   * @return the time from the first byte sent to the last byte received, in nanoseconds
   */
  public static CompletableFuture<Long> start(PeerSubstream substream, long up, long down) {
    var header = Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(down).array());
    var counter = new ByteCounter();
    substream.publisherInPlace().subscribe(counter);
    long start = System.nanoTime();
    ByteGenerator.start(substream.subscriber(), header, up);
    return counter
        .total()
        .thenApply(
            received -> {
              if (received != down) {
                throw new IllegalStateException(received + " of " + down + " bytes arrived");
              }
              return System.nanoTime() - start;
            });
  }

  private static void handle(PeerSubstream substream, LongConsumer served) {
    var upload = new Upload();
    substream.publisherInPlace().subscribe(upload);
    var unused =
        upload
            .counter
            .total()
            .whenComplete(
                (received, failure) -> {
                  if (failure != null) {
                    System.err.println("kaiku: an upload was aborted");
                    return;
                  }
                  served.accept(received);
                  ByteGenerator.start(substream.subscriber(), Bytes.EMPTY, upload.downloadSize);
                });
  }

  /** Parses the header of an upload and counts the remaining bytes. */
  private static final class Upload implements Flow.Subscriber<Bytes> {
    final ByteCounter counter = new ByteCounter();
    long downloadSize;
    private int headerBytes;

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      counter.onSubscribe(subscription);
    }

    @Override
    public void onNext(Bytes chunk) {
      int at = 0;
      while (headerBytes < Long.BYTES && at < chunk.size()) {
        downloadSize = (downloadSize << Byte.SIZE) | chunk.unsignedAt(at);
        at++;
        headerBytes++;
      }
      if (at < chunk.size()) {
        counter.onNext(chunk.slice(at, chunk.size()));
      }
    }

    @Override
    public void onError(Throwable cause) {
      counter.onError(cause);
    }

    @Override
    public void onComplete() {
      if (headerBytes < Long.BYTES || downloadSize < 0) {
        counter.onError(new IllegalStateException("the upload has no header"));
      } else {
        counter.onComplete();
      }
    }
  }
}
