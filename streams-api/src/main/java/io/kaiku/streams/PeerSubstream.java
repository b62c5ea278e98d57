package io.kaiku.streams;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.AsyncPublisher;
import io.kaiku.streams.internal.flow.ByteStrings;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import org.apache.pekko.NotUsed;
import org.apache.pekko.util.ByteString;

/**
 * A bidirectional byte stream to a remote peer, with a negotiated protocol. It is back-pressured
 * end to end, each direction can be closed separately, and either peer can {@linkplain #reset
 * reset} it.
 *
 * <p>Use a substream once, in one of two forms: as a Pekko {@link #flow()}, or through {@link
 * #publisher()} and {@link #subscriber()}. In the second form, close an unused direction
 * explicitly: cancel the publisher's subscription, or call {@code onComplete} on the subscriber.
 *
 * <pre>{@code
 * CompletionStage<ByteString> reply =
 *     peer.open(remote, "/echo/1.0.0")
 *         .thenCompose(
 *             substream ->
 *                 Source.single(ByteString.fromString("hello"))
 *                     .via(substream.flow())
 *                     .runFold(ByteString.emptyByteString(), ByteString::concat, peer.system()));
 * }</pre>
 *
 * <p>A substream has no message boundaries: chunks may be split or merged in transit. This class is
 * thread-safe.
 *
 * @see Peer#open
 * @see Peer#accept
 */
public final class PeerSubstream {

  private final Substream substream;

  /** Wraps a substream that a protocol module has opened or accepted. */
  public PeerSubstream(Substream substream) {
    this.substream = substream;
  }

  /** Returns the authenticated ID of the remote peer. */
  public PeerId peer() {
    return substream.connection().remotePeer();
  }

  /** Returns the ID of the negotiated protocol. */
  public String protocol() {
    return substream.protocol();
  }

  /** Returns whether this peer or the remote peer opened the substream. */
  public Direction direction() {
    return substream.direction();
  }

  /** Returns whether the substream runs over a relayed connection with a time or data limit. */
  public boolean limited() {
    return substream.connection().limited();
  }

  /**
   * Returns a flow that sends its input and emits the received bytes. It can be run only once, and
   * prefetches at most 512 KiB.
   *
   * <p>Completing the input closes only the write side, and cancelling the output closes only the
   * read side. The substream ends when both are closed. If a local stage fails, the substream is
   * reset, with the error code of the failure if that is a {@link SubstreamResetException}. A reset
   * by the remote peer fails the output with a {@code SubstreamResetException}.
   */
  public org.apache.pekko.stream.javadsl.Flow<ByteString, ByteString, NotUsed> flow() {
    return flow(cause -> {});
  }

  /** Returns {@link #flow()} with a callback for failures of local stages. */
  org.apache.pekko.stream.javadsl.Flow<ByteString, ByteString, NotUsed> flow(
      Consumer<Throwable> onFailure) {
    return org.apache.pekko.stream.javadsl.Flow.fromSinkAndSource(
        ByteStrings.sink(substream.outbound(), onFailure),
        ByteStrings.source(
            substream.inbound(),
            cause -> {
              onFailure.accept(cause);
              substream.reset(SubstreamResetException.codeOf(cause));
            }));
  }

  /**
   * Returns a publisher of the received bytes, in chunks of at most 64 KiB, for a single
   * subscriber. Signals are delivered one at a time on virtual threads, so the subscriber may
   * block; that slows down only the writer of this substream.
   */
  public Flow.Publisher<Bytes> publisher() {
    return new AsyncPublisher<>(substream.inbound(), ByteStrings.PREFETCH_CHUNKS);
  }

  /**
   * Returns a variant of {@link #publisher()} that signals on the connection's event loop, which
   * saves a thread hand-off for each chunk. The subscriber must never block, because that would
   * stall every connection on the event loop.
   */
  public Flow.Publisher<Bytes> publisherInPlace() {
    return substream.inbound();
  }

  /**
   * Returns a subscriber that sends the bytes it receives. It requests more as the remote peer's
   * window and the socket allow. {@code onComplete} closes the write side, and {@code onError}
   * resets the substream.
   */
  public Flow.Subscriber<Bytes> subscriber() {
    return substream.outbound();
  }

  /**
   * Aborts both directions at once, and sends an error code to the remote peer. Idempotent.
   *
   * @param code a libp2p error code, or an application code from 0x10000 to 0x7fffffff, the largest
   *     that QUIC carries
   */
  public void reset(ErrorCode code) {
    substream.reset(code);
  }

  /**
   * Returns a stage that completes with the reason when both directions have ended. It never fails.
   */
  public CompletionStage<End> closed() {
    return ApiFutures.translated(
        substream.closed(), cause -> new KaikuException.Stopped("a substream"));
  }
}
