package io.kaiku.streams.internal.flow;

import io.kaiku.kernel.bytes.Bytes;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/** Conversions between {@link Bytes} and Pekko's {@link ByteString}, and between their streams. */
public final class ByteStrings {

  /** The number of chunks, of at most 64 KiB each, that a reader prefetches. */
  public static final int PREFETCH_CHUNKS = 8;

  private ByteStrings() {}

  /** Wraps the bytes without copying. */
  public static ByteString of(Bytes bytes) {
    return ByteString.fromArrayUnsafe(bytes.array(), bytes.offset(), bytes.size());
  }

  /**
   * Unwraps the bytes. A slice or a concatenation is copied once, because Pekko does not expose its
   * arrays.
   */
  public static Bytes toBytes(ByteString bytes) {
    return Bytes.wrap(bytes.toArrayUnsafe());
  }

  /**
   * Returns a source that reads from the publisher and prefetches at most 512 KiB.
   *
   * @param onFailure called when a downstream stage fails
   */
  public static Source<ByteString, NotUsed> source(
      Flow.Publisher<Bytes> publisher, Consumer<Throwable> onFailure) {
    return Source.fromGraph(
        new PublisherSource<>(publisher, PREFETCH_CHUNKS, ByteStrings::of, onFailure));
  }

  /**
   * Returns a sink that writes non-empty elements to the subscriber.
   *
   * @param onFailure called, like the subscriber, when an upstream stage fails
   */
  public static Sink<ByteString, NotUsed> sink(
      Flow.Subscriber<Bytes> subscriber, Consumer<Throwable> onFailure) {
    return org.apache.pekko.stream.javadsl.Flow.of(ByteString.class)
        .filter(ByteString::nonEmpty)
        .mapError(
            Throwable.class,
            cause -> {
              onFailure.accept(cause);
              return cause;
            })
        .to(
            Sink.fromGraph(
                new SubscriberSink<ByteString, Bytes>(subscriber, ByteStrings::toBytes)));
  }
}
