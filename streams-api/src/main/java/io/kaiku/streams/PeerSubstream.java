package io.kaiku.streams;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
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
 * A negotiated substream to one peer: two byte streams, back-pressured end to end by the muxer,
 * half-closable, resettable.
 *
 * <p>It is used in one of two forms, once: as a Pekko {@link #flow()}, or as {@link #publisher()}
 * and {@link #subscriber()}. Each direction that is not used must be ended: a subscriber with
 * {@code onComplete}, a publisher by cancelling.
 */
public final class PeerSubstream {

  private final Substream substream;

  PeerSubstream(Substream substream) {
    this.substream = substream;
  }

  /**
   * How a substream ended.
   *
   * @param finished whether both sides had finished writing
   * @param code the error code of the reset, or of the end of the connection
   * @param sentence a description for logs
   * @param byRemote whether the remote peer or the network ended it
   * @deprecated {@link #closed()} returns {@link io.kaiku.kernel.net.End}, which has the same
   *     accessors.
   */
  @Deprecated
  public record End(boolean finished, ErrorCode code, String sentence, boolean byRemote) {
    /** Converts the result of {@link #closed()}. */
    public static End of(io.kaiku.kernel.net.End end) {
      return new End(end.finished(), end.code(), end.sentence(), end.byRemote());
    }
  }

  /** Who is at the other end, proved by its key. */
  public PeerId peer() {
    return substream.connection().remotePeer();
  }

  /** The protocol that was negotiated. */
  public String protocol() {
    return substream.protocol();
  }

  /** Who opened it. */
  public Direction direction() {
    return substream.direction();
  }

  /** Whether a relay bounds its connection in time or bytes. */
  public boolean limited() {
    return substream.connection().limited();
  }

  /**
   * What goes in is sent, what is received comes out. Completing the input closes our direction
   * only, cancelling the output stops reading only; when both have ended so has the substream. A
   * failure on either side resets it, and a reset by the other side fails the output, both with the
   * code of a {@link SubstreamResetException}. At most 512 KiB are read ahead. To be run once.
   */
  public org.apache.pekko.stream.javadsl.Flow<ByteString, ByteString, NotUsed> flow() {
    return flow(cause -> {});
  }

  /** The same, which also tells with what the stages on this side have failed. */
  org.apache.pekko.stream.javadsl.Flow<ByteString, ByteString, NotUsed> flow(
      Consumer<Throwable> failed) {
    return org.apache.pekko.stream.javadsl.Flow.fromSinkAndSource(
        ByteStrings.sink(substream.outbound(), failed),
        ByteStrings.source(
            substream.inbound(),
            cause -> {
              failed.accept(cause);
              substream.reset(SubstreamResetException.codeOf(cause));
            }));
  }

  /**
   * What is received, in chunks of at most 64 KiB, one subscriber. Signals come one at a time on
   * virtual threads, so it may block: then its writer is slowed down, and nobody else.
   */
  public Flow.Publisher<Bytes> publisher() {
    return new AsyncPublisher<>(substream.inbound(), ByteStrings.AHEAD);
  }

  /**
   * The same for a subscriber that never blocks: signals come on the thread of the connection,
   * which saves a change of threads for each chunk. One that blocks there stalls others, too.
   */
  public Flow.Publisher<Bytes> publisherInPlace() {
    return substream.inbound();
  }

  /** Sends what it gets; asks for more as the other side and the socket take it. */
  public Flow.Subscriber<Bytes> subscriber() {
    return substream.outbound();
  }

  /**
   * Ends both directions at once, and tells the other side why. Idempotent.
   *
   * @param code one of libp2p's, or of your own from 0x10000 to 0x7fffffff: QUIC carries no higher
   *     ones
   */
  public void reset(ErrorCode code) {
    substream.reset(code);
  }

  /** Completes, never exceptionally, when both directions have ended. */
  public CompletionStage<io.kaiku.kernel.net.End> closed() {
    return ApiFutures.translated(
        substream.closed(), cause -> new KaikuException.Stopped("a substream"));
  }
}
