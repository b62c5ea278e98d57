package io.kaiku.persona;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.PeerSubstream;
import java.util.concurrent.CompletionStage;

/**
 * A connection with another persona, on which either side can open substreams. It lasts until one
 * side closes it or the connection is lost. Thread-safe.
 *
 * @see Persona#call
 * @see Persona#accept
 */
public interface Call extends AutoCloseable {
  /** Returns the authenticated ID of the remote persona. */
  PeerId persona();

  /** Returns the service that the caller has requested. */
  String service();

  /** Returns whether the two sides are now connected without a relay. */
  boolean isDirect();

  /**
   * Opens a substream for a protocol that the remote persona {@linkplain Persona#accept accepts}.
   *
   * @return a stage that fails with {@link KaikuException.SubstreamFailed}
   */
  CompletionStage<PeerSubstream> open(String protocol);

  /** Ends the call, and closes the connection unless another call uses it. Idempotent. */
  @Override
  void close();
}
