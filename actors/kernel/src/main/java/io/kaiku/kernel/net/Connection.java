package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.machine.Direction;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;

/** An authenticated, encrypted and multiplexed connection to one remote peer. */
public interface Connection {

  /**
   * What is known of a connection since its handshake; nothing else tells connections apart.
   *
   * @param direction who dialed
   * @param remotePeer the verified identity of the other side
   * @param remoteKey the key that it was derived from
   * @param remoteNetwork the name of the network that the other side says it belongs to; empty if
   *     it names none
   * @param localAddress our end, without {@code /p2p}
   * @param remoteAddress their end, without {@code /p2p}; of an inbound connection usually not an
   *     address that can be dialed
   * @param transport the {@link Transport#name()} this came from
   * @param security the negotiated security protocol, such as {@code /noise}
   * @param muxer the negotiated muxer, such as {@code /yamux/1.0.0}
   * @param limited whether a relay bounds this connection in time or bytes, so that ordinary
   *     protocols must not use it unasked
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
   * What a connection has done so far.
   *
   * @param bytesIn received from the network, handshake and encryption included
   * @param bytesOut sent to the network, handshake and encryption included
   * @param substreamsOpen substreams that are open now, those under negotiation included
   * @param substreamsInbound substreams that the other side has opened, in total
   * @param substreamsOutbound substreams that this side has opened, in total
   * @param rttNanos the smoothed round trip of muxer pings, or -1 before the first
   */
  record Stats(
      long bytesIn,
      long bytesOut,
      int substreamsOpen,
      long substreamsInbound,
      long substreamsOutbound,
      long rttNanos) {}

  /** Unique in this process. */
  long id();

  /** What it is. */
  Facts facts();

  /** The verified identity of the other side. */
  default PeerId remotePeer() {
    return facts().remotePeer();
  }

  /** Their end, without {@code /p2p}. */
  default Multiaddr remoteAddress() {
    return facts().remoteAddress();
  }

  /** Who dialed. */
  default Direction direction() {
    return facts().direction();
  }

  /** Whether it leads through a relay, limited or not. */
  default boolean relayed() {
    return remoteAddress().has(Protocol.P2P_CIRCUIT);
  }

  /** Whether a relay bounds it. */
  default boolean limited() {
    return facts().limited();
  }

  /**
   * Opens a substream and negotiates one of the protocols (multistream-select 1.0.0), the first
   * that the other side supports in the given order.
   *
   * @param protocols from most to least wanted, at least one
   * @return the negotiated substream; {@link TransportException.NegotiationFailed} if none is
   *     supported, {@link TransportException.NegotiationTimeout} after the transport's deadline,
   *     {@link TransportException.ConnectionClosed}, or {@link
   *     TransportException.TooManySubstreams}
   */
  CompletionStage<Substream> open(List<String> protocols);

  /**
   * Opens a substream for a protocol that the other side is known to support, without waiting for
   * its consent: the proposal travels with the first bytes, or alone when {@link
   * Substream#outbound} completes or is subscribed without bytes. A refusal surfaces as {@code
   * onError} of {@link Substream#inbound()} and {@link Substream#closed()} with {@code
   * PROTOCOL_NEGOTIATION_FAILED}.
   */
  CompletionStage<Substream> openKnown(String protocol);

  /**
   * Says who answers inbound substreams. Must be called exactly once; a second call is an {@link
   * IllegalStateException}. Substreams that arrived earlier are negotiated now.
   */
  void accept(SubstreamHandler handler);

  /**
   * The round trip of one muxer ping; fails with {@link TransportException.PingTimeout} or {@link
   * TransportException.ConnectionClosed}.
   */
  CompletionStage<Duration> ping();

  /**
   * Tells the other side why, flushes what substreams have already handed over, and closes. Open
   * substreams end with {@code code}. Completes {@link #closed()}. Idempotent: the first reason
   * stands.
   *
   * @param why for logs; it is not sent
   */
  void close(ErrorCode code, String why);

  /** Completes, never exceptionally, when the socket is closed, whoever closed it. */
  CompletionStage<End> closed();

  /** Whether {@link #closed} is complete; to ask often costs nothing. */
  boolean isClosed();

  /** Counters as of now; cheap, and exact only once the connection is closed. */
  Stats stats();

  /**
   * The thread that writes for it, which connections share: who writes to many saves hand-overs by
   * doing it there. Tasks must not block, and are rejected once the transport is closed.
   */
  default Executor loop() {
    return Runnable::run;
  }
}
