package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Multiaddr;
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
 * Why listening, dialing or opening a substream failed. Delivered through stages, never thrown;
 * without a stack trace, because remote peers can cause most of these at will.
 */
public abstract sealed class TransportException extends Exception {

  private static final Pattern NATIVE =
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
   * The libp2p error code that comes closest; {@code NO_ERROR} where nothing was sent to anybody.
   */
  public final ErrorCode code() {
    return code;
  }

  /**
   * What the system said, without the name of its function and the address that Netty adds: {@code
   * bind(..) failed with error(-98): Address already in use}.
   */
  public static String describe(Throwable cause) {
    if (cause instanceof NoRouteToHostException) {
      return "No route to host"; // which the system says and Netty leaves out
    }
    if (cause instanceof CompletionException && cause.getCause() != null) {
      return describe(cause.getCause());
    }
    if (cause instanceof LinkageError) {
      return cause.toString(); // its message is only the name of what is missing
    }
    String message = cause.getMessage();
    return message == null
        ? cause.getClass().getSimpleName()
        : NATIVE.matcher(message).replaceFirst("$1");
  }

  /** No transport here understands the address. */
  public static final class Unsupported extends TransportException {
    /** What to do about it. */
    public static final String REMEDY =
        "write /tcp/4001, /udp/4001/quic-v1, /tcp/4001/ws or /tcp/443/tls/ws behind the host";

    /** Names the address. */
    public Unsupported(Multiaddr address) {
      super(ErrorCode.NO_ERROR, "no transport of this peer understands " + address);
    }
  }

  /** The address could not be bound. */
  public static final class ListenFailed extends TransportException {
    /** Names the address and what the system said. */
    public ListenFailed(Multiaddr address, Throwable cause) {
      super(ErrorCode.NO_ERROR, "cannot listen on " + address + ": " + describe(cause), cause);
    }

    /** Returns what to do about it; another port is suggested only if the bind itself failed. */
    public String remedy() {
      Throwable cause = Objects.requireNonNull(getCause());
      // Netty's native transports report some errors of bind(2) as plain IOExceptions.
      if (!(cause instanceof BindException)
          && !String.valueOf(cause.getMessage()).startsWith("bind(")) {
        return "fix that, or listen on other addresses";
      }
      return describe(cause).contains("Permission denied")
          ? "choose a port above 1023, or give this process the right to bind this one"
          : "choose an address of this host and a port that is free, or port 0 for any";
    }
  }

  /** A DNS name led nowhere, or further than the bounds allow. */
  public static final class ResolutionFailed extends TransportException {
    /** Names the address and what the resolver said. */
    public ResolutionFailed(Multiaddr address, String why) {
      super(ErrorCode.NO_ERROR, "cannot resolve " + address + ": " + why);
    }
  }

  /** Nobody accepted the raw connection: refused, unreachable, reset. */
  public static final class Refused extends TransportException {
    /** Names the address and what the system said. */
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
    /** Names the address, the step that was under way and the deadline. */
    public DialTimeout(Multiaddr address, String step, long afterMillis) {
      super(
          ErrorCode.NO_ERROR,
          "dialing " + address + " took more than " + afterMillis + " ms during " + step);
    }
  }

  /** The dial was cancelled here. */
  public static final class Cancelled extends TransportException {
    /** Names the address. */
    public Cancelled(Multiaddr address) {
      super(ErrorCode.NO_ERROR, "the dial of " + address + " was cancelled");
    }
  }

  /** Security or muxer could not be agreed on, or the other side broke the handshake. */
  public static final class HandshakeFailed extends TransportException {
    /** Names the step and what was wrong. */
    public HandshakeFailed(ErrorCode code, String step, String why) {
      super(code, step + " with the remote peer failed: " + why);
    }
  }

  /** The other side speaks none of our security protocols. */
  public static final class NoCommonSecurity extends TransportException {
    /** Names ours. */
    public NoCommonSecurity(List<String> protocols) {
      super(
          ErrorCode.PROTOCOL_NEGOTIATION_FAILED,
          "the remote peer speaks none of the security protocols " + protocols);
    }
  }

  /** Somebody else answered than the one who was dialed. */
  public static final class PeerIdMismatch extends TransportException {
    private final PeerId expected;
    private final PeerId actual;

    /** Names both. */
    public PeerIdMismatch(Multiaddr address, PeerId expected, PeerId actual) {
      super(
          ErrorCode.NO_ERROR,
          "dialed "
              + expected
              + " at "
              + address
              + " but "
              + actual
              + " answered; correct the address, or the /p2p/… that says who is there");
      this.expected = expected;
      this.actual = actual;
    }

    /** Who was dialed. */
    public PeerId expected() {
      return expected;
    }

    /** Who answered, and proved it. */
    public PeerId actual() {
      return actual;
    }
  }

  /** The connection is gone. */
  public static final class ConnectionClosed extends TransportException {
    /** Says how it went. */
    public ConnectionClosed(End closed) {
      super(closed.code(), "the connection was " + closed.sentence());
    }
  }

  /** The other side did not answer a ping of the muxer in time. */
  public static final class PingTimeout extends TransportException {
    /** Names the deadline. */
    public PingTimeout(long afterMillis) {
      super(ErrorCode.NO_ERROR, "no answer to a ping within " + afterMillis + " ms");
    }
  }

  /** The other side supports none of the protocols that were offered. */
  public static final class NegotiationFailed extends TransportException {
    /** Lists what was offered. */
    public NegotiationFailed(ErrorCode code, List<String> offered, String why) {
      super(code, "the remote peer took none of " + offered + ": " + why);
    }
  }

  /** The other side did not answer the negotiation of a substream in time. */
  public static final class NegotiationTimeout extends TransportException {
    /** Lists what was offered, and the deadline. */
    public NegotiationTimeout(List<String> offered, long afterMillis) {
      super(
          ErrorCode.PROTOCOL_NEGOTIATION_FAILED,
          "no answer to " + offered + " within " + afterMillis + " ms");
    }
  }

  /**
   * The limit of substreams that are open, or not yet acknowledged, is reached; try again when some
   * have ended.
   */
  public static final class TooManySubstreams extends TransportException {
    /** Names the limit. */
    public TooManySubstreams(int limit) {
      super(ErrorCode.RESOURCE_LIMIT_EXCEEDED, "the limit of " + limit + " substreams is reached");
    }
  }

  /** The transport was closed. */
  public static final class TransportClosed extends TransportException {
    /** Names the transport. */
    public TransportClosed(String transport) {
      super(ErrorCode.SHUTDOWN, "the transport " + transport + " is closed");
    }
  }
}
