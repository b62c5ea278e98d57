package io.kaiku.persona;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.datagram.PeerDatagrams;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * A conversation with another persona, in which either side can open substreams and datagram flows.
 * Thread-safe.
 *
 * <p>A call outlives its connection. If that is lost and a substream needs it, the caller calls
 * again with its current transport identity, the callee's policy decides again, and the substream
 * continues. All calls between two personas share their connections and substreams.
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
   * Opens a {@linkplain Peer#openResumable resumable substream} for a protocol that the remote
   * persona {@linkplain Persona#accept accepts}.
   *
   * @return a stage that fails with {@link KaikuException.SubstreamFailed}, or like {@link
   *     Persona#call} if it has to call again
   */
  CompletionStage<PeerSubstream> open(String protocol);

  /**
   * Opens a datagram flow for a protocol that the remote persona {@linkplain
   * Persona#acceptDatagrams accepts}. If it does not, the flow ends at once. Unlike a substream, a
   * flow also ends with its connection; the caller then opens another, which calls again.
   *
   * @return a stage that fails like that of {@link #open}, also if the remote persona runs release
   *     1.0
   */
  default CompletionStage<PeerDatagrams> openDatagrams(String protocol) {
    return CompletableFuture.failedStage(
        new UnsupportedOperationException("this implementation of Call has no datagrams"));
  }

  /**
   * Ends the call, and on the callee's side all calls from the same persona. If it is the last with
   * its persona, their substreams fail and their connections are closed, so wait for {@link
   * PeerSubstream#closed()} first if the data matters. A call that this side is still setting up
   * goes on. Idempotent.
   */
  @Override
  void close();
}
