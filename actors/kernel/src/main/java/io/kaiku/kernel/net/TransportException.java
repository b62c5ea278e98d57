package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.BrowserAddresses;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import java.net.BindException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.PortUnreachableException;
import java.net.SocketException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A failure to listen, dial or open a substream. It completes a stage exceptionally and is never
 * thrown directly. It has no stack trace, because remote peers can cause most of these failures at
 * will.
 */
public abstract sealed class TransportException extends Exception {

  private static final Pattern NETTY_NATIVE_ERROR =
      Pattern.compile("^\\w+\\(\\.\\.\\) failed with error\\(-?\\d+\\): ([^:]+)(: .*)?$");

  private final ErrorCode code;

  private TransportException(ErrorCode code, String message, @Nullable Throwable cause) {
    super(message, cause, false, false);
    this.code = code;
  }

  private TransportException(ErrorCode code, String message) {
    this(code, message, null);
  }

  /**
   * Returns the closest libp2p error code, or {@code NO_ERROR} if no code was sent to the remote
   * peer.
   */
  public final ErrorCode code() {
    return code;
  }

  /**
   * Returns the operating system's error text for a failure. Strips the function name and address
   * that Netty adds, as in {@code bind(..) failed with error(-98): Address already in use}.
   */
  public static String describe(Throwable cause) {
    if (cause instanceof NoRouteToHostException) {
      return "No route to host"; // Netty omits this text
    }
    if (cause instanceof CompletionException && cause.getCause() != null) {
      return describe(cause.getCause());
    }
    if (cause instanceof LinkageError) {
      return cause.toString(); // the message is only the name of the missing class or symbol
    }
    return NETTY_NATIVE_ERROR.matcher(Causes.describe(cause)).replaceFirst("$1");
  }

  /** No local transport supports the address. */
  public static final class Unsupported extends TransportException {
    /** Advice for the user on how to correct the address. */
    public static final String REMEDY =
        "write /tcp/4001, /udp/4001/quic-v1, /tcp/4001/ws or /tcp/443/tls/ws after the host";

    private final String remedy;

    public Unsupported(Multiaddr address) {
      super(ErrorCode.NO_ERROR, "no transport of this peer supports " + address);
      this.remedy =
          BrowserAddresses.transportOf(address).map(Unsupported::remedyFor).orElse(REMEDY);
    }

    /** Returns advice for a user who wants to listen on the address. */
    public String remedy() {
      return remedy;
    }

    private static String remedyFor(Protocol transport) {
      return transport == Protocol.WEBTRANSPORT
          ? "write /udp/4002/quic-v1/webtransport after the host, and have"
              + " io.kaiku:kaiku-webtransport on the class path"
          : "write /udp/4003/webrtc-direct after the host, and have io.kaiku:kaiku-webrtc on the"
              + " class path; it needs Java 25, also to be built";
    }
  }

  /** The address could not be bound. */
  public static final class ListenFailed extends TransportException {
    public ListenFailed(Multiaddr address, Throwable cause) {
      super(ErrorCode.NO_ERROR, "cannot listen on " + address + ": " + describe(cause), cause);
    }

    /** Returns advice for the user. Suggests another port only if the bind itself failed. */
    public String remedy() {
      Throwable cause = Objects.requireNonNull(getCause());
      // Netty's native transports report some errors of bind(2) as plain IOExceptions.
      if (!(cause instanceof BindException) && !Causes.describe(cause).startsWith("bind(")) {
        return "fix that, or listen on other addresses";
      }
      return describe(cause).contains("Permission denied")
          ? "choose a port above 1023, or give this process the right to bind this one"
          : "choose an address of this host and a port that is free, or port 0 for any";
    }
  }

  /** A DNS name could not be resolved, or resolving it exceeded a limit. */
  public static final class ResolutionFailed extends TransportException {
    public ResolutionFailed(Multiaddr address, String detail) {
      super(ErrorCode.NO_ERROR, "cannot resolve " + address + ": " + detail);
    }
  }

  /**
   * The raw connection could not be established: it was refused or reset, or the host is
   * unreachable.
   */
  public static final class Refused extends TransportException {
    public Refused(Multiaddr address, Throwable cause) {
      super(ErrorCode.NO_ERROR, "cannot connect to " + address + ": " + describe(cause), cause);
    }

    /**
     * Returns whether the remote host may never have been reached, so that the local network may be
     * at fault. Only the type of the cause counts, because the system localizes its text. NIO has
     * no type for an unreachable network and reports it as a plain {@link SocketException}.
     */
    public boolean hasNoRoute() {
      Throwable cause = getCause();
      while (cause instanceof CompletionException) {
        cause = cause.getCause();
      }
      return cause instanceof SocketException
          && !(cause instanceof ConnectException
              || cause instanceof PortUnreachableException
              || cause instanceof BindException);
    }
  }

  /** The connection was not established and upgraded in time. */
  public static final class DialTimeout extends TransportException {
    public DialTimeout(Multiaddr address, String step, long afterMillis) {
      super(
          ErrorCode.NO_ERROR,
          "dialing " + address + " took more than " + afterMillis + " ms during " + step);
    }
  }

  /** The dial was cancelled locally. */
  public static final class Cancelled extends TransportException {
    public Cancelled(Multiaddr address) {
      super(ErrorCode.NO_ERROR, "the dial of " + address + " was cancelled");
    }
  }

  /**
   * The security or muxer negotiation failed, or the remote peer violated the handshake protocol.
   */
  public static final class HandshakeFailed extends TransportException {
    public HandshakeFailed(ErrorCode code, String step, String detail) {
      super(code, step + " with the remote peer failed: " + detail);
    }
  }

  /** The remote peer supports none of the local security protocols. */
  public static final class NoCommonSecurity extends TransportException {
    public NoCommonSecurity(List<String> protocols) {
      super(
          ErrorCode.PROTOCOL_NEGOTIATION_FAILED,
          "the remote peer supports none of the security protocols " + protocols);
    }
  }

  /** The remote peer's ID is not the one that was dialed. */
  public static final class PeerIdMismatch extends TransportException {
    private final PeerId expected;
    private final PeerId actual;

    public PeerIdMismatch(Multiaddr address, PeerId expected, PeerId actual) {
      super(
          ErrorCode.NO_ERROR,
          "dialed "
              + expected
              + " at "
              + address
              + " but "
              + actual
              + " answered; correct the address, or the peer id in its /p2p/… part");
      this.expected = expected;
      this.actual = actual;
    }

    /** Returns the peer ID that was dialed. */
    public PeerId expected() {
      return expected;
    }

    /** Returns the peer ID that the handshake verified. */
    public PeerId actual() {
      return actual;
    }
  }

  /** The connection has been closed. */
  public static final class ConnectionClosed extends TransportException {
    public ConnectionClosed(End closed) {
      super(closed.code(), "the connection was " + closed.sentence());
    }
  }

  /** The remote peer did not respond to a muxer ping in time. */
  public static final class PingTimeout extends TransportException {
    public PingTimeout(long afterMillis) {
      super(ErrorCode.NO_ERROR, "no response to a ping within " + afterMillis + " ms");
    }
  }

  /** The remote peer supports none of the proposed protocols. */
  public static final class NegotiationFailed extends TransportException {
    public NegotiationFailed(ErrorCode code, List<String> offered, String detail) {
      super(code, "the remote peer accepted none of " + offered + ": " + detail);
    }
  }

  /** The remote peer did not complete the protocol negotiation of a substream in time. */
  public static final class NegotiationTimeout extends TransportException {
    public NegotiationTimeout(List<String> offered, long afterMillis) {
      super(
          ErrorCode.PROTOCOL_NEGOTIATION_FAILED,
          "no response to " + offered + " within " + afterMillis + " ms");
    }
  }

  /**
   * The limit on open or unacknowledged substreams has been reached. Retry after some have ended.
   */
  public static final class TooManySubstreams extends TransportException {
    public TooManySubstreams(int limit) {
      super(ErrorCode.RESOURCE_LIMIT_EXCEEDED, "the limit of " + limit + " substreams is reached");
    }
  }

  /** The transport was closed. */
  public static final class TransportClosed extends TransportException {
    public TransportClosed(String transport) {
      super(ErrorCode.SHUTDOWN, "the transport " + transport + " is closed");
    }
  }
}
