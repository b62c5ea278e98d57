package io.kaiku.kernel.net;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;

/**
 * A bidirectional, ordered, flow-controlled byte stream within a {@link Connection}, with a
 * negotiated protocol. The libp2p specifications call it a stream. Each direction can be closed
 * separately, and either side can reset both with an error code.
 *
 * <p>Both directions follow the Reactive Streams rules. Chunks are immutable and need not be
 * released. Signals are delivered on the connection's event loop, so subscribers must not block.
 * This echoes everything that the remote peer sends, with back-pressure:
 *
 * <pre>{@code
 * substream.inbound().subscribe(substream.outbound());
 * }</pre>
 */
public interface Substream {

  /** Returns an ID that is unique within the connection. */
  long id();

  /** Returns the negotiated protocol ID. */
  String protocol();

  /** Returns the connection that carries this substream. */
  Connection connection();

  /** Returns which side opened this substream. */
  Direction direction();

  /**
   * Returns the publisher of the bytes that the remote peer sends. It accepts one subscriber; any
   * further one receives {@code onError} with an {@link IllegalStateException}.
   *
   * <p>Each chunk has 1 to 65,536 bytes, and its boundaries are unrelated to the remote peer's
   * writes. A chunk is credited to the flow-control window only when it has been delivered on
   * demand. Without demand, the remote peer therefore stops after one window.
   *
   * <p>{@code onComplete} means that the remote peer has closed its direction, and {@code onError}
   * carries a {@link SubstreamResetException}. After the subscription is cancelled, further bytes
   * are discarded and credited, and the outbound direction stays open.
   */
  Flow.Publisher<Bytes> inbound();

  /**
   * Returns the subscriber that sends bytes to the remote peer. Every call returns the same
   * instance, which accepts one subscription and cancels any further one.
   *
   * <p>It requests the next chunk when the flow-control window and the socket have accepted the
   * previous ones, so it buffers at most about 256 KiB. A chunk may have any size from 1 byte.
   * Large chunks are split, and small ones are coalesced until the end of the current event loop
   * iteration.
   *
   * <p>{@code onComplete} closes this direction after all data has been sent. {@code onError}
   * resets the substream, with the code of a {@link SubstreamResetException} or otherwise with code
   * 0. The subscription is cancelled if the remote peer resets the substream or stops reading.
   */
  Flow.Subscriber<Bytes> outbound();

  /**
   * Returns the datagram channel of this substream, or empty if the transport has none, as with
   * TCP.
   */
  default Optional<Datagrams> datagrams() {
    return Optional.empty();
  }

  /**
   * Aborts both directions and sends the code to the remote peer. Unsent and unread bytes are
   * discarded. Has no effect if the substream has already ended.
   */
  void reset(ErrorCode code);

  /**
   * Returns a stage that completes when both directions have ended. It never completes
   * exceptionally.
   */
  CompletionStage<End> closed();
}
