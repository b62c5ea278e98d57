package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.machine.Direction;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;

/**
 * An authenticated, encrypted and multiplexed connection to one remote peer.
 *
 * <p>The owner of a connection must call {@link #accept} to serve inbound substreams, and
 * eventually {@link #close}. All methods are thread-safe and non-blocking. Returned stages and
 * callbacks run on the connection's event loop and must not block.
 */
public interface Connection {

  /**
   * The immutable properties of a connection, which the handshake established. Code above the
   * transport distinguishes kinds of connections only by these.
   *
   * @param direction which side dialed
   * @param remotePeer the verified ID of the remote peer
   * @param remoteKey the public key from which that ID is derived
   * @param remoteNetwork the network name that the remote peer declared, or empty if it declared
   *     none
   * @param localAddress the local address, without {@code /p2p}
   * @param remoteAddress the remote address, without {@code /p2p}; for an inbound connection it
   *     usually cannot be dialed
   * @param transport the {@link Transport#name()} of the transport that created the connection
   * @param security the negotiated security protocol, such as {@code /noise}
   * @param muxer the negotiated stream multiplexer, such as {@code /yamux/1.0.0}
   * @param limited whether a relay limits the connection's duration or bytes; protocols use such a
   *     connection only if they opt in
   */
  record Facts(
      Direction direction,
      PeerId remotePeer,
      PublicKey remoteKey,
      String remoteNetwork,
      Multiaddr localAddress,
      Multiaddr remoteAddress,
      String transport,
      String security,
      String muxer,
      boolean limited) {}

  /**
   * A snapshot of a connection's counters.
   *
   * @param bytesIn the bytes received from the network, including handshake and encryption overhead
   * @param bytesOut the bytes sent to the network, including handshake and encryption overhead
   * @param substreamsOpen the substreams that are open now, including those still being negotiated
   * @param substreamsInbound the total number of substreams that the remote peer has opened
   * @param substreamsOutbound the total number of substreams that the local peer has opened
   * @param rttNanos the smoothed round-trip time of muxer pings, or -1 before the first measurement
   */
  record Stats(
      long bytesIn,
      long bytesOut,
      int substreamsOpen,
      long substreamsInbound,
      long substreamsOutbound,
      long rttNanos) {}

  /** Returns an ID that is unique among the connections of this process. */
  long id();

  /** Returns the properties that the handshake established. */
  Facts facts();

  /** Returns the verified ID of the remote peer. */
  default PeerId remotePeer() {
    return facts().remotePeer();
  }

  /** Returns the remote address, without {@code /p2p}. */
  default Multiaddr remoteAddress() {
    return facts().remoteAddress();
  }

  /** Returns which side dialed. */
  default Direction direction() {
    return facts().direction();
  }

  /** Returns whether the connection passes through a circuit relay, with or without limits. */
  default boolean relayed() {
    return remoteAddress().has(Protocol.P2P_CIRCUIT);
  }

  /** Returns whether a relay limits the connection's duration or bytes. */
  default boolean limited() {
    return facts().limited();
  }

  /**
   * Returns whether the connection runs over the {@link Line} of a device, directly or as a
   * circuit.
   */
  default boolean slow() {
    return facts().transport().equals(Line.TRANSPORT);
  }

  /**
   * Opens a substream and negotiates its protocol with multistream-select 1.0.0. The first protocol
   * in the list that the remote peer supports is selected.
   *
   * @param protocols at least one protocol ID, in order of preference
   * @return a stage that completes with the substream, or fails with {@link
   *     TransportException.NegotiationFailed} if no protocol is supported, {@link
   *     TransportException.NegotiationTimeout}, {@link TransportException.ConnectionClosed} or
   *     {@link TransportException.TooManySubstreams}
   */
  CompletionStage<Substream> open(List<String> protocols);

  /**
   * Opens a substream for a protocol that the remote peer is known to support, without waiting for
   * the negotiation (lazy negotiation). This saves a round trip.
   *
   * <p>The proposal is sent together with the first bytes, or alone if {@link Substream#outbound}
   * completes or is subscribed without bytes. If the remote peer rejects the protocol, {@link
   * Substream#inbound()} signals {@code onError} and {@link Substream#closed()} completes, both
   * with {@code PROTOCOL_NEGOTIATION_FAILED}.
   */
  CompletionStage<Substream> openKnown(String protocol);

  /**
   * Sets the handler for inbound substreams, and starts negotiating those that have already
   * arrived.
   *
   * @throws IllegalStateException if a handler has already been set
   */
  void accept(SubstreamHandler handler);

  /**
   * Sends a muxer-level ping.
   *
   * @return a stage that completes with the round-trip time, or fails with {@link
   *     TransportException.PingTimeout} or {@link TransportException.ConnectionClosed}
   */
  CompletionStage<Duration> ping();

  /**
   * Closes the connection after flushing the data that substreams have already written. Open
   * substreams end with {@code code}, and {@link #closed()} completes. Later calls have no effect.
   *
   * @param code the error code to send to the remote peer
   * @param detail a description for the local log, which is not sent
   */
  void close(ErrorCode code, String detail);

  /**
   * Returns a stage that completes when the socket has been closed by either side or by a network
   * failure. It never completes exceptionally.
   */
  CompletionStage<End> closed();

  /**
   * Returns whether the handshake has yet to complete, as on a resumed QUIC session. An attacker
   * can replay what a dialer sends until then, and a listener cannot be sure that the dialer is
   * present.
   */
  default boolean isEarly() {
    return false;
  }

  /**
   * Returns a stage that completes when the connection is no longer {@linkplain #isEarly early}. It
   * fails with a {@link TransportException} if the handshake does.
   */
  default CompletionStage<Connection> confirmed() {
    return CompletableFuture.completedStage(this);
  }

  /** Returns whether {@link #closed} has completed. Cheap enough to call frequently. */
  boolean isClosed();

  /**
   * Returns the current counters. The call is cheap, and the values are exact only after the
   * connection has closed.
   */
  Stats stats();

  /**
   * Returns the event loop that performs this connection's I/O, which other connections share. Code
   * that writes to many connections can run there to avoid thread hand-offs. Tasks must not block,
   * and are rejected after the transport has closed.
   */
  default Executor loop() {
    return Runnable::run;
  }
}
